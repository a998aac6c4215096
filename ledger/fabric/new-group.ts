/** Builds the groups of a new config: all versions are 0, and administrators may change everything. */

import { encodeMessage } from '../protobuf-messages.ts';
import { type ConfigGroup, emptyGroup, type Policy } from './config-tree.ts';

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
    ...emptyGroup,
    groups: sortedMap(groups, (group) => group),
    values: sortedMap(values, (value) => ({ version, value, modPolicy })),
    policies: sortedMap(policies, (policy) => ({ version, policy, modPolicy })),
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
function sortedMap<Content, Element>(
  content: Readonly<Record<string, Content>>,
  create: (content: Content) => Element,
): ReadonlyMap<string, Element> {
  const entries = Object.entries(content).sort(([a], [b]) => (a < b ? -1 : 1));
  return new Map(entries.map(([name, content]) => [name, create(content)]));
}

/** common.Capabilities with one entry. */
export function capability(name: string): Uint8Array {
  return encodeMessage('Capabilities', { capabilities: new Map([[name, {}]]) });
}
