/**
 * Reads and checks the groups of a channel config: the channel's own values, its orderers and its
 * applications. The errors are Fabric's.
 */

import { ByteCache } from '../byte-cache.ts';
import type { Crypto } from '../crypto-interface.ts';
import { equalBytes, toUtf8 } from '../protobuf.ts';
import {
  type Capabilities,
  hasAccessControlLists,
  hasConsenterIds,
  hasOrganizationEndpoints,
  mspLevel,
} from './capabilities.ts';
import { type ConfigGroup, emptyGroup, mapValues } from './config-tree.ts';
import { formatDuration, readDuration } from './duration.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';
import { type Msp, type MspLevel, readMsp } from './msp/msp.ts';
import {
  applicationOrganizationValues,
  applicationValues,
  channelValues,
  ordererOrganizationValues,
  ordererValues,
  readValues,
} from './values.ts';

/** By the names of their groups. */
type Organizations<Organization> = ReadonlyMap<string, Organization>;

export type OrdererConfig = ReturnType<typeof readOrderer>;

export type ChannelGroup = ReturnType<typeof readChannelGroup>;

export function readChannelGroup(crypto: Crypto, channel: ConfigGroup) {
  checkCapabilityOrder(channel);
  return inContext('initializing channelconfig failed', () => {
    const values = readValues(channel, channelValues);
    const { Capabilities: capabilities, HashingAlgorithm: algorithm, OrdererAddresses } = values;
    if (algorithm !== 'SHA256' && algorithm !== 'SHA3_256') {
      throw new ConfigError(`Unknown hashing algorithm type: ${algorithm}`);
    }
    if (values.BlockDataHashingStructure !== 2 ** 32 - 1) {
      const name = 'BlockDataHashStructure';
      throw new ConfigError(`${name} width only supported at MaxUint32 in this version`);
    }
    if (!hasOrganizationEndpoints(capabilities) && OrdererAddresses.length === 0) {
      throw new ConfigError('Must set some OrdererAddresses');
    }
    if (hasConsenterIds(capabilities) && OrdererAddresses.length > 0) {
      const error = 'global OrdererAddresses are not allowed with V3_0 capability';
      throw new ConfigError(`${error}, use org specific addresses only`);
    }
    const msps = new MspReader(crypto, mspLevel(capabilities));
    const readGroup = <Result>(name: string, read: (group: ConfigGroup) => Result) => {
      const group = channel.groups.get(name);
      const context = `could not create channel ${name} sub-group config`;
      return group && inContext(context, () => read(group));
    };
    const known = ['Application', 'Consortiums', 'Orderer'];
    const unknown = [...channel.groups.keys()].find((name) => !known.includes(name));
    if (unknown !== undefined) throw new ConfigError(`Disallowed channel group: ${unknown}`);
    return {
      capabilities,
      msps,
      applications: readGroup('Application', (group) => readApplications(group, msps)),
      orderer: readGroup('Orderer', (group) => readOrderer(group, msps, capabilities)),
      /** Consortiums exist only in system channels, which Fabric 3 does not have. */
      hasConsortiums: channel.groups.has('Consortiums'),
    };
  });
}

function checkCapabilityOrder({ groups, values }: ConfigGroup): void {
  const orderer = groups.get('Orderer');
  if (orderer === undefined || orderer.values.has('Capabilities')) return;
  const application = groups.get('Application') ?? emptyGroup;
  for (const [name, group] of [
    ['channel', { values }],
    ['application', application],
  ] as const) {
    if (group.values.has('Capabilities')) {
      const error = `cannot enable ${name} capabilities without orderer support first`;
      throw new ConfigError(error);
    }
  }
}

function readApplications(group: ConfigGroup, msps: MspReader): Organizations<Msp> {
  const values = readValues(group, applicationValues);
  if (group.values.has('ACLs') && !hasAccessControlLists(values.Capabilities)) {
    throw new ConfigError('ACLs may not be specified without the required capability');
  }
  return readOrganizations(group, 'ApplicationOrg', (name, organization) =>
    msps.read(name, readValues(organization, applicationOrganizationValues).MSP),
  );
}

function readOrderer(group: ConfigGroup, msps: MspReader, channel: Capabilities) {
  const values = readValues(group, ordererValues);
  checkBatchSize(values.BatchSize);
  const batchTimeoutMs = readBatchTimeout(values.BatchTimeout);
  const organizations = readOrganizations(group, 'OrdererOrg', (name, organization) => {
    if (organization.values.has('Endpoints') && !hasOrganizationEndpoints(channel)) {
      const error = `Orderer Org ${name} cannot contain endpoints value`;
      throw new ConfigError(`${error} until V1_4_2+ capabilities have been enabled`);
    }
    const { MSP, Endpoints } = readValues(organization, ordererOrganizationValues);
    return { msp: msps.read(name, MSP), endpoints: Endpoints };
  });
  const missing = [...organizations].filter(([, { endpoints }]) => endpoints.length === 0);
  if (hasConsenterIds(channel) && missing.length > 0) {
    const names = missing.map(([name]) => name).join(' ');
    throw new ConfigError(`some orderer organizations endpoints are empty: [${names}]`);
  }
  return {
    capabilities: values.Capabilities,
    consensus: values.ConsensusType,
    batchSize: values.BatchSize,
    batchTimeoutMs,
    consenters: values.Orderers,
    organizations,
  };
}

function readOrganizations<Organization>(
  { groups }: ConfigGroup,
  kind: string,
  read: (name: string, group: ConfigGroup) => Organization,
): Organizations<Organization> {
  return mapValues(groups, (group, name) => {
    if (group.groups.size > 0) throw new ConfigError(`${kind} config does not allow sub-groups`);
    return read(name, group);
  });
}

type BatchSize = ReturnType<typeof ordererValues.BatchSize>;

function checkBatchSize({ maxMessageCount, absoluteMaxBytes, preferredMaxBytes }: BatchSize): void {
  const attempt = 'Attempted to set the batch size';
  for (const [name, value] of [
    ['max message count', maxMessageCount],
    ['absolute max bytes', absoluteMaxBytes],
    ['preferred max bytes', preferredMaxBytes],
  ] as const) {
    if (value === 0) throw new ConfigError(`${attempt} ${name} to an invalid value: 0`);
  }
  if (preferredMaxBytes > absoluteMaxBytes) {
    const relation = `(${preferredMaxBytes}) greater than the absolute max bytes (${absoluteMaxBytes})`;
    throw new ConfigError(`${attempt} preferred max bytes ${relation}.`);
  }
}

/** In milliseconds, rounded up. */
function readBatchTimeout(text: string): number {
  const attempt = 'Attempted to set the batch timeout to a';
  const duration = inContext(`${attempt} invalid value`, () => readDuration(text));
  if (duration <= 0n) {
    throw new ConfigError(`${attempt} non-positive value: ${formatDuration(duration)}`);
  }
  return Number((duration + 999_999n) / 1_000_000n);
}

type Definition = { readonly bytes: Uint8Array; readonly msp: Msp };

/** By the hash of level and definition. A usual definition has 5 kB. */
const caches = new WeakMap<Crypto, ByteCache<Msp, () => Msp>>();
const cachedBytesMax = 65_536;

/**
 * The organisations of a channel config. One organisation can be in several groups, with the same definition. Reading one
 * takes milliseconds, so the configs and channels that have it share the result.
 */
class MspReader {
  readonly #crypto: Crypto;
  readonly #level: MspLevel;
  readonly #byId = new Map<string, Definition>();

  constructor(crypto: Crypto, level: MspLevel) {
    this.#crypto = crypto;
    this.#level = level;
  }

  /** Each organisation once. */
  get msps(): readonly Msp[] {
    return [...this.#byId.values()].map(({ msp }) => msp);
  }

  /** Reads the organisation of a group. `bytes`: msp.MSPConfig */
  read(group: string, bytes: Uint8Array): Msp {
    const msp = bytes.length > cachedBytesMax ? this.#define(bytes) : this.#defineOnce(bytes);
    if (msp.id === '') throw new ConfigError(`MSP for org ${group} has empty MSP ID`);
    const definition = this.#byId.get(msp.id) ?? { bytes, msp };
    if (!equalBytes(definition.bytes, bytes)) {
      throw new ConfigError(`Attempted to define two different versions of MSP: ${msp.id}`);
    }
    this.#byId.set(msp.id, definition);
    return definition.msp;
  }

  #defineOnce(bytes: Uint8Array): Msp {
    const cache =
      caches.get(this.#crypto) ??
      new ByteCache({ entriesMax: 256 }, (_, define: () => Msp) => define());
    caches.set(this.#crypto, cache);
    const key = this.#crypto.sha256(toUtf8(`${this.#level} `), bytes);
    // A copy, so that the cache does not keep the whole config.
    return cache.get(key, () => this.#define(Uint8Array.from(bytes)));
  }

  #define(bytes: Uint8Array): Msp {
    const { type, config } = parseMessage('MSPConfig', bytes);
    if (type === 0) {
      // Peers read all fields, also those that have no effect here.
      const context = 'setting up the MSP manager failed: failed unmarshalling fabric msp config';
      inContext(context, () => parseMessage('FabricMSPConfig', config));
    }
    try {
      return readMsp(this.#crypto, bytes, this.#level);
    } catch (error) {
      throw new ConfigError((error as Error).message);
    }
  }
}
