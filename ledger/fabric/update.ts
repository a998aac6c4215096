/**
 * Config updates: an administrator's client sends an envelope of type CONFIG_UPDATE. The orderer that
 * receives it computes the next config, and orders an envelope of type CONFIG with both. All orderers
 * and peers repeat the computation.
 */

import type { CounterEntry } from '../counters.ts';
import type { Crypto, Signer } from '../crypto-interface.ts';
import {
  encodeEnvelope,
  type Headers,
  headerTypes,
  parseEnvelope,
  parseHeaders,
  signedEnvelope,
} from '../envelope.ts';
import { concat, messageField } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { applyUpdate } from './authorise.ts';
import { checkBftConfig, checkBftOperation } from './bft.ts';
import { hasConsenterIds, hasOrganizationEndpoints } from './capabilities.ts';
import { accessPolicy, type FabricConfig, loadFabricConfig } from './config.ts';
import {
  encodeConfig,
  equalConfigs,
  findOrdererPolicy,
  mapValues,
  parseConfig,
} from './config-tree.ts';
import { encodeCountersInForce } from './counters-in-force.ts';
import { openConfigUpdate, openEnvelope, parseConfigEnvelope } from './envelopes.ts';
import { faultModelPolicyName } from './fault-model-policy.ts';
import { checkMaintenance } from './maintenance.ts';
import { ConfigError, inContext, Message } from './message.ts';
import type { Msp } from './msp/msp.ts';
import { checkRaftConfig, checkRaftIdentities } from './raft-rules.ts';
import { checkSwitchesKept } from './switch-policies.ts';

type UpdateFailure = {
  readonly kind: 'rejected';
  /**
   * BAD_REQUEST; FORBIDDEN if the orderer that wrapped the config may not write; SERVICE_UNAVAILABLE
   * if one of the last checks of Fabric's BFT orderers fails (`checkBftConfig`).
   */
  readonly status: 400 | 403 | 503;
  /** As Fabric's orderers answer it. */
  readonly why: string;
};

export type ValidUpdate = {
  readonly kind: 'update';
  /** common.Config */
  readonly config: Uint8Array;
  readonly next: FabricConfig;
};

/**
 * Authorises a config update and computes the next config. `updateEnvelope`: common.Envelope of type
 * CONFIG_UPDATE.
 */
export function proposeUpdate(
  crypto: Crypto,
  current: FabricConfig,
  updateEnvelope: Uint8Array,
): ValidUpdate | UpdateFailure {
  let status: UpdateFailure['status'] = 400;
  try {
    const context = `error applying config update to existing channel '${current.channel}'`;
    const next = inContext(context, () => computeNext(crypto, current, updateEnvelope));
    inContext(
      'config update for existing channel did not pass maintenance checks: config transaction inspection failed',
      () => checkMaintenance(current, next, updateEnvelope),
    );
    inContext(context, () => checkFaultModel(current, next));
    inContext(context, () => checkSwitchesKept(current.channelGroup, next.channelGroup));
    inContext(context, () => checkRaftIdentities(current, next));
    if (current.consensus.type === 'BFT') {
      status = 503;
      checkChannel(current, openConfigUpdate(updateEnvelope).channel);
      checkBftConfig(next);
      status = 400;
      inContext(context, () => checkBftOperation(crypto, current, next));
    }
    return { kind: 'update', config: next.bytes, next };
  } catch (error) {
    return rejection(status, error);
  }
}

function computeNext(crypto: Crypto, current: FabricConfig, updateEnvelope: Uint8Array) {
  const config = encodeConfig(applyUpdate(current, updateEnvelope));
  const next = loadFabricConfig(crypto, current.channel, config, { isUpdate: true });
  checkTransition(current, next);
  if (current.consensus.type === 'etcdraft') {
    inContext('consensus metadata update for channel config update is invalid', () =>
      checkRaftConfig(crypto, current, next),
    );
  }
  return next;
}

/** A script that rewrites the policies of the group Orderer must not change the model by accident. */
function checkFaultModel(current: FabricConfig, next: FabricConfig): void {
  if (next.faultModelError !== undefined) throw new ConfigError(next.faultModelError);
  const { name } = current.faultModel;
  if (name === 'byzantine' || findOrdererPolicy(next.channelGroup, faultModelPolicyName)) return;
  const drop = `the update removes the policy ${faultModelPolicyName}, which states the fault model ${name}`;
  throw new ConfigError(`${drop}: keep it, or change its rule to "ANY byzantine"`);
}

function checkChannel(current: FabricConfig, channel: string): void {
  if (channel === current.channel) return;
  const channels = `channel ${channel} but our channel is ${current.channel}`;
  throw new ConfigError(`transaction is aimed at ${channels}`);
}

function rejection(status: UpdateFailure['status'], error: unknown): UpdateFailure {
  if (!(error instanceof ConfigError)) throw error;
  return { kind: 'rejected', status, why: error.message };
}

/** `nonce`: 24 random bytes. `creator`: the orderer. */
type WrapOptions = Pick<Headers, 'channel' | 'timestampMs' | 'nonce' | 'creator'> & {
  /** common.Config, as `proposeUpdate` returned it. */
  readonly config: Uint8Array;
  /** The envelope of type CONFIG_UPDATE that leads to it. */
  readonly lastUpdate: Uint8Array;
  /** The counters in force under it, in the fault model `hybrid`. */
  readonly counters?: readonly CounterEntry[];
  readonly signer: Signer;
};

/** The envelope of type CONFIG that goes on the chain, in a block of its own. */
export function wrapConfig(options: WrapOptions): Uint8Array {
  const { channel, config, lastUpdate, timestampMs, nonce, creator, signer } = options;
  const update = new Message(lastUpdate);
  const { payload: payloadField, signature: signatureField } = proto.Envelope;
  const envelope = encodeEnvelope(update.bytes(payloadField), update.bytes(signatureField));
  return signedEnvelope(signer, {
    type: headerTypes.config,
    channel,
    timestampMs: timestampMs - (timestampMs % 1000),
    creator,
    nonce,
    data: concat([
      messageField(proto.ConfigEnvelope.config, config),
      messageField(proto.ConfigEnvelope.lastUpdate, envelope),
      encodeCountersInForce(options.counters ?? []),
    ]),
  });
}

/**
 * Validates a wrapped config against the config in force, before and after it is ordered. All
 * orderers reach the same verdict. `configEnvelope`: common.Envelope of type CONFIG.
 */
export function validateWrappedConfig(
  crypto: Crypto,
  current: FabricConfig,
  configEnvelope: Uint8Array,
): ValidUpdate | UpdateFailure {
  let status: UpdateFailure['status'] = 400;
  try {
    const envelope = openEnvelope(configEnvelope, headerTypes.config);
    const { payload, signature, creator, nonce, channel } = envelope;
    const { config, lastUpdate } = parseConfigEnvelope(envelope.data);
    if (lastUpdate === undefined) throw new ConfigError('invalid config envelope');
    const canonical = parseEnvelope(configEnvelope);
    if (canonical === undefined || parseHeaders(canonical.payload) === undefined) {
      throw new ConfigError('the envelope is not encoded canonically');
    }
    checkChannel(current, channel);
    // Peers refuse a config with other headers, and would keep the previous one.
    if (envelope.epoch !== 0) throw new ConfigError('the epoch of the ChannelHeader must be 0');
    if (creator.length === 0 || nonce.length === 0) {
      throw new ConfigError('the SignatureHeader must have a creator and a nonce');
    }
    const context = 'config update for existing channel did not pass final checks';
    const [bytes, bytesMax] = [
      payload.length + signature.length,
      current.batchSize.absoluteMaxBytes,
    ];
    if (bytes > bytesMax) {
      const sizes = `${bytes} bytes and exceeds maximum allowed ${bytesMax} bytes`;
      throw new ConfigError(`${context}: message payload is ${sizes}`);
    }
    status = 403;
    const signed = [{ data: payload, identity: creator, signature }];
    const denied = current.evaluate(accessPolicy(current, 'Writers'), signed);
    if (denied !== undefined) throw new ConfigError(`${context}: ${denied}: permission denied`);
    const invalid = current.msps.identity(creator)?.validate();
    if (invalid !== undefined) throw new ConfigError(`${context}: ${invalid}`);
    status = 400;
    const update = proposeUpdate(crypto, current, lastUpdate);
    if (update.kind === 'rejected') return update;
    if (!equalConfigs(parseConfig(config), update.next)) {
      throw new ConfigError('pending config does not match calculated expected config');
    }
    return update;
  } catch (error) {
    return rejection(status, error);
  }
}

/**
 * Checks the parts of a channel config that must not change from one config to the next.
 * Throws in Fabric's words if `next` cannot follow `current`.
 */
function checkTransition(current: FabricConfig, next: FabricConfig): void {
  const [before, after] = [current.values, next.values];
  const [oldType, newType] = [current.consensus.type, next.consensus.type];
  // The same capabilities allow both changes.
  if (!hasOrganizationEndpoints(before.capabilities) && oldType !== newType) {
    throw new ConfigError(`attempted to change consensus type from ${oldType} to ${newType}`);
  }
  if (!hasConsenterIds(before.capabilities) && hasConsenterIds(after.capabilities)) {
    for (const [name, { endpoints }] of after.orderer.organizations) {
      if (endpoints.length > 0) continue;
      const error = 'illegal orderer config update detected';
      throw new ConfigError(`${error}: endpoints of org ${name} are missing`);
    }
  }
  const orderersOf = ({ orderer }: typeof before) =>
    mapValues(orderer.organizations, ({ msp }) => msp);
  checkMspIds('orderer', orderersOf(before), orderersOf(after));
  if (before.applications !== undefined && after.applications === undefined) {
    throw new ConfigError('current config has application section, but new config does not');
  }
  checkMspIds('application', before.applications, after.applications);
  if (!before.hasConsortiums && after.hasConsortiums) {
    throw new ConfigError('current config has no consortiums section, but new config does');
  }
}

type Msps = ReadonlyMap<string, Msp> | undefined;

function checkMspIds(kind: string, before: Msps, after: Msps): void {
  for (const [name, { id }] of before ?? []) {
    const newId = after?.get(name)?.id ?? id;
    if (newId === id) continue;
    throw new ConfigError(`${kind} org ${name} attempted to change MSP ID from ${id} to ${newId}`);
  }
}
