/**
 * Reads and checks the groups of a channel config: the channel's own values, its orderers and its
 * applications. The errors are Fabric's.
 */
import type { Crypto } from '../crypto-interface.ts';
import {
  type Capabilities,
  hasAccessControlLists,
  hasConsenterIds,
  hasOrganizationEndpoints,
  mspLevel,
} from './capabilities.ts';
import { type ConfigGroup, emptyGroup, mapValues } from './config-tree.ts';
import { formatDuration, readDuration } from './duration.ts';
import { ConfigError, inContext } from './message.ts';
import type { Msp } from './msp/msp.ts';
import { MspReader } from './msps.ts';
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
