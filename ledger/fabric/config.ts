/**
 * The config of a channel by the rules of Hyperledger Fabric (common.Config). All orderers and peers
 * must reach the same verdict about it.
 *
 * This folder decides as Fabric v3.1.5 does, but is stricter in these cases:
 *
 * - It refuses encodings that no protobuf encoder produces, unknown fields in the config tree, and BFT options with
 *   which Fabric's own orderers could not continue.
 * - It allows 100,000 elements in a config, 10,000 rules in a policy, 1,000 signatures of an update or block, and
 *   certificates of 64 KiB.
 * - It rejects keys and signatures that are not whole bytes, Ed25519 points of small order, and signatures of Idemix
 *   members.
 *
 * A certificate is judged at the second after it became valid, so the verdict depends on no clock. Admission checks
 * its expiry.
 */
import { parseBlock } from '../block.ts';
import type { CounterEntry } from '../counters.ts';
import type { Crypto } from '../crypto-interface.ts';
import { headerTypes } from '../envelope.ts';
import type { FaultModel } from '../fault-model.ts';
import { type Capabilities, capabilityError } from './capabilities.ts';
import { type ChannelGroup, type OrdererConfig, readChannelGroup } from './channel-config.ts';
import { type ConfigMap, channelNameError, mapConfig } from './config-map.ts';
import { type ConfigGroup, parseConfig } from './config-tree.ts';
import { readCountersInForce } from './counters-in-force.ts';
import { openEnvelope, parseConfigEnvelope } from './envelopes.ts';
import { readMembership } from './fault-model-policy.ts';
import { ConfigError, inContext } from './message.ts';
import { type Identity, MspManager, type SignedData } from './msp/msp.ts';
import { GroupPolicies, Signers, validSigners } from './policies.ts';
import type { FabricConsenter } from './values.ts';

/** A channel config under Fabric's rules, checked and ready for evaluation. */
export class FabricConfig {
  readonly channel: string;
  readonly sequence: number;
  /** common.Config as received. */
  readonly bytes: Uint8Array;
  readonly channelGroup: ConfigGroup;
  readonly values: ChannelGroup & { readonly orderer: OrdererConfig };
  readonly msps: MspManager;
  readonly policies: GroupPolicies;
  /** The elements by their keys. */
  readonly elements: ConfigMap;
  readonly capabilities: { readonly channel: Capabilities; readonly orderer: Capabilities };
  readonly consensus: OrdererConfig['consensus'];
  readonly batchSize: OrdererConfig['batchSize'];
  readonly batchTimeoutMs: number;
  /**
   * The value `Orderers`. Of a Raft channel, the consenters in the consensus metadata, numbered from
   * 1, with the identities that BlockValidation lists in the same order. If it lists none, `identity`
   * is the TLS certificate, and `mspId` is empty.
   */
  readonly consenters: readonly FabricConsenter[];
  readonly faultModel: FaultModel;
  /** Why the policy that states the model cannot take effect; the model is `byzantine` then. */
  readonly faultModelError: string | undefined;
  readonly #crypto: Crypto;
  readonly #noSigners = new Signers([]);
  /** Verdicts about single signers. The identities are in the bounded cache of `msps`. */
  readonly #signers = new WeakMap<Identity, Signers>();

  /** Throws an error in Fabric's words if the config is invalid. */
  constructor(crypto: Crypto, channel: string, bytes: Uint8Array, { isUpdate = false } = {}) {
    this.#crypto = crypto;
    this.channel = channel;
    this.bytes = bytes;
    const { sequence, channelGroup } = parseConfig(bytes);
    this.sequence = sequence;
    this.channelGroup = channelGroup;
    const values = readChannelGroup(crypto, channelGroup);
    this.msps = new MspManager(values.msps.msps);
    this.policies = inContext(
      'initializing policymanager failed',
      () => new GroupPolicies(this.msps, channelGroup),
    );
    this.elements = inContext('initializing configtx manager failed', () => {
      const nameError = channelNameError(channel);
      if (nameError !== undefined) throw new ConfigError(`bad channel ID: ${nameError}`);
      return inContext('error converting config to map', () => mapConfig(channelGroup));
    });
    if (!isUpdate && values.hasConsortiums) {
      throw new ConfigError('invalid config: contains consortiums: system channel not supported');
    }
    const { orderer } = values;
    const unsupported = orderer
      ? (capabilityError('Orderer', orderer.capabilities) ??
        capabilityError('Channel', values.capabilities))
      : 'config does not contain orderer config';
    if (orderer === undefined || unsupported !== undefined) {
      throw new ConfigError(`${isUpdate ? 'config update is not compatible: ' : ''}${unsupported}`);
    }
    this.values = { ...values, orderer };
    this.capabilities = { channel: values.capabilities, orderer: orderer.capabilities };
    this.consensus = orderer.consensus;
    this.batchSize = orderer.batchSize;
    this.batchTimeoutMs = orderer.batchTimeoutMs;
    const membership = readMembership(crypto, channelGroup, orderer.consensus, orderer.consenters);
    this.consenters = membership.consenters;
    this.faultModel = membership.faultModel;
    this.faultModelError = membership.faultModelError;
  }

  get ordererEndpoints() {
    const { organizations } = this.values.orderer;
    return [...organizations.values()].map(({ msp, endpoints }) => ({ mspId: msp.id, endpoints }));
  }

  /** Client roots for mutual TLS: TLS roots and intermediates of all organisations, PEM. */
  get tlsRoots() {
    return this.msps.msps.flatMap(({ tlsRoots, tlsIntermediates }) => [
      ...tlsRoots,
      ...tlsIntermediates,
    ]);
  }

  /**
   * Undefined if the signatures satisfy the policy, such as `/Channel/Writers`, else the reason in
   * Fabric's words.
   */
  evaluate(policyName: string, signed: readonly SignedData[]): string | undefined {
    const policy = this.policies.find(policyName);
    if (policy === undefined) return `could not find policy ${policyName}`;
    return this.signers(signed).check(policy);
  }

  /** The signers whose signatures are valid. */
  signers(signed: readonly SignedData[]): Signers {
    const [first, second] = signed;
    if (first === undefined || second !== undefined) {
      return validSigners(this.#crypto, this.msps, signed);
    }
    const identity = this.msps.identity(first.identity);
    const isSigner = identity?.key.verify(first.data, first.signature) === true;
    return this.onlySigner(isSigner ? identity : undefined);
  }

  /**
   * The signer of a message with one signature, as each transaction has. The verdicts of policies
   * about it are cached. `undefined`: the signature is invalid, or its identity unknown.
   */
  onlySigner(identity: Identity | undefined): Signers {
    if (identity === undefined) return this.#noSigners;
    let signers = this.#signers.get(identity);
    if (signers === undefined) {
      signers = new Signers([identity]);
      this.#signers.set(identity, signers);
    }
    return signers;
  }
}

/** The name of the policy for those who may read or write. In maintenance mode, only orderers may. */
export function accessPolicy({ consensus }: FabricConfig, kind: 'Readers' | 'Writers'): string {
  return consensus.state === 'normal' ? `/Channel/${kind}` : `/Channel/Orderer/${kind}`;
}

/** Throws an Error in Fabric's words if the config is invalid. `config`: common.Config. */
export function readFabricConfig(
  crypto: Crypto,
  channel: string,
  config: Uint8Array,
): FabricConfig {
  const loaded = new FabricConfig(crypto, channel, Uint8Array.from(config));
  if (loaded.values.applications === undefined) {
    throw new ConfigError('invalid config: must contain application config');
  }
  return loaded;
}

const configsInUse = new WeakMap<Uint8Array, FabricConfig>();

/** As `readFabricConfig`, which takes milliseconds, once for each array. Its bytes must not change. */
export function fabricConfigInUse(
  crypto: Crypto,
  channel: string,
  config: Uint8Array,
): FabricConfig {
  const known = configsInUse.get(config) ?? readFabricConfig(crypto, channel, config);
  configsInUse.set(config, known);
  return known;
}

/** From the only envelope of a config block. Throws like `readFabricConfig`. */
export function fabricConfigOfBlock(crypto: Crypto, configBlock: Uint8Array): FabricConfig {
  const { channel, config } = openConfigBlock(configBlock);
  return readFabricConfig(crypto, channel, config);
}

/** Throws unless it is a config block. */
export const channelOfConfigBlock = (configBlock: Uint8Array): string =>
  openConfigBlock(configBlock).channel;

/** The envelope of type CONFIG_UPDATE that made the config of this block; block 0 has none. */
export function lastUpdateOfBlock(configBlock: Uint8Array): Uint8Array | undefined {
  return openConfigBlock(configBlock).lastUpdate;
}

/** The counters in force under `config`, which is that of this block. */
export function countersOfBlock(config: FabricConfig, configBlock: Uint8Array): CounterEntry[] {
  return readCountersInForce(config, openConfigBlock(configBlock).data);
}

function openConfigBlock(configBlock: Uint8Array) {
  const block = parseBlock(configBlock);
  const [envelope, another] = block?.data ?? [];
  if (envelope === undefined || another !== undefined) {
    throw new ConfigError('block is not a config block');
  }
  const { channel, data } = openEnvelope(envelope, headerTypes.config);
  return { channel, data, ...parseConfigEnvelope(data) };
}
