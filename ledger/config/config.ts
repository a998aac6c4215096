/**
 * Reads the channel config from a config block: consenters, settings, writers and administrators. A
 * channel has either Verbatim's own rules, or those of Hyperledger Fabric: then policies decide what
 * its organisations may do (`../fabric/config.ts`).
 */

import { type Block, headerHash, parseBlock } from '../block.ts';
import {
  type Certificate,
  type ConsenterMetadata,
  isOwnCertificate,
  parseCertificate,
  parseConsenterMetadata,
} from '../certificate.ts';
import { checkCounters } from '../counters.ts';
import type { Crypto } from '../crypto-interface.ts';
import {
  type Headers,
  headerTypes,
  parseHeaders,
  payloadOf,
  serializedIdentity,
} from '../envelope.ts';
import { hasConsenterIds } from '../fabric/capabilities.ts';
import { readFabricConfig } from '../fabric/config.ts';
import { channelNameError } from '../fabric/config-map.ts';
import { readCountersInForce } from '../fabric/counters-in-force.ts';
import { parseConfigEnvelope } from '../fabric/envelopes.ts';
import { hasConsenterIdentities } from '../fabric/raft.ts';
import { isSignedRestart, readRestart } from '../fabric/restart.ts';
import { statedSwitch } from '../fabric/switch-policies.ts';
import { type FaultModel, faultModelOf } from '../fault-model.ts';
import {
  empty,
  equalBytes,
  fromUtf8,
  getBytes,
  getMessage,
  getRepeatedBytes,
  getUint,
  toUtf8,
} from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { layouts } from '../protobuf-layouts.ts';
import { type Field, readMessage } from '../protobuf-messages.ts';
import type { BlockNumber, ChannelId } from '../types.ts';
import type { Spare } from './administrators.ts';
import { type Consortium, readConsortium } from './consortium.ts';
import { boardRegistersMax, boardRegistersOf } from './limits.ts';
import {
  type Consenter,
  checkConsenters,
  readConsenters,
  readUsableConsenters,
} from './membership.ts';
import { majoritySigners, singleSigners } from './policy.ts';
import { type ChannelSettings, fabricSettings, readSettings } from './settings.ts';

export type ChannelConfig = NextConfig & {
  /** The block that contains this config. */
  readonly block: BlockNumber;
  /** The header hash of that block. It identifies the chain, and the epoch that the config begins. */
  readonly hash: Uint8Array;
  /** True if Fabric's own orderers ordered that block, so that they may have ordered the next ones. */
  readonly isOrderedByFabric: boolean;
  /** With the setting `proofs`: the private key of a log that begins with this block (`proofs/chain-policy.ts`). */
  readonly logSeed?: Uint8Array;
};

/** A config whose block does not exist yet. */
export type NextConfig = ChannelRules & {
  readonly channel: ChannelId;
  /** Number of config changes since block 0. */
  readonly sequence: number;
  /** Empty if Fabric's Raft orderers have more consenters than Verbatim supports. */
  readonly consenters: readonly Consenter[];
  readonly faultModel: FaultModel;
  /**
   * True if a block with the signature of a single Raft orderer of Fabric is accepted, as it must be
   * at the beginning of a chain that such orderers wrote. Orderers set this only for blocks whose
   * hashes are already proven.
   */
  readonly acceptsRaftBlocks?: boolean;
  readonly settings: ChannelSettings;
  /** msp.SerializedIdentity of each writer; empty if anyone may write. */
  readonly writers: readonly Uint8Array[];
  /**
   * msp.SerializedIdentity of each administrator. More than half of them must approve a config
   * change.
   */
  readonly administrators: readonly Uint8Array[];
  /** Second keys of administrators. Only with `hardened`. */
  readonly spares?: readonly Spare[] | undefined;
  /** If members govern the channel. It then has no administrators. */
  readonly consortium?: Consortium | undefined;
};

export type ChannelRules = VerbatimRules | FabricRules;

/** The lists `writers` and `administrators` decide what an identity may do. */
type VerbatimRules = { readonly kind: 'verbatim'; readonly fabricConfig?: undefined };

/** The policies in `fabricConfig`, a common.Config, decide that. Both lists are empty. */
type FabricRules = { readonly kind: 'fabric'; readonly fabricConfig: Uint8Array };

export type ConfigRejection = {
  readonly kind: 'rejected';
  readonly code: 'config-outdated' | 'config-unauthorised' | 'config-invalid' | 'restart-too-soon';
  readonly why: string;
};

export type ConfigVerdict =
  { readonly kind: 'update'; readonly config: NextConfig } | ConfigRejection;

export function rejection(code: ConfigRejection['code'], why: string): ConfigRejection {
  return { kind: 'rejected', code, why };
}

/** Undefined if the common.Config `next` has the sequence that follows that of `current`. */
export function checkSequence(
  current: ChannelConfig,
  next: Uint8Array,
): ConfigRejection | undefined {
  const [sequence, expected] = [
    getUint(next, layouts.Config.sequence.number),
    current.sequence + 1,
  ];
  if (sequence === expected) return undefined;
  return rejection('config-outdated', `it has sequence ${sequence}, expected ${expected}`);
}

/** As `readConfig`, for a config that may be invalid. */
export function readNextConfig(crypto: Crypto, payload: Uint8Array, timeMs: number) {
  try {
    return readConfig(crypto, payload, timeMs);
  } catch (error) {
    return rejection('config-invalid', (error as Error).message);
  }
}

/**
 * Reads the config in a config block. Throws an Error if the block is not a config block, or its
 * config is not supported.
 */
export function channelConfig(crypto: Crypto, configBlockBytes: Uint8Array): ChannelConfig {
  const block = parseBlock(configBlockBytes);
  const [envelope = empty, ...others] = block?.data ?? [];
  if (!block || others.length > 0) throw new Error('not a config block');
  const { number } = block.header;
  const payload = payloadOf(envelope);
  const config = readConfig(crypto, payload, timeOfBlock(block));
  return {
    ...config,
    block: number,
    hash: Uint8Array.from(headerHash(crypto.sha256, block.header)),
    isOrderedByFabric: number > 0 && isSignedByFabric(config, parseCertificate(block.metadata)),
    ...(config.settings.proofs && {
      logSeed: crypto.sha256(toUtf8('verbatim/shared-key/1\n'), payload),
    }),
  };
}

/** True for a certificate of Fabric's own orderers, in a channel that they can order. */
export const isSignedByFabric = (
  { kind }: ChannelRules,
  certificate: Certificate | undefined,
): boolean => kind === 'fabric' && (certificate === undefined || !isOwnCertificate(certificate));

/** True if orderers of this project ordered the block, and not Fabric's own. */
export function isOwnBlock(bytes: Uint8Array): boolean {
  const certificate = parseCertificate(parseBlock(bytes)?.metadata ?? []);
  return certificate !== undefined && isOwnCertificate(certificate);
}

/** The sequence and the agreed time of a block. Both are 0 in block 0 and in blocks of Fabric. */
export function orderOf({ metadata }: Pick<Block, 'metadata'>): ConsenterMetadata {
  const { consenterMetadata = empty } = parseCertificate(metadata) ?? {};
  return parseConsenterMetadata(consenterMetadata) ?? { sequence: 0, timeMs: 0 };
}

export const timeOfBlock = (block: Block): number => orderOf(block).timeMs;

/**
 * Reads the config in an envelope's payload. `timeMs` is the time of the block that contains it.
 * Throws like `channelConfig`.
 */
export function readConfig(crypto: Crypto, payload: Uint8Array, timeMs: number): NextConfig {
  const headers = parseHeaders(payload);
  if (headers?.type !== headerTypes.config) throw new Error('not a config block');
  // A name that Fabric allows is also valid in a URL and as a file name.
  if (channelNameError(headers.channel) !== undefined) {
    throw new Error(`invalid channel name "${headers.channel}"`);
  }
  const config = getMessage(headers.data, proto.ConfigEnvelope.config) ?? empty;
  const { sequence, channelGroup = empty } = readMessage('Config', config);
  const { groups, policies } = layouts.ConfigGroup;
  const ordererGroup = mapEntry(channelGroup, groups, 'Orderer');
  const hasOrganisations = getRepeatedBytes(ordererGroup, groups.number).length > 0;
  if (hasOrganisations) return readFabricChannel(crypto, headers, timeMs);
  const value = (name: string) => groupValue(ordererGroup, name);
  const policy = (name: string) =>
    getMessage(mapEntry(channelGroup, policies, name), layouts.ConfigPolicy.policy.number) ?? empty;
  const { type, metadata } = readMessage('ConsensusType', value('ConsensusType'));
  if (type !== 'BFT') throw new Error(`consensus type is "${type}", expected "BFT"`);
  const writers = singleSigners(policy('Writers'));
  const consenters = readConsenters(crypto, value('Orderers'), timeMs);
  const batchSize = readMessage('BatchSize', value('BatchSize'));
  const settings = readSettings(batchSize, metadata, writers === 'anyone' ? 'anyone' : 'listed');
  checkWindow(settings, consenters);
  checkCounters(crypto, settings.faultModel, consenters);
  if (settings.proofs) checkCosigners(consenters);
  const consortium = readConsortium(crypto, value('Members'), consenters, settings);
  const { spares } = readMessage('Spares', value('Spares'));
  if (!settings.hardened && (spares.length > 0 || consenters.some(({ addresses }) => addresses)))
    throw new Error('a config with spare keys or addresses of orderers needs the setting hardened');
  return {
    kind: 'verbatim',
    channel: headers.channel,
    sequence,
    consenters,
    faultModel: faultModelOf(settings.faultModel, consenters.length),
    settings,
    writers: writers === 'anyone' ? [] : writers,
    administrators: majoritySigners(policy('Admins')),
    ...(spares.length > 0 && { spares }),
    ...(consortium && { consortium }),
  };
}

/** Reads the config of a channel that Fabric's tools and policies govern. */
function readFabricChannel(crypto: Crypto, headers: Headers, timeMs: number): NextConfig {
  const { channel, data } = headers;
  const { config, lastUpdate } = parseConfigEnvelope(data);
  const fabric = readFabricConfig(crypto, channel, config);
  const restart = lastUpdate && readRestart(lastUpdate);
  const isRaft = fabric.consensus.type === 'etcdraft';
  const hasIds = hasConsenterIds(fabric.capabilities.channel) && !isRaft;
  const counters = readCountersInForce(fabric, data);
  const entries = fabric.consenters.map(({ id, host, port, mspId, identity }, position) => {
    const creator = serializedIdentity(mspId, identity);
    const isRestarted =
      restart?.id === id &&
      (mspId === ''
        ? isSignedRestart(restart, crypto.publicKey(identity), fabric.sequence)
        : restart.signature.length === 0 && equalBytes(headers.creator, creator));
    return {
      ...{ id, host, port, mspId, identity },
      ...(!hasIds && { creator }),
      ...(counters.length > 0 && { counter: counters[position] }),
      ...(isRestarted && { lastRestart: { nonce: restart.nonce, timeMs } }),
    };
  });
  const hasKeys =
    hasConsenterIdentities(fabric) ||
    entries.every(({ identity }) => crypto.publicKey(identity) !== undefined);
  const consenters = hasKeys
    ? checkConsenters(crypto, entries)
    : readUsableConsenters(crypto, entries);
  const settings = fabricSettings(fabric.batchSize, fabric.consensus.metadata, {
    faultModel: fabric.faultModel.name,
    strictBlocks: statedSwitch(fabric.channelGroup, 'strictBlocks') === true,
    hardened: statedSwitch(fabric.channelGroup, 'hardened') === true,
  });
  // Earlier versions did not check the window of a config with unsupported keys, and their chains
  // must stay valid.
  if (hasKeys) checkWindow(settings, consenters);
  checkCounters(crypto, settings.faultModel, consenters);
  const { sequence } = fabric;
  return {
    kind: 'fabric',
    channel,
    sequence,
    consenters,
    faultModel: faultModelOf(settings.faultModel, consenters.length),
    settings,
    writers: [],
    administrators: [],
    fabricConfig: fabric.bytes,
  };
}

/** ConsensusType.metadata of a common.Config. */
export function consensusMetadataOf(config: Uint8Array): Uint8Array {
  const { channelGroup = empty } = readMessage('Config', config);
  const ordererGroup = mapEntry(channelGroup, layouts.ConfigGroup.groups, 'Orderer');
  return readMessage('ConsensusType', groupValue(ordererGroup, 'ConsensusType')).metadata;
}

function groupValue(group: Uint8Array, name: string): Uint8Array {
  return readMessage('ConfigValue', mapEntry(group, layouts.ConfigGroup.values, name)).value;
}

/** Looks up a key in one of the maps of a common.ConfigGroup. */
function mapEntry(group: Uint8Array, { number }: Field, key: string): Uint8Array {
  const found = getRepeatedBytes(group, number).filter(
    (item) => fromUtf8(getBytes(item, proto.MapEntry.key)) === key,
  );
  return getMessage(found.at(-1) ?? empty, proto.MapEntry.value) ?? empty;
}

function checkCosigners(consenters: readonly Consenter[]): void {
  const other = consenters.find(({ key }) => key.algorithm !== 'ed25519');
  if (other !== undefined)
    throw new Error(
      `the setting proofs needs Ed25519 keys, because cosignatures have no type for P-256, and consenter ${other.id} has none`,
    );
}

function checkWindow({ window }: ChannelSettings, consenters: readonly Consenter[]): void {
  const windowMax = Math.floor(boardRegistersMax / boardRegistersOf(1, consenters.length));
  if (window > windowMax)
    throw new Error(
      `window must be at most ${windowMax} for ${consenters.length} consenters, and a power of two`,
    );
}
