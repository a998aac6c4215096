/** Decides whether an ordered config takes effect in a channel under Fabric's rules. */

import { toHex } from '../../../base/text.ts';
import type { EnvelopeOptions } from '../../config/approval.ts';
import {
  type ChannelConfig,
  type ConfigVerdict,
  checkSequence,
  type NextConfig,
  readNextConfig,
  rejection,
} from '../../config/config.ts';
import type { Consenter } from '../../config/membership.ts';
import { type CounterEntry, isSameCounter } from '../../counters.ts';
import type { Crypto, Signer } from '../../crypto-interface.ts';
import { parseEnvelope, parseHeaders, serializedIdentity } from '../../envelope.ts';
import { empty, getMessage } from '../../protobuf.ts';
import { proto } from '../../protobuf-fields.ts';
import { type FabricConfig, fabricConfigInUse } from '../config.ts';
import { hasSameContent } from '../config-tree.ts';
import { carryCounters, countersOf } from '../counters-in-force.ts';
import { parseConfigEnvelope } from '../envelopes.ts';
import { readRestart, restartUpdate } from '../restart.ts';
import { proposeUpdate, validateWrappedConfig, wrapConfig } from '../update.ts';

function rulesOf(crypto: Crypto, { channel, fabricConfig = empty }: NextConfig): FabricConfig {
  return fabricConfigInUse(crypto, channel, fabricConfig);
}

/**
 * Minimum time between a config block and one that changes nothing. As in Fabric, every writer can
 * order such a block, and consenters restart with one. Each begins a new epoch, so frequent ones
 * would stall the channel.
 */
const emptyUpdateIntervalMs = 10_000;

/**
 * As `validateUpdate`. `currentTimeMs`: agreed time of the block with the config in force. `envelope`:
 * common.Envelope of type CONFIG, with the update inside.
 */
export function validateFabricUpdate(
  crypto: Crypto,
  current: ChannelConfig,
  currentTimeMs: number,
  envelope: Uint8Array,
  blockTimeMs: number,
): ConfigVerdict {
  const verdict = validateFabricConfig(crypto, current, envelope, blockTimeMs);
  if (verdict.kind === 'rejected') return verdict;
  const { config } = verdict;
  if (!hasNextCounters(crypto, current, config))
    return rejection('config-invalid', 'the envelope does not list the counters in force');
  const isTooSoon =
    blockTimeMs < currentTimeMs + emptyUpdateIntervalMs &&
    hasSameContent(current.fabricConfig, config.fabricConfig);
  if (!isTooSoon) return verdict;
  const seconds = emptyUpdateIntervalMs / 1000;
  const why = `the last config block is less than ${seconds} s old, and this one would change nothing`;
  return rejection('restart-too-soon', why);
}

/** The part of `validateFabricUpdate` that also applies to a restart by the operators. */
export function validateFabricConfig(
  crypto: Crypto,
  current: ChannelConfig,
  envelope: Uint8Array,
  blockTimeMs: number,
): ConfigVerdict {
  const { payload = empty } = parseEnvelope(envelope) ?? {};
  const headers = parseHeaders(payload);
  if (headers?.channel !== current.channel)
    return rejection('config-invalid', `not a config update of channel ${current.channel}`);
  const next = getMessage(headers.data, proto.ConfigEnvelope.config) ?? empty;
  const outdated = checkSequence(current, next);
  if (outdated !== undefined) return outdated;
  const verdict = validateWrappedConfig(crypto, rulesOf(crypto, current), envelope);
  if (verdict.kind === 'rejected')
    return rejection(
      verdict.status === 403 ? 'config-unauthorised' : 'config-invalid',
      verdict.why,
    );
  const config = readNextConfig(crypto, payload, blockTimeMs);
  if (config.kind === 'rejected') return config;
  // The channel would leave Fabric's rules, which its peers continue to follow.
  if (config.kind !== 'fabric')
    return rejection('config-invalid', 'the Orderer group would have no organisation');
  if (current.settings.strictBlocks && isRestartOfOtherEpoch(current, headers.data))
    return rejection(
      'config-unauthorised',
      'the new epoch was requested for another chain or epoch',
    );
  return { kind: 'update', config };
}

/** `data`: a valid common.ConfigEnvelope. Two chains can have the same name and the same config. */
function isRestartOfOtherEpoch({ hash }: ChannelConfig, data: Uint8Array): boolean {
  const restart = readRestart(parseConfigEnvelope(data).lastUpdate!);
  return restart !== undefined && restart.epoch !== toHex(hash);
}

/** True if `next` keeps the counters in force, except for the instance of a restarted consenter. */
function hasNextCounters(crypto: Crypto, current: ChannelConfig, next: NextConfig): boolean {
  if (next.faultModel.name !== 'hybrid') return true;
  const carried = carryCounters(
    rulesOf(crypto, current),
    countersOf(current),
    rulesOf(crypto, next),
  );
  return next.consenters.every(({ counter, lastRestart }, position) => {
    const { key, instance } = carried[position]!;
    return isSameCounter(counter, { key, instance: lastRestart?.nonce ?? instance });
  });
}

export type RestartOptions = {
  readonly id: number;
  readonly nonce: Uint8Array;
  readonly signer: Signer;
  readonly writer?: ConfigWriter | undefined;
  /** For a restart by the operators of a Fabric channel: the present counter of each consenter. */
  readonly counters?: readonly CounterEntry[] | undefined;
};

/** Signs configs on behalf of a consenter that the channel lists by its TLS certificate only. */
export type ConfigWriter = {
  /** msp.SerializedIdentity */
  readonly creator: Uint8Array;
  readonly signer: Signer;
};

/** As `restartRequest`. */
export function fabricRestartRequest(
  crypto: Crypto,
  current: ChannelConfig,
  { mspId, identity }: Pick<Consenter, 'mspId' | 'identity'>,
  { id, nonce, signer, writer, counters: present }: RestartOptions,
  options: Omit<EnvelopeOptions, 'channel'>,
): Uint8Array {
  const fabric = rulesOf(crypto, current);
  const hasIdentity = mspId !== '';
  const lastUpdate = restartUpdate(
    fabric,
    { id, nonce, epoch: toHex(current.hash) },
    hasIdentity ? undefined : signer,
  );
  const update = proposeUpdate(crypto, fabric, lastUpdate);
  if (update.kind === 'rejected') throw new Error(`restart of ${id}: ${update.why}`);
  const own = { creator: serializedIdentity(mspId, identity), signer };
  const { channel } = fabric;
  const { config } = update;
  const counters =
    present ??
    current.consenters.flatMap(({ id: other, counter }) =>
      counter && other === id ? { key: counter.key, instance: nonce } : (counter ?? []),
    );
  return wrapConfig({
    ...options,
    ...((!hasIdentity && writer) || own),
    ...{ channel, config, lastUpdate, counters },
  });
}
