/**
 * Reads and checks the groups of a channel config: the channel's own values, its orderers and its
 * applications. The errors are Fabric's.
 */

import { oncePerObject } from '../../base/per-object.ts';
import { ByteCache } from '../byte-cache.ts';
import type { Crypto } from '../crypto-interface.ts';
import { equalBytes, toUtf8 } from '../protobuf.ts';
import type { Fields } from '../protobuf-messages.ts';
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
import { type Msp, type MspLevel, MspManager, readMsp } from './msp/msp.ts';
import { readValues, valueReaders } from './values.ts';

/** Reads the organisation of the group with this name. `bytes`: msp.MSPConfig */
type DefineMsp = (group: string, bytes: Uint8Array) => Msp;

export function readChannelGroup(crypto: Crypto, channel: ConfigGroup) {
  checkCapabilityOrder(channel);
  return inContext('initializing channelconfig failed', () => {
    const values = readValues(channel, valueReaders.channel);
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
    // One organisation can be in several groups, with the same definition.
    const definitions = new Map<string, { bytes: Uint8Array; msp: Msp }>();
    const defineMsp: DefineMsp = (group, bytes) => {
      const msp = readMspOnce(crypto, bytes, mspLevel(capabilities));
      if (msp.id === '') throw new ConfigError(`MSP for org ${group} has empty MSP ID`);
      const definition = definitions.get(msp.id) ?? { bytes, msp };
      if (!equalBytes(definition.bytes, bytes)) {
        throw new ConfigError(`Attempted to define two different versions of MSP: ${msp.id}`);
      }
      definitions.set(msp.id, definition);
      return definition.msp;
    };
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
      applications: readGroup('Application', (group) => readApplications(group, defineMsp)),
      orderer: readGroup('Orderer', (group) => readOrderer(group, defineMsp, capabilities)),
      // Only now are all organisations defined.
      msps: new MspManager([...definitions.values()].map(({ msp }) => msp)),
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

function readApplications(group: ConfigGroup, defineMsp: DefineMsp) {
  const values = readValues(group, valueReaders.application);
  if (group.values.has('ACLs') && !hasAccessControlLists(values.Capabilities)) {
    throw new ConfigError('ACLs may not be specified without the required capability');
  }
  return readOrganizations(group, 'ApplicationOrg', (name, organization) =>
    defineMsp(name, readValues(organization, valueReaders.applicationOrganization).MSP),
  );
}

function readOrderer(group: ConfigGroup, defineMsp: DefineMsp, channel: Capabilities) {
  const values = readValues(group, valueReaders.orderer);
  checkBatchSize(values.BatchSize);
  const batchTimeoutMs = readBatchTimeout(values.BatchTimeout);
  const organizations = readOrganizations(group, 'OrdererOrg', (name, organization) => {
    if (organization.values.has('Endpoints') && !hasOrganizationEndpoints(channel)) {
      const error = `Orderer Org ${name} cannot contain endpoints value`;
      throw new ConfigError(`${error} until V1_4_2+ capabilities have been enabled`);
    }
    const { MSP, Endpoints } = readValues(organization, valueReaders.ordererOrganization);
    return { msp: defineMsp(name, MSP), endpoints: Endpoints };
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

/** By the names of their groups. */
function readOrganizations<Organization>(
  { groups }: ConfigGroup,
  kind: string,
  read: (name: string, group: ConfigGroup) => Organization,
) {
  return mapValues(groups, (group, name) => {
    if (group.groups.size > 0) throw new ConfigError(`${kind} config does not allow sub-groups`);
    return read(name, group);
  });
}

function checkBatchSize({
  maxMessageCount,
  absoluteMaxBytes,
  preferredMaxBytes,
}: Fields<'BatchSize'>): void {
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

/** By the hash of level and definition. A usual definition has 5 kB. */
const cacheOf = oncePerObject(
  (_: Crypto) => new ByteCache({ entriesMax: 256 }, (_, read: () => Msp) => read()),
);
const cachedBytesMax = 65_536;

/** `bytes`: msp.MSPConfig. Reading it takes milliseconds, so the configs and channels that have it share the result. */
function readMspOnce(crypto: Crypto, bytes: Uint8Array, level: MspLevel): Msp {
  const read = (definition: Uint8Array): Msp => {
    const { type, config } = parseMessage('MSPConfig', definition);
    if (type === 0) {
      // Peers read all fields, also those that have no effect here.
      const context = 'setting up the MSP manager failed: failed unmarshalling fabric msp config';
      inContext(context, () => parseMessage('FabricMSPConfig', config));
    }
    try {
      return readMsp(crypto, definition, level);
    } catch (error) {
      throw new ConfigError((error as Error).message);
    }
  };
  if (bytes.length > cachedBytesMax) return read(bytes);
  const key = crypto.sha256(toUtf8(`${level} `), bytes);
  // A copy, so that the cache does not keep the whole config.
  return cacheOf(crypto).get(key, () => read(Uint8Array.from(bytes)));
}
