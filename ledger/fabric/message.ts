/**
 * Reads protobuf messages as Fabric's decoder does: of a repeated field that should be single, the
 * last one counts, and embedded messages are merged. Peers must be able to read whatever an orderer
 * accepts. So messages are read completely, and what encoders never produce is refused: padded
 * varints, fields of another type, numbers beyond their type.
 */

import { concat, decodeUtf8, empty, FieldReader, wireTypes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import {
  type Field,
  type Fields,
  fieldsOf,
  type MessageName,
  readFields,
  type ValueOf,
} from '../protobuf-messages.ts';

/** An invalid config or config update. The message is Fabric's own, as clients see it. */
export class ConfigError extends Error {}

/** A message could not be decoded. `inContext` turns it into a plain ConfigError. */
class MalformedError extends ConfigError {}

/** Runs `action`. The message of a ConfigError gets `context` in front, if `applies`. */
export function inContext<Result>(
  context: string,
  action: () => Result,
  applies = (_error: ConfigError) => true,
): Result {
  try {
    return action();
  } catch (error) {
    if (!(error instanceof ConfigError) || !applies(error)) throw error;
    throw new ConfigError(`${context}: ${error.message}`);
  }
}

/** True if a message could not be decoded. */
export const isMalformed = (error: ConfigError): boolean => error instanceof MalformedError;

/** Fabric's text for any malformed message. */
export const malformedText = 'proto: cannot parse invalid wire-format data';

const int32Max = 2 ** 31 - 1;
const uint32Max = 2 ** 32 - 1;

/** The messages of the config tree, which is encoded again. They must have no unknown fields. */
const closedMessages: readonly MessageName[] = [
  'Config',
  'ConfigGroup',
  'ConfigValue',
  'ConfigPolicy',
  'Policy',
];

/** Reads all fields of a message by its layout. */
export function parseMessage<Name extends MessageName>(
  name: Name,
  bytes: Uint8Array,
): Fields<Name> {
  const message = openMessage(name, bytes);
  return readFields(name, (field) => message.read(field));
}

export function openMessage(name: MessageName, bytes: Uint8Array): Message {
  const message = new Message(bytes);
  if (!closedMessages.includes(name)) return message;
  const numbers = fieldsOf(name).map(([, { number }]) => number);
  return message.allow(`common.${name}`, numbers);
}

/** The fields of one message, in any order. Byte arrays are views of the message. */
export class Message {
  readonly #fields = new Map<number, (number | Uint8Array)[]>();

  constructor(bytes: Uint8Array) {
    const reader = new FieldReader(bytes);
    for (; reader.number !== 0; reader.next()) {
      const value = readValue(reader);
      const values = this.#fields.get(reader.number);
      if (values === undefined) this.#fields.set(reader.number, [value]);
      else values.push(value);
    }
    if (!reader.isFinished) throw new MalformedError(malformedText);
  }

  has(number: number): boolean {
    return this.#fields.has(number);
  }

  /** Throws if the message has other fields than these, which would get lost in a new encoding. */
  allow(name: string, numbers: readonly number[]): this {
    for (const number of this.#fields.keys()) {
      if (!numbers.includes(number)) throw new ConfigError(`unknown field ${number} in ${name}`);
    }
    return this;
  }

  /** A field of a layout, with the messages in it. */
  read<Of extends Field>(field: Of): ValueOf<Of>;
  read({ kind, number, content }: Field): unknown {
    if (kind === 'unread') return undefined;
    const parse = (bytes: Uint8Array) => (content ? parseMessage(content, bytes) : bytes);
    if (kind === 'map') return this.map(number, parse);
    if (kind === 'repeated') return this.repeated(number).map(parse);
    const value = this[kind](number);
    return value instanceof Uint8Array ? parse(value) : value;
  }

  /** An unsigned number; 0 if absent. A uint64 is limited to 2^53−1. */
  uint(number: number, max = Number.MAX_SAFE_INTEGER): number {
    const values = this.#fields.get(number) ?? [0];
    for (const value of values) {
      if (typeof value !== 'number' || !(value <= max)) throw new MalformedError(malformedText);
    }
    return values.at(-1) as number;
  }

  uint32(number: number): number {
    return this.uint(number, uint32Max);
  }

  /** An int32 or enum. All negative numbers are read as −1. */
  int32(number: number): number {
    const value = this.#fields.get(number)?.at(-1);
    if (typeof value === 'number' && value >= 2 ** 63) return -1;
    return this.uint(number, int32Max);
  }

  /** An embedded message; undefined if absent. */
  message(number: number): Uint8Array | undefined {
    const parts = this.repeated(number);
    return parts.length > 1 ? concat(parts) : parts[0];
  }

  bytes(number: number): Uint8Array {
    return this.repeated(number).at(-1) ?? empty;
  }

  text(number: number): string {
    return this.texts(number).at(-1) ?? '';
  }

  texts(number: number): readonly string[] {
    return this.repeated(number).map(decodeText);
  }

  repeated(number: number): readonly Uint8Array[] {
    return (this.#fields.get(number) ?? []).map((value) => {
      if (typeof value === 'number') throw new MalformedError(malformedText);
      return value;
    });
  }

  /** A map with strings as keys, in the order of the keys. */
  map<Value>(number: number, readValue: (bytes: Uint8Array) => Value): ReadonlyMap<string, Value> {
    const entries = this.repeated(number).map((bytes) => {
      const entry = new Message(bytes).allow('a map entry', Object.values(proto.MapEntry));
      return [
        entry.text(proto.MapEntry.key),
        readValue(entry.message(proto.MapEntry.value) ?? empty),
      ] as const;
    });
    return new Map(entries.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)));
  }
}

function decodeText(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes);
  if (text === undefined) throw new MalformedError('proto: string field contains invalid UTF-8');
  return text;
}

/** Fabric's messages have no fixed-width fields; one of these is no valid value of any field. */
function readValue(reader: FieldReader): number | Uint8Array {
  if (reader.wireType === wireTypes.varint) return reader.value;
  return reader.wireType === wireTypes.bytes ? reader.view : Number.NaN;
}
