/**
 * The rules for a config that is not ordered yet. They are stricter than `validateUpdate`, which
 * decides whether an ordered config takes effect. That verdict can never get stricter, because
 * orderers of earlier versions vote in the same quorum, and journals are replayed. A config that would
 * end the channel (a hazard) is therefore kept out of the order: no correct orderer admits or attests
 * it. The cost is two sets of rules, and that an orderer of an earlier version may still accept it.
 */

import { approvalsMax } from '../config/approval.ts';
import {
  type ChannelConfig,
  type ConfigRejection,
  channelConfig,
  isOwnBlock,
  type NextConfig,
  readNextConfig,
} from '../config/config.ts';
import { consenterIdMax } from '../config/limits.ts';
import { canVote } from '../config/membership.ts';
import { fabricSettings } from '../config/settings.ts';
import { findSettingsHazard, findSummaryHazard } from '../config/transition.ts';
import type { Crypto } from '../crypto-interface.ts';
import { parseHeaders, payloadOf } from '../envelope.ts';
import { fabricConfigInUse } from '../fabric/config.ts';
import { consenterHazards, findFabricHazard } from '../fabric/updates/hazards.ts';
import { empty } from '../protobuf.ts';
import { configOf, validateUpdate } from './update.ts';

export type ProposalRejection = ConfigRejection & {
  /** True if the config is valid but for a hazard. An orderer of an earlier version may propose it. */
  readonly isHazard?: boolean;
};

/**
 * Takes the arguments of `validateUpdate`. `findObstacle` returns why the running orderers could not
 * work under a valid config. Undefined if the config may be ordered.
 */
export function checkProposedUpdate(
  crypto: Crypto,
  configBlock: Uint8Array,
  envelope: Uint8Array,
  blockTimeMs: number,
  findObstacle?: (next: NextConfig) => string | undefined,
  termsTimeMs?: number,
): ProposalRejection | undefined {
  const verdict = validateUpdate(crypto, configBlock, envelope, blockTimeMs, termsTimeMs);
  if (verdict.kind === 'rejected') return verdict;
  const current = configOf(crypto, configBlock);
  const why =
    findObstacle?.(verdict.config) ?? findHazard(crypto, current, verdict.config, envelope);
  return why === undefined
    ? undefined
    : { kind: 'rejected', code: 'config-invalid', why, isHazard: true };
}

/**
 * Why the channel could not work under the config in this envelope, which has passed Fabric's rules.
 * `current`: the common.Config in force.
 */
export function findWrappedHazard(
  crypto: Crypto,
  current: Uint8Array,
  envelope: Uint8Array,
): string | undefined {
  const next = readNextConfig(crypto, payloadOf(envelope), 0);
  if (next.kind === 'rejected') return next.why;
  const { batchSize, consensus } = fabricConfigInUse(crypto, next.channel, current);
  const settings = fabricSettings(batchSize, consensus.metadata);
  return findHazard(crypto, { settings, fabricConfig: current, consenters: [] }, next, envelope);
}

function findHazard(
  crypto: Crypto,
  current: Pick<ChannelConfig, 'settings' | 'fabricConfig' | 'consenters'>,
  next: NextConfig,
  envelope: Uint8Array,
): string | undefined {
  const settingsHazard =
    findSettingsHazard(next.settings, current.settings) ??
    findSummaryHazard(next.settings, current.settings) ??
    findPartyHazard(next, current.consenters);
  if (settingsHazard !== undefined || current.fabricConfig === undefined) return settingsHazard;
  if (next.kind !== 'fabric') return 'the Orderer group would have no organisation';
  const { creator = empty } = parseHeaders(payloadOf(envelope)) ?? {};
  const before = fabricConfigInUse(crypto, next.channel, current.fabricConfig);
  const after = fabricConfigInUse(crypto, next.channel, next.fabricConfig);
  return findFabricHazard(crypto, before, after, creator);
}

function findPartyHazard(next: NextConfig, listed: NextConfig['consenters']): string | undefined {
  if (next.administrators.length >= 2 * approvalsMax)
    return `an update has at most ${approvalsMax} approvals, which must be a majority of the administrators`;
  const isUnfit = (id: number) => id > consenterIdMax && !listed.some((each) => each.id === id);
  if (!next.consenters.some(({ id }) => isUnfit(id))) return undefined;
  return `the number of an orderer is at most ${consenterIdMax}`;
}

/** Why orderers could not order the channel of this config block, which has passed Fabric's rules. */
export function findJoinHazard(crypto: Crypto, configBlock: Uint8Array): string | undefined {
  let config: ChannelConfig;
  try {
    config = channelConfig(crypto, configBlock);
  } catch (error) {
    return (error as Error).message;
  }
  const { kind, channel, consenters, settings, fabricConfig } = config;
  if (kind !== 'fabric') return 'the Orderer group has no organisation';
  // An earlier version may have ordered a config with hazards. If the channel still has a quorum
  // under it, this orderer may join.
  const hasQuorum = consenters.filter(canVote).length >= config.faultModel.quorum;
  if (isOwnBlock(configBlock) && hasQuorum) return undefined;
  const [hazard] = consenterHazards(crypto, fabricConfigInUse(crypto, channel, fabricConfig));
  if (hazard === undefined && consenters.length === 0) return 'the channel has no consenters';
  return hazard?.[1] ?? findSettingsHazard(settings);
}
