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
  addGroup(map, [], rootGroup, root);
  return map;
}

function addGroup(
  map: Map<string, ConfigElement>,
  path: readonly string[],
  name: string,
  group: ConfigGroup,
): void {
  add(map, { kind: 'group', path, name, item: group });
  const inner = [...path, name];
  for (const [key, item] of group.groups) addGroup(map, inner, key, item);
  for (const [key, item] of group.values) add(map, { kind: 'value', path: inner, name: key, item });
  for (const [key, item] of group.policies) {
    add(map, { kind: 'policy', path: inner, name: key, item });
  }
}

function add(map: Map<string, ConfigElement>, element: ConfigElement): void {
  const error = nameError(element.name);
  if (error !== undefined) {
    throw new ConfigError(`illegal characters in key: ${prefixes[element.kind]}: ${error}`);
  }
  map.set(keyOf(element.kind, element.path, element.name), element);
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
  return buildGroup(map, [], rootGroup, modPolicy);
}

function buildGroup(
  map: ConfigMap,
  path: readonly string[],
  name: string,
  defaultModPolicy: string,
): ConfigGroup {
  const group = find(map, 'group', path, name);
  const inner = [...path, name];
  const withModPolicy = <Item extends { readonly modPolicy: string }>(item: Item): Item =>
    item.modPolicy === '' ? { ...item, modPolicy: defaultModPolicy } : item;
  return withModPolicy({
    version: group.version,
    groups: mapValues(group.groups, (_, key) => buildGroup(map, inner, key, defaultModPolicy)),
    values: mapValues(group.values, (_, key) => withModPolicy(find(map, 'value', inner, key))),
    policies: mapValues(group.policies, (_, key) => withModPolicy(find(map, 'policy', inner, key))),
    modPolicy: group.modPolicy,
  });
}

function find<Of extends Kind>(
  map: ConfigMap,
  kind: Of,
  path: readonly string[],
  name: string,
): Items[Of] {
  const key = keyOf(kind, path, name);
  const element = map.get(key);
  if (element === undefined) throw new ConfigError(`missing ${kind} at path: ${key}`);
  return element.item as Items[Of];
}
