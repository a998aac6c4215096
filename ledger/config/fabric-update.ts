/** Decides whether an ordered config takes effect in a channel under Fabric's rules. */

import type { Crypto, Signer } from '../crypto-interface.ts';
import { parseEnvelope, parseHeaders, serializedIdentity } from '../envelope.ts';
import { type FabricConfig, fabricConfigInUse } from '../fabric/config.ts';
import { equalConfigs, parseConfig } from '../fabric/config-tree.ts';
import { restartUpdate } from '../fabric/restart.ts';
import { proposeUpdate, validateWrappedConfig, wrapConfig } from '../fabric/update.ts';
import { empty, getMessage, getUint } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { type ChannelConfig, type ConfigVerdict, type NextConfig, readConfig } from './config.ts';
import type { Consenter } from './membership.ts';
import type { EnvelopeOptions } from './update-envelope.ts';

function rulesOf(crypto: Crypto, { channel, fabricConfig = empty }: ChannelConfig): FabricConfig {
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
  const { payload = empty } = parseEnvelope(envelope) ?? {};
  const headers = parseHeaders(payload);
  if (headers?.channel !== current.channel) {
    const why = `not a config update of channel ${current.channel}`;
    return { kind: 'rejected', code: 'config-invalid', why };
  }
  const sequence = getUint(
    getMessage(headers.data, proto.ConfigEnvelope.config) ?? empty,
    proto.Config.sequence,
  );
  if (sequence !== current.sequence + 1) {
    const why = `it has sequence ${sequence}, expected ${current.sequence + 1}`;
    return { kind: 'rejected', code: 'config-outdated', why };
  }
  const verdict = validateWrappedConfig(crypto, rulesOf(crypto, current), envelope);
  if (verdict.kind === 'rejected') {
    const code = verdict.status === 403 ? 'config-unauthorised' : 'config-invalid';
    return { kind: 'rejected', code, why: verdict.why };
  }
  let config: NextConfig;
  try {
    config = readConfig(crypto, payload, blockTimeMs);
  } catch (error) {
    return { kind: 'rejected', code: 'config-invalid', why: (error as Error).message };
  }
  if (config.kind !== 'fabric') {
    // The channel would leave Fabric's rules, which its peers continue to follow.
    const why = 'the Orderer group would have no organisation';
    return { kind: 'rejected', code: 'config-invalid', why };
  }
  const isTooSoon =
    blockTimeMs < currentTimeMs + emptyUpdateIntervalMs &&
    hasSameContent(current.fabricConfig, config.fabricConfig);
  if (!isTooSoon) return { kind: 'update', config };
  const seconds = emptyUpdateIntervalMs / 1000;
  const why = `the last config block is less than ${seconds} s old, and this one would change nothing`;
  return { kind: 'rejected', code: 'restart-too-soon', why };
}

function hasSameContent(a: Uint8Array = empty, b: Uint8Array): boolean {
  const [first, second] = [parseConfig(a), parseConfig(b)];
  return equalConfigs(first, { ...second, sequence: first.sequence });
}

export type RestartOptions = {
  readonly id: number;
  readonly nonce: Uint8Array;
  readonly signer: Signer;
  readonly writer?: ConfigWriter | undefined;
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
  { id, nonce, signer, writer }: RestartOptions,
  options: Omit<EnvelopeOptions, 'channel'>,
): Uint8Array {
  const fabric = rulesOf(crypto, current);
  const hasIdentity = mspId !== '';
  const lastUpdate = restartUpdate(fabric, { id, nonce }, hasIdentity ? undefined : signer);
  const update = proposeUpdate(crypto, fabric, lastUpdate);
  if (update.kind === 'rejected') throw new Error(`restart of ${id}: ${update.why}`);
  const own = { creator: serializedIdentity(mspId, identity), signer };
  const { channel } = fabric;
  const { config } = update;
  return wrapConfig({
    ...options,
    ...((!hasIdentity && writer) || own),
    ...{ channel, config, lastUpdate },
  });
}
