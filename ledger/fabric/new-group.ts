/** Builds the groups of a new config: all versions are 0, and administrators may change everything. */

import { encodeMessage } from '../protobuf-messages.ts';
import { type ConfigGroup, mapValues, type Policy } from './config-tree.ts';

/** The policy that changes an element. */
const modPolicy = 'Admins';

type Content = {
  readonly groups?: Readonly<Record<string, ConfigGroup>>;
  /** Encoded messages, by name. */
  readonly values: Readonly<Record<string, Uint8Array>>;
  readonly policies: Readonly<Record<string, Policy>>;
};

export function newGroup({ groups = {}, values, policies }: Content): ConfigGroup {
  const version = 0;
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
