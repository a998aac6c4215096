/**
 * The tree of a channel config (common.Config): groups that contain values, policies and groups.
 * Maps are in the order of their keys, so one config has one encoding.
 */

import { empty, equalBytes } from '../protobuf.ts';
import { layouts } from '../protobuf-layouts.ts';
import { encodeMessage, type Fields } from '../protobuf-messages.ts';
import { ConfigError, openMessage, parseMessage } from './message.ts';

export type Policy = Fields<'Policy'>;
export type ConfigValue = Fields<'ConfigValue'>;
export type ConfigPolicy = Fields<'ConfigPolicy'>;
export type ConfigGroup = Fields<'ConfigGroup'>;
export type Config = { readonly sequence: number; readonly channelGroup: ConfigGroup };

/** Types of common.Policy that have an evaluator. */
export const policyTypes = { signature: 1, implicitMeta: 3 } as const;

/** Bounds the memory and time that one config takes: enough for ten thousand organisations. */
const elementsMax = 100_000;
/** A valid config has four levels. */
const levelsMax = 32;

/** Parses common.Config. Byte arrays are views of it. */
export function parseConfig(bytes: Uint8Array): Config {
  const { sequence, channelGroup } = parseMessage('Config', bytes);
  if (channelGroup === undefined) throw new ConfigError('config must contain a channel group');
  return { sequence, channelGroup: parseGroup(channelGroup) };
}

/** Parses common.ConfigGroup. */
export function parseGroup(bytes: Uint8Array): ConfigGroup {
  return readGroup(bytes, 1, { elements: 0 });
}

function readGroup(bytes: Uint8Array, level: number, count: { elements: number }): ConfigGroup {
  if (level > levelsMax)
    throw new ConfigError(`a config has at most ${levelsMax} levels of groups`);
  const message = openMessage('ConfigGroup', bytes);
  const { version, groups, values, policies, modPolicy } = layouts.ConfigGroup;
  for (const { number } of [groups, values, policies])
    count.elements += message.repeated(number).length;
  if (count.elements > elementsMax) {
    throw new ConfigError(`a config has at most ${elementsMax} elements`);
  }
  return {
    version: message.read(version),
    groups: message.map(groups.number, (group) => readGroup(group, level + 1, count)),
    values: message.read(values),
    policies: message.read(policies),
    modPolicy: message.read(modPolicy),
  };
}

/** Encodes common.Config: fields in ascending order, maps in the order of their keys. */
export function encodeConfig({ sequence, channelGroup }: Config): Uint8Array {
  return encodeMessage('Config', { sequence, channelGroup: encodeGroup(channelGroup) });
}

/** Encodes a common.ConfigUpdate that writes these members of the group Orderer. */
export function encodeOrdererUpdate(
  { channel, channelGroup }: Config & { readonly channel: string },
  members: Partial<ConfigGroup>,
  { hasNewMember = false } = {},
): Uint8Array {
  const orderer = channelGroup.groups.get('Orderer') ?? emptyGroup;
  const encodeSet = (group: ConfigGroup) =>
    encodeGroup(stub(channelGroup, { groups: new Map([['Orderer', group]]) }));
  const [read, written] = hasNewMember
    ? wholeSets(orderer, { ...emptyGroup, ...members })
    : [
        stub(orderer, { groups: mapValues(members.groups, (inner) => stub(inner)) }),
        stub(orderer, members),
      ];
  return encodeMessage('ConfigUpdate', {
    channelId: channel,
    readSet: encodeSet(read),
    writeSet: encodeSet(written),
  });
}

/** A group that gets a new member changes itself. Its read set and its write set name all members. */
function wholeSets(group: ConfigGroup, changes: ConfigGroup): [ConfigGroup, ConfigGroup] {
  const read = stub(group, {
    groups: mapValues(group.groups, (inner) => stub(inner)),
    values: mapValues(group.values, ({ version }) => ({ version, value: empty, modPolicy: '' })),
    policies: mapValues(group.policies, ({ version }) => ({
      version,
      policy: undefined,
      modPolicy: '',
    })),
  });
  const written = {
    version: group.version + 1,
    groups: new Map([...read.groups, ...changes.groups]),
    values: new Map([...read.values, ...changes.values]),
    policies: new Map([...read.policies, ...changes.policies]),
    modPolicy: group.modPolicy,
  };
  return [read, written];
}

export const findOrdererPolicy = (channelGroup: ConfigGroup, name: string): Policy | undefined =>
  channelGroup.groups.get('Orderer')?.policies.get(name)?.policy;

/** The result has the same keys in the same order. */
export function mapValues<Item, Result>(
  items: Iterable<readonly [string, Item]> | undefined,
  change: (item: Item, name: string) => Result,
): ReadonlyMap<string, Result> {
  return new Map([...(items ?? [])].map(([name, item]) => [name, change(item, name)]));
}

/** `group` at its version with these members only. An update leaves the others as they are. */
export function stub(group: ConfigGroup | undefined, members?: Partial<ConfigGroup>): ConfigGroup {
  return { ...emptyGroup, ...members, version: group?.version ?? 0 };
}

export const encodeGroup = (group: ConfigGroup): Uint8Array => encodeMessage('ConfigGroup', group);
export const encodePolicy = (policy: Policy): Uint8Array => encodeMessage('Policy', policy);

/** True if two configs have the same content, however they were encoded. */
export function equalConfigs(a: Config, b: Config): boolean {
  return equalBytes(encodeConfig(a), encodeConfig(b));
}

/** True if two encoded configs differ in their sequences at most. */
export function hasSameContent(a: Uint8Array = empty, b: Uint8Array = empty): boolean {
  const first = parseConfig(a);
  return equalConfigs(first, { ...parseConfig(b), sequence: first.sequence });
}

export const emptyGroup: ConfigGroup = {
  version: 0,
  groups: new Map(),
  values: new Map(),
  policies: new Map(),
  modPolicy: '',
};

type Content = {
  readonly groups?: Readonly<Record<string, ConfigGroup>>;
  /** Encoded messages, by name. */
  readonly values: Readonly<Record<string, Uint8Array>>;
  readonly policies: Readonly<Record<string, Policy>>;
};

/** A group of a new config: all versions are 0, and administrators may change everything. */
export function newGroup({ groups = {}, values, policies }: Content): ConfigGroup {
  const [version, modPolicy] = [0, 'Admins'];
  return {
    version,
    groups: new Map(sorted(groups)),
    values: mapValues(sorted(values), (value) => ({ version, value, modPolicy })),
    policies: mapValues(sorted(policies), (policy) => ({ version, policy, modPolicy })),
    modPolicy,
  };
}

/** The root of a config. `version`: the capability that it requires of orderers and peers. */
export function newChannelGroup(version: string, content: Omit<Content, 'values'>): ConfigGroup {
  const values = {
    BlockDataHashingStructure: encodeMessage('BlockDataHashingStructure', { width: 2 ** 32 - 1 }),
    Capabilities: capability(version),
    HashingAlgorithm: encodeMessage('HashingAlgorithm', { name: 'SHA256' }),
  };
  return newGroup({ ...content, values });
}

/** Maps are encoded in their order. */
const sorted = <Item>(items: Readonly<Record<string, Item>>) =>
  Object.entries(items).sort(([a], [b]) => (a < b ? -1 : 1));

/** common.Capabilities with one entry. */
export function capability(name: string): Uint8Array {
  return encodeMessage('Capabilities', { capabilities: new Map([[name, {}]]) });
}
