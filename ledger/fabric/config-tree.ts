/**
 * The tree of a channel config (common.Config): groups that contain values, policies and groups.
 * Maps are in the order of their keys, so one config has one encoding.
 */

import {
  bytesField,
  concat,
  empty,
  equalBytes,
  messageField,
  textField,
  uintField,
} from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { ConfigError, Message } from './message.ts';

export type Policy = { readonly type: number; readonly value: Uint8Array };

export type ConfigValue = {
  readonly version: number;
  readonly value: Uint8Array;
  readonly modPolicy: string;
};

export type ConfigPolicy = {
  readonly version: number;
  readonly policy: Policy | undefined;
  readonly modPolicy: string;
};

export type ConfigGroup = {
  readonly version: number;
  readonly groups: ReadonlyMap<string, ConfigGroup>;
  readonly values: ReadonlyMap<string, ConfigValue>;
  readonly policies: ReadonlyMap<string, ConfigPolicy>;
  readonly modPolicy: string;
};

export type Config = { readonly sequence: number; readonly channelGroup: ConfigGroup };

/** Types of common.Policy that have an evaluator. */
export const policyTypes = { signature: 1, implicitMeta: 3 } as const;

/** Bounds the memory and time that one config takes: enough for ten thousand organisations. */
const elementsMax = 100_000;
/** A valid config has four levels. */
const levelsMax = 32;

/** Parses common.Config. Byte arrays are views of it. */
export function parseConfig(bytes: Uint8Array): Config {
  const message = new Message(bytes).allow('common.Config', proto.Config);
  const group = message.message(proto.Config.channelGroup);
  if (group === undefined) throw new ConfigError('config must contain a channel group');
  return { sequence: message.uint(proto.Config.sequence), channelGroup: parseGroup(group) };
}

/** Parses common.ConfigGroup. */
export function parseGroup(bytes: Uint8Array): ConfigGroup {
  return readGroup(bytes, 1, { elements: 0 });
}

function readGroup(bytes: Uint8Array, level: number, count: { elements: number }): ConfigGroup {
  if (level > levelsMax)
    throw new ConfigError(`a config has at most ${levelsMax} levels of groups`);
  const message = new Message(bytes).allow('common.ConfigGroup', proto.ConfigGroup);
  for (const number of [2, 3, 4]) count.elements += message.repeated(number).length;
  if (count.elements > elementsMax) {
    throw new ConfigError(`a config has at most ${elementsMax} elements`);
  }
  return {
    version: message.uint(proto.ConfigPolicy.version),
    groups: message.map(proto.ConfigGroup.groups, (group) => readGroup(group, level + 1, count)),
    values: message.map(proto.ConfigGroup.values, readValue),
    policies: message.map(proto.ConfigGroup.policies, readPolicy),
    modPolicy: message.text(proto.ConfigGroup.modPolicy),
  };
}

function readValue(bytes: Uint8Array): ConfigValue {
  const message = new Message(bytes).allow('common.ConfigValue', proto.ConfigValue);
  return {
    version: message.uint(proto.ConfigValue.version),
    value: message.bytes(proto.ConfigValue.value),
    modPolicy: message.text(proto.ConfigValue.modPolicy),
  };
}

function readPolicy(bytes: Uint8Array): ConfigPolicy {
  const message = new Message(bytes).allow('common.ConfigPolicy', proto.ConfigPolicy);
  const policy = message.message(proto.ConfigPolicy.policy);
  return {
    version: message.uint(proto.ConfigPolicy.version),
    policy: policy && parsePolicy(policy),
    modPolicy: message.text(proto.ConfigPolicy.modPolicy),
  };
}

/** Parses common.Policy. */
function parsePolicy(bytes: Uint8Array): Policy {
  const message = new Message(bytes).allow('common.Policy', proto.Policy);
  return { type: message.uint32(proto.Policy.type), value: message.bytes(proto.Policy.value) };
}

/** Encodes common.Config: fields in ascending order, maps in the order of their keys. */
export function encodeConfig({ sequence, channelGroup }: Config): Uint8Array {
  return concat([
    uintField(proto.Config.sequence, sequence),
    messageField(proto.Config.channelGroup, encodeGroup(channelGroup)),
  ]);
}

/** Encodes a common.ConfigUpdate that writes these members of the group Orderer. */
export function encodeOrdererUpdate(
  { channel, channelGroup }: Config & { readonly channel: string },
  members: Partial<ConfigGroup>,
): Uint8Array {
  const orderer = channelGroup.groups.get('Orderer');
  const encodeSet = (content: Partial<ConfigGroup>) =>
    encodeGroup(stub(channelGroup, { groups: new Map([['Orderer', stub(orderer, content)]]) }));
  const read = [...(members.groups ?? [])].map(([name, group]) => [name, stub(group)] as const);
  return concat([
    textField(proto.ConfigUpdate.channelId, channel),
    messageField(proto.ConfigUpdate.readSet, encodeSet({ groups: new Map(read) })),
    messageField(proto.ConfigUpdate.writeSet, encodeSet(members)),
  ]);
}

/** `group` at its version with these members only. An update leaves the others as they are. */
export function stub(group: ConfigGroup | undefined, members?: Partial<ConfigGroup>): ConfigGroup {
  return { ...emptyGroup, ...members, version: group?.version ?? 0 };
}

export function encodeGroup(group: ConfigGroup): Uint8Array {
  return concat([
    uintField(proto.ConfigGroup.version, group.version),
    encodeMap(proto.ConfigGroup.groups, group.groups, encodeGroup),
    encodeMap(proto.ConfigGroup.values, group.values, encodeValue),
    encodeMap(proto.ConfigGroup.policies, group.policies, encodeConfigPolicy),
    textField(proto.ConfigGroup.modPolicy, group.modPolicy),
  ]);
}

function encodeValue({ version, value, modPolicy }: ConfigValue): Uint8Array {
  return concat([
    uintField(proto.ConfigValue.version, version),
    bytesField(proto.ConfigValue.value, value),
    textField(proto.ConfigValue.modPolicy, modPolicy),
  ]);
}

function encodeConfigPolicy({ version, policy, modPolicy }: ConfigPolicy): Uint8Array {
  const encoded = policy ? messageField(proto.ConfigPolicy.policy, encodePolicy(policy)) : empty;
  return concat([
    uintField(proto.ConfigPolicy.version, version),
    encoded,
    textField(proto.ConfigPolicy.modPolicy, modPolicy),
  ]);
}

export function encodePolicy({ type, value }: Policy): Uint8Array {
  return concat([uintField(proto.Policy.type, type), bytesField(proto.Policy.value, value)]);
}

function encodeMap<Value>(
  number: number,
  map: ReadonlyMap<string, Value>,
  encode: (value: Value) => Uint8Array,
): Uint8Array {
  const entries = [...map].map(([key, value]) =>
    messageField(
      number,
      textField(proto.MapEntry.key, key),
      messageField(proto.MapEntry.value, encode(value)),
    ),
  );
  return concat(entries);
}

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
