/**
 * The config tree as a flat map. Config updates name, compare and replace single elements by their
 * keys, such as `[Value]  /Channel/Orderer/BatchSize`.
 */
import { toUtf8 } from '../protobuf.ts';
import { type ConfigGroup, type ConfigPolicy, type ConfigValue, mapValues } from './config-tree.ts';
import { ConfigError } from './message.ts';

export const rootGroup = 'Channel';

type Items = {
  readonly group: ConfigGroup;
  readonly value: ConfigValue;
  readonly policy: ConfigPolicy;
};
type Kind = keyof Items;

export type ConfigElement = {
  readonly kind: Kind;
  /** The names of the groups that contain the element, from the root. */
  readonly path: readonly string[];
  readonly name: string;
  readonly item: Items[Kind];
};

/** Ordered like the tree: a group, then its groups, values and policies. */
export type ConfigMap = ReadonlyMap<string, ConfigElement>;

const prefixes = { group: '[Group]  ', value: '[Value]  ', policy: '[Policy] ' } as const;

const keyOf = (kind: Kind, path: readonly string[], name: string) =>
  `${prefixes[kind]}/${[...path, name].join('/')}`;

/** Throws if a name is invalid. */
export function mapConfig(root: ConfigGroup): ConfigMap {
  const map = new Map<string, ConfigElement>();
  function add(kind: Kind, path: readonly string[], name: string, item: Items[Kind]): void {
    const error = nameError(name);
    if (error !== undefined) {
      throw new ConfigError(`illegal characters in key: ${prefixes[kind]}: ${error}`);
    }
    map.set(keyOf(kind, path, name), { kind, path, name, item });
    if (!('groups' in item)) return;
    const inner = [...path, name];
    for (const [key, group] of item.groups) add('group', inner, key, group);
    for (const [key, value] of item.values) add('value', inner, key, value);
    for (const [key, policy] of item.policies) add('policy', inner, key, policy);
  }
  add('group', [], rootGroup, root);
  return map;
}

/** The error of a name of an element or of a policy; undefined if it is valid. */
export function nameError(name: string): string | undefined {
  if (name === '') return 'config ID illegal, cannot be empty';
  if (toUtf8(name).length > 249) return 'config ID illegal, cannot be longer than 249';
  if (name === '.' || name === '..') return `name '${name}' for config ID is not allowed`;
  if (!/^[a-zA-Z0-9.-]+$/.test(name)) return `config ID '${name}' contains illegal characters`;
  return undefined;
}

/** The error of a channel's name; undefined if it is valid. */
export function channelNameError(name: string): string | undefined {
  if (name === '') return 'channel ID illegal, cannot be empty';
  if (toUtf8(name).length > 249) return 'channel ID illegal, cannot be longer than 249';
  return /^[a-z][a-z0-9.-]*$/.test(name) ? undefined : `'${name}' contains illegal characters`;
}

/**
 * Builds the tree from the root. A group names its members, and the map has their content: members
 * that no group names are left out.
 */
export function buildConfig(map: ConfigMap): ConfigGroup {
  // Channels of Fabric 1.0 have elements without a policy, which no update could change.
  const modPolicy = map.has(keyOf('value', [rootGroup, 'Orderer'], 'Capabilities')) ? 'Admins' : '';
  function find<Of extends Kind>(kind: Of, path: readonly string[], name: string): Items[Of] {
    const key = keyOf(kind, path, name);
    const item = map.get(key)?.item as Items[Of] | undefined;
    if (item === undefined) throw new ConfigError(`missing ${kind} at path: ${key}`);
    return item.modPolicy === '' ? { ...item, modPolicy } : item;
  }
  function buildGroup(path: readonly string[], name: string): ConfigGroup {
    const group = find('group', path, name);
    const inner = [...path, name];
    return {
      ...group,
      groups: mapValues(group.groups, (_, key) => buildGroup(inner, key)),
      values: mapValues(group.values, (_, key) => find('value', inner, key)),
      policies: mapValues(group.policies, (_, key) => find('policy', inner, key)),
    };
  }
  return buildGroup([], rootGroup);
}
