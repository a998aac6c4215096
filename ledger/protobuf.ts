/**
 * Protobuf wire primitives. Encoding is canonical: fields in ascending order, minimal varints,
 * default values omitted. `FieldReader` reads the fields of a message without copying. It never
 * throws: malformed input ends the message, and `isFinished` is then false.
 */
import { attempt } from '../base/attempt.ts';

export const wireTypes = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder();
const strictUtf8Decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Reads the varint at `cursor.at` and advances the cursor past it. Returns −1 if there is none, if
 * it is not minimal, or if it does not fit 64 bits. A value above 2^53 is rounded, but stays above
 * 2^53.
 */
export function readVarint(bytes: Uint8Array, cursor: { at: number }): number {
  let value = 0;
  let scale = 1;
  for (let index = 0; index < 10; index++) {
    const byte = bytes[cursor.at++];
    if (byte === undefined) return -1;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      const isMinimal = index === 0 || byte !== 0;
      const fits = index < 9 || byte === 1;
      return isMinimal && fits ? value : -1;
    }
    scale *= 128;
  }
  return -1;
}

/**
 * Iterates over the fields of one message. The current field has always been read: `number` is 0 if
 * there is none left, and `isFinished` then distinguishes the end from malformed bytes.
 *
 * To tolerate unknown fields, loop with `next()` and check `number`. To read strictly, call `uint`,
 * `bytes`, `message` and `items` in ascending order of field numbers, then check `isFinished`: it
 * is false if any field was unknown, repeated or out of order.
 */
export class FieldReader {
  /** Offset of the next field. */
  at = 0;
  number = 0;
  wireType = 0;
  /** The value of a varint field, else the length of the field's bytes. */
  value = 0;
  #malformed = false;
  #fieldsLeft: number;
  readonly #input: Uint8Array;

  /** A message with more than `fieldsMax` fields is malformed. No message has more than bytes. */
  constructor(input: Uint8Array, fieldsMax = input.length) {
    this.#input = input;
    this.#fieldsLeft = fieldsMax;
    this.next();
  }

  /** True if the whole message was read and was well-formed. */
  get isFinished(): boolean {
    return this.number === 0 && !this.#malformed;
  }

  /** A view of the field's bytes. Not for varint fields. */
  get view(): Uint8Array {
    return this.#input.subarray(this.at - this.value, this.at);
  }

  next(): void {
    this.number = 0;
    if (this.#malformed || this.at === this.#input.length) return;
    const tag = readVarint(this.#input, this);
    this.wireType = tag & 7;
    const isValid = tag >= 8 && tag < 2 ** 32 && this.#fieldsLeft-- > 0;
    if (isValid && this.#readValue()) this.number = tag >>> 3;
    else this.#malformed = true;
  }

  #readValue(): boolean {
    switch (this.wireType) {
      case wireTypes.varint:
        this.value = readVarint(this.#input, this);
        return this.value >= 0;
      case wireTypes.fixed64:
        this.value = 8;
        break;
      case wireTypes.fixed32:
        this.value = 4;
        break;
      case wireTypes.bytes:
        this.value = readVarint(this.#input, this);
        break;
      default:
        return false;
    }
    if (this.value < 0 || this.value > this.#input.length - this.at) return false;
    this.at += this.value;
    return true;
  }

  /** Marks the message as malformed and ends it. */
  markMalformed(): void {
    this.number = 0;
    this.#malformed = true;
  }

  /**
   * Reads an unsigned integer and advances; 0 if the field is absent. An explicit 0, or a value
   * above 2^53, is malformed.
   */
  uint(number: number): number {
    if (this.number !== number) return 0;
    const value = this.value;
    if (this.wireType !== wireTypes.varint || value === 0 || !Number.isSafeInteger(value)) {
      this.markMalformed();
      return 0;
    }
    this.next();
    return value;
  }

  /**
   * Reads a bytes field and advances; empty if the field is absent. An explicit empty value is
   * malformed.
   */
  bytes(number: number): Uint8Array {
    const view = this.message(number);
    if (view?.length === 0) this.markMalformed();
    return view ?? empty;
  }

  /**
   * Reads an embedded message and advances; undefined if the field is absent. It may be present and
   * empty.
   */
  message(number: number): Uint8Array | undefined {
    if (this.number !== number) return undefined;
    if (this.wireType !== wireTypes.bytes) {
      this.markMalformed();
      return undefined;
    }
    const view = this.view;
    this.next();
    return view;
  }

  /** Reads all items of a repeated bytes field and advances. More than `itemsMax` are malformed. */
  items(number: number, itemsMax: number): Uint8Array[] {
    const views: Uint8Array[] = [];
    for (let view = this.message(number); view !== undefined; view = this.message(number)) {
      if (views.length === itemsMax) {
        this.markMalformed();
        break;
      }
      views.push(view);
    }
    return views;
  }
}

/**
 * `getRepeatedBytes`, `getBytes` and `getUint` read messages of other software: the last one of a
 * repeated field counts, unknown fields are skipped, and a malformed message has no fields.
 */
export function getRepeatedBytes(message: Uint8Array, number: number): Uint8Array[] {
  const found: Uint8Array[] = [];
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.number === number && reader.wireType === wireTypes.bytes) found.push(reader.view);
  }
  return reader.isFinished ? found : [];
}

export function getBytes(message: Uint8Array, number: number): Uint8Array {
  // No view is made of the earlier ones: a message of two bytes for each can have millions.
  let end = -1;
  let length = 0;
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.number !== number || reader.wireType !== wireTypes.bytes) continue;
    end = reader.at;
    length = reader.value;
  }
  return reader.isFinished && end >= 0 ? message.subarray(end - length, end) : empty;
}

/**
 * An embedded message; undefined if it is absent. If the field is repeated, its parts are one message,
 * as for every protobuf decoder.
 */
export function getMessage(message: Uint8Array, number: number): Uint8Array | undefined {
  const parts = getRepeatedBytes(message, number);
  return parts.length > 1 ? concat(parts) : parts[0];
}

export function getUint(message: Uint8Array, number: number): number {
  let found = 0;
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.number === number && reader.wireType === wireTypes.varint) found = reader.value;
  }
  return reader.isFinished ? found : 0;
}

export const empty = new Uint8Array(0);

function varintLength(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length++;
  return length;
}

/** Writes a safe integer as a minimal varint; returns the offset after it. */
export function writeVarint(into: Uint8Array, at: number, value: number): number {
  let place = at;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) into[place++] = 128 + (rest % 128);
  into[place++] = rest;
  return place;
}

function assertUint(value: number): void {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new RangeError(`${value} is not an unsigned 53-bit integer`);
}

export function varint(value: number): Uint8Array {
  assertUint(value);
  const bytes = new Uint8Array(varintLength(value));
  writeVarint(bytes, 0, value);
  return bytes;
}

export function concat(
  parts: readonly Uint8Array[],
  allocate = (length: number): Uint8Array => new Uint8Array(length),
): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const bytes = allocate(length);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** The number of bytes that `FieldWriter.uint` writes. Throws unless the value can be encoded. */
export function uintFieldLength(number: number, value: number): number {
  assertUint(value);
  return value === 0 ? 0 : varintLength(number * 8) + varintLength(value);
}

/** The number of bytes that `FieldWriter.bytes` writes. */
export function bytesFieldLength(number: number, value: Uint8Array): number {
  return value.length === 0 ? 0 : messageFieldLength(number, value.length);
}

/** The number of bytes of an embedded message with `length` bytes of content. */
export function messageFieldLength(number: number, length: number): number {
  return varintLength(number * 8) + varintLength(length) + length;
}

/** Writes fields one after the other into an array of their total length. */
export class FieldWriter {
  readonly #output: Uint8Array;
  #at = 0;

  constructor(output: Uint8Array) {
    this.#output = output;
  }

  /** Writes an integer field, unless the value is 0. */
  uint(number: number, value: number): this {
    return value === 0 ? this : this.#tagAndVarint(number * 8 + wireTypes.varint, value);
  }

  /** Writes a bytes field, unless the value is empty. */
  bytes(number: number, value: Uint8Array): this {
    return value.length === 0 ? this : this.begin(number, value.length).content(value);
  }

  /** Begins an embedded message or an item of a repeated field. The next `length` bytes are its content. */
  begin(number: number, length: number): this {
    return this.#tagAndVarint(number * 8 + wireTypes.bytes, length);
  }

  /** Writes content that is encoded already. */
  content(bytes: Uint8Array): this {
    this.#output.set(bytes, this.#at);
    this.#at += bytes.length;
    return this;
  }

  #tagAndVarint(tag: number, value: number): this {
    this.#at = writeVarint(this.#output, writeVarint(this.#output, this.#at, tag), value);
    return this;
  }

  /** Returns the array, which must be full. */
  finish(): Uint8Array {
    if (this.#at === this.#output.length) return this.#output;
    throw new RangeError(`the fields have ${this.#at} bytes, not ${this.#output.length}`);
  }
}

/** Encodes an integer field; empty if the value is 0. */
export function uintField(number: number, value: number): Uint8Array {
  if (value === 0) return empty;
  const bytes = new Uint8Array(uintFieldLength(number, value));
  return new FieldWriter(bytes).uint(number, value).finish();
}

/** The message with an integer field replaced, or removed by 0. Its other fields keep their bytes. */
export function withUintField(message: Uint8Array, number: number, value: number): Uint8Array {
  const others: Uint8Array[] = [];
  const reader = new FieldReader(message);
  for (let start = 0; reader.number !== 0; reader.next()) {
    if (reader.number !== number) others.push(message.subarray(start, reader.at));
    start = reader.at;
  }
  return concat([...others, uintField(number, value)]);
}

/** Encodes a bytes field; empty if the value is empty. */
export function bytesField(number: number, value: Uint8Array): Uint8Array {
  return value.length === 0 ? empty : messageField(number, value);
}

export function textField(number: number, value: string): Uint8Array {
  return bytesField(number, toUtf8(value));
}

/** Encodes an embedded message or an item of a repeated field, even if it is empty. */
export function messageField(number: number, ...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const writer = new FieldWriter(new Uint8Array(messageFieldLength(number, length)));
  writer.begin(number, length);
  for (const part of parts) writer.content(part);
  return writer.finish();
}

/**
 * As `messageField`, but not copied: tag and length, then the parts. Saves an allocation for each
 * level of a nested message.
 */
export function fieldParts(number: number, parts: readonly Uint8Array[]): Uint8Array[] {
  let length = 0;
  for (const part of parts) length += part.length;
  const head = new Uint8Array(messageFieldLength(number, length) - length);
  return [new FieldWriter(head).begin(number, length).finish(), ...parts];
}

export function toUtf8(text: string): Uint8Array {
  return utf8Encoder.encode(text);
}

/**
 * Decodes UTF-8, for display and for comparison with known strings. Invalid sequences become
 * U+FFFD.
 */
export function fromUtf8(bytes: Uint8Array): string {
  return utf8Decoder.decode(bytes);
}

/** Undefined if the bytes are not valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  return attempt(() => strictUtf8Decoder.decode(bytes));
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && hasBytesAt(a, 0, b);
}

/** True if `bytes` has `part` at this offset. */
export function hasBytesAt(bytes: Uint8Array, offset: number, part: Uint8Array): boolean {
  for (let index = 0; index < part.length; index++)
    if (bytes[offset + index] !== part[index]) return false;
  return true;
}
