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
import { oncePerObject } from '../../base/per-object.ts';
import { parseBlock } from '../block.ts';
import type { CounterEntry } from '../counters.ts';
import type { Crypto } from '../crypto-interface.ts';
import { headerTypes } from '../envelope.ts';
import { capabilityError } from './capabilities.ts';
import { readChannelGroup } from './channel-config.ts';
import { channelNameError, mapConfig } from './config-map.ts';
import { parseConfig } from './config-tree.ts';
import { readCountersInForce } from './counters-in-force.ts';
import { openEnvelope, parseConfigEnvelope } from './envelopes.ts';
import { readMembership } from './fault-model-policy.ts';
import { ConfigError, inContext } from './message.ts';
import type { Identity, SignedData } from './msp/msp.ts';
import { GroupPolicies, Signers, validSigners } from './policies.ts';

/** A channel config under Fabric's rules, checked and ready for evaluation. */
export type FabricConfig = Readonly<ReturnType<typeof loadFabricConfig>>;

/** Throws an error in Fabric's words if the config is invalid. */
export function loadFabricConfig(
  crypto: Crypto,
  channel: string,
  bytes: Uint8Array,
  { isUpdate = false } = {},
) {
  const { sequence, channelGroup } = parseConfig(bytes);
  const values = readChannelGroup(crypto, channelGroup);
  const { orderer, msps } = values;
  const policies = inContext(
    'initializing policymanager failed',
    () => new GroupPolicies(msps, channelGroup),
  );
  const elements = inContext('initializing configtx manager failed', () => {
    const nameError = channelNameError(channel);
    if (nameError !== undefined) throw new ConfigError(`bad channel ID: ${nameError}`);
    return inContext('error converting config to map', () => mapConfig(channelGroup));
  });
  if (!isUpdate && values.hasConsortiums) {
    throw new ConfigError('invalid config: contains consortiums: system channel not supported');
  }
  const unsupported = orderer
    ? (capabilityError('Orderer', orderer.capabilities) ??
      capabilityError('Channel', values.capabilities))
    : 'config does not contain orderer config';
  if (orderer === undefined || unsupported !== undefined) {
    throw new ConfigError(`${isUpdate ? 'config update is not compatible: ' : ''}${unsupported}`);
  }
  const { consensus, batchSize, batchTimeoutMs, organizations } = orderer;
  const noSigners = new Signers([]);
  /** Verdicts about single signers. The identities are in the bounded cache of `msps`. */
  const singleSigners = oncePerObject((identity: Identity) => new Signers([identity]));
  const onlySigner = (identity: Identity | undefined) =>
    identity === undefined ? noSigners : singleSigners(identity);

  function signers(signed: readonly SignedData[]): Signers {
    const [first, second] = signed;
    if (first === undefined || second !== undefined) return validSigners(crypto, msps, signed);
    const identity = msps.identity(first.identity);
    const isSigner = identity?.key.verify(first.data, first.signature) === true;
    return onlySigner(isSigner ? identity : undefined);
  }

  return {
    channel,
    sequence,
    /** common.Config as received. */
    bytes,
    channelGroup,
    values: { ...values, orderer },
    msps,
    policies,
    /** The elements by their keys. */
    elements,
    capabilities: { channel: values.capabilities, orderer: orderer.capabilities },
    consensus,
    batchSize,
    batchTimeoutMs,
    ...readMembership(crypto, channelGroup, consensus, orderer.consenters),
    ordererEndpoints: [...organizations.values()].map(({ msp, endpoints }) => ({
      mspId: msp.id,
      endpoints,
    })),
    /** Client roots for mutual TLS: TLS roots and intermediates of all organisations, PEM. */
    tlsRoots: msps.msps.flatMap(({ tlsRoots, tlsIntermediates }) => [
      ...tlsRoots,
      ...tlsIntermediates,
    ]),
    /** The signers whose signatures are valid. */
    signers,
    /**
     * The signer of a message with one signature, as each transaction has. The verdicts of policies
     * about it are cached. `undefined`: the signature is invalid, or its identity unknown.
     */
    onlySigner,
    /**
     * Undefined if the signatures satisfy the policy, such as `/Channel/Writers`, else the reason in
     * Fabric's words.
     */
    evaluate(policyName: string, signed: readonly SignedData[]): string | undefined {
      const policy = policies.find(policyName);
      if (policy === undefined) return `could not find policy ${policyName}`;
      return signers(signed).check(policy);
    },
  };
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
  const loaded = loadFabricConfig(crypto, channel, Uint8Array.from(config));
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
