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
  const message = new Message(bytes).allow('common.Config', 1, 2);
  const group = message.message(2);
  if (group === undefined) throw new ConfigError('config must contain a channel group');
  return { sequence: message.uint(1), channelGroup: parseGroup(group) };
}

/** Parses common.ConfigGroup. */
export function parseGroup(bytes: Uint8Array): ConfigGroup {
  return readGroup(bytes, 1, { elements: 0 });
}

function readGroup(bytes: Uint8Array, level: number, count: { elements: number }): ConfigGroup {
  if (level > levelsMax)
    throw new ConfigError(`a config has at most ${levelsMax} levels of groups`);
  const message = new Message(bytes).allow('common.ConfigGroup', 1, 2, 3, 4, 5);
  for (const number of [2, 3, 4]) count.elements += message.repeated(number).length;
  if (count.elements > elementsMax) {
    throw new ConfigError(`a config has at most ${elementsMax} elements`);
  }
  return {
    version: message.uint(1),
    groups: message.map(2, (group) => readGroup(group, level + 1, count)),
    values: message.map(3, readValue),
    policies: message.map(4, readPolicy),
    modPolicy: message.text(5),
  };
}

function readValue(bytes: Uint8Array): ConfigValue {
  const message = new Message(bytes).allow('common.ConfigValue', 1, 2, 3);
  return { version: message.uint(1), value: message.bytes(2), modPolicy: message.text(3) };
}

function readPolicy(bytes: Uint8Array): ConfigPolicy {
  const message = new Message(bytes).allow('common.ConfigPolicy', 1, 2, 3);
  const policy = message.message(2);
  return {
    version: message.uint(1),
    policy: policy && parsePolicy(policy),
    modPolicy: message.text(3),
  };
}

/** Parses common.Policy. */
export function parsePolicy(bytes: Uint8Array): Policy {
  const message = new Message(bytes).allow('common.Policy', 1, 2);
  return { type: message.uint32(1), value: message.bytes(2) };
}

/** Encodes common.Config: fields in ascending order, maps in the order of their keys. */
export function encodeConfig({ sequence, channelGroup }: Config): Uint8Array {
  return concat([uintField(1, sequence), messageField(2, encodeGroup(channelGroup))]);
}

export function encodeGroup(group: ConfigGroup): Uint8Array {
  return concat([
    uintField(1, group.version),
    encodeMap(2, group.groups, encodeGroup),
    encodeMap(3, group.values, encodeValue),
    encodeMap(4, group.policies, encodeConfigPolicy),
    textField(5, group.modPolicy),
  ]);
}

function encodeValue({ version, value, modPolicy }: ConfigValue): Uint8Array {
  return concat([uintField(1, version), bytesField(2, value), textField(3, modPolicy)]);
}

function encodeConfigPolicy({ version, policy, modPolicy }: ConfigPolicy): Uint8Array {
  const encoded = policy ? messageField(2, encodePolicy(policy)) : empty;
  return concat([uintField(1, version), encoded, textField(3, modPolicy)]);
}

export function encodePolicy({ type, value }: Policy): Uint8Array {
  return concat([uintField(1, type), bytesField(2, value)]);
}

function encodeMap<Value>(
  number: number,
  map: ReadonlyMap<string, Value>,
  encode: (value: Value) => Uint8Array,
): Uint8Array {
  const entries = [...map].map(([key, value]) =>
    messageField(number, textField(1, key), messageField(2, encode(value))),
  );
  return concat(entries);
}

/** True if two configs have the same content, however they were encoded. */
export function equalConfigs(a: Config, b: Config): boolean {
  return equalBytes(encodeConfig(a), encodeConfig(b));
}

export const emptyGroup: ConfigGroup = {
  version: 0,
  groups: new Map(),
  values: new Map(),
  policies: new Map(),
  modPolicy: '',
};
