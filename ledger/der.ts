/**
 * Reads DER (ITU-T X.690) strictly: lengths and integers have their shortest form. The rules are
 * those of Go's cryptobyte, with which Fabric reads certificates. A method that returns undefined
 * has met malformed input, and the reader must not be used any more.
 */
import { concat } from './protobuf.ts';

export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectIdentifier: 0x06,
  utf8String: 0x0c,
  numericString: 0x12,
  printableString: 0x13,
  t61String: 0x14,
  ia5String: 0x16,
  utcTime: 0x17,
  generalizedTime: 0x18,
  bmpString: 0x1e,
  sequence: 0x30,
  set: 0x31,
} as const;

/** The tag [number], of a primitive value or of one that contains others. */
export const contextTag = (number: number): number => 0x80 + number;
export const constructedTag = (number: number): number => 0xa0 + number;

export class DerReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isEmpty(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** The tag of the next element; undefined at the end. */
  get tag(): number | undefined {
    return this.#bytes[this.#at];
  }

  /** Reads the content of the next element. */
  read(tag = this.tag): Uint8Array | undefined {
    const contentAt = this.tag === tag ? this.#readHeader() : undefined;
    return contentAt === undefined ? undefined : this.#bytes.subarray(contentAt, this.#at);
  }

  /** Reads the next element with its tag and length. */
  readElement(tag = this.tag): Uint8Array | undefined {
    const start = this.#at;
    const isRead = this.tag === tag && this.#readHeader() !== undefined;
    return isRead ? this.#bytes.subarray(start, this.#at) : undefined;
  }

  /** Reads the next element, which contains others. */
  enter(tag: number = tags.sequence): DerReader | undefined {
    const content = this.read(tag);
    return content && new DerReader(content);
  }

  /** Reads all remaining elements. `readItem` reads one, or returns undefined if it is malformed. */
  readAll<Item>(readItem: (reader: DerReader) => Item | undefined): Item[] | undefined {
    const items: Item[] = [];
    while (!this.isEmpty) {
      const item = readItem(this);
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  }

  /** Skips an element that may be absent. False if it is malformed. */
  skipOptional(tag: number): boolean {
    return this.tag !== tag || this.read(tag) !== undefined;
  }

  readBoolean(): boolean | undefined {
    const content = this.read(tags.boolean);
    const [value] = content ?? [];
    return content?.length === 1 && (value === 0 || value === 0xff) ? value === 0xff : undefined;
  }

  /** The bytes of an integer of any size, in two's complement. */
  readInteger(tag: number = tags.integer): Uint8Array | undefined {
    const content = this.read(tag);
    if (content === undefined || content.length === 0) return undefined;
    const [first = 0, second = 0] = content;
    const isPadded =
      content.length > 1 && ((first === 0 && second < 0x80) || (first === 0xff && second >= 0x80));
    return isPadded ? undefined : content;
  }

  /** An integer from 0 to 2^47 − 1. */
  readUint(tag?: number): number | undefined {
    const content = this.readInteger(tag);
    if (content === undefined || content.length > 6 || (content[0] as number) >= 0x80)
      return undefined;
    return content.reduce((value, byte) => value * 256 + byte, 0);
  }

  /** An object identifier in dotted form. */
  readObjectIdentifier(): string | undefined {
    const content = this.read(tags.objectIdentifier);
    return content && toDotted(content);
  }

  /** The bytes of a bit string, and how many bits at its end are unused. */
  readBitString(): { readonly bytes: Uint8Array; readonly unusedBits: number } | undefined {
    const content = this.read(tags.bitString);
    const unusedBits = content?.[0];
    if (content === undefined || unusedBits === undefined || unusedBits > 7) return undefined;
    const last = content.length > 1 ? (content.at(-1) as number) : unusedBits === 0 ? 0 : 0xff;
    const isPadded = (last & ((1 << unusedBits) - 1)) === 0;
    return isPadded ? { bytes: content.subarray(1), unusedBits } : undefined;
  }

  /** The bytes of a bit string that has only whole bytes, as keys and signatures have. */
  readWholeBytes(): Uint8Array | undefined {
    const bits = this.readBitString();
    return bits?.unusedBits === 0 ? bits.bytes : undefined;
  }

  /** Moves to the end of the next element. Returns where its content begins. */
  #readHeader(): number | undefined {
    const element = elementAt(this.#bytes, this.#at);
    // Tags above 30 take several bytes and do not occur.
    if (element === undefined || ((this.tag as number) & 0x1f) === 0x1f) return undefined;
    const { lengthBytes, contentAt, end } = element;
    if (lengthBytes > 0 && end - contentAt < Math.max(0x80, 256 ** (lengthBytes - 1)))
      return undefined;
    this.#at = end;
    return contentAt;
  }
}

/** Locates the content of the element at `at`. Its length need not have the shortest form. */
export function elementAt(bytes: Uint8Array, at: number, lengthBytesMax = 4) {
  const first = bytes[at + 1];
  if (first === undefined || first === 0x80 || first > 0x80 + lengthBytesMax) return undefined;
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const contentAt = at + 2 + lengthBytes;
  let length = lengthBytes === 0 ? first : 0;
  for (let index = at + 2; index < contentAt; index++) length = length * 256 + (bytes[index] ?? 0);
  const end = contentAt + length;
  return end <= bytes.length ? { lengthBytes, contentAt, end } : undefined;
}

/** Undefined if a part is not in its shortest form, or above 2^31 − 1. */
function toDotted(content: Uint8Array): string | undefined {
  const parts: number[] = [];
  let value = 0;
  let isStart = true;
  for (const byte of content) {
    if (isStart && byte === 0x80) return undefined;
    value = value * 128 + (byte & 0x7f);
    if (value >= 2 ** 31) return undefined;
    isStart = byte < 0x80;
    if (!isStart) continue;
    if (parts.length > 0) parts.push(value);
    else parts.push(Math.min(Math.floor(value / 40), 2), value < 80 ? value % 40 : value - 80);
    value = 0;
  }
  return isStart && parts.length > 0 ? parts.join('.') : undefined;
}

/** Encodes a big-endian number of less than 127 bytes as an INTEGER, in its shortest form. */
export function encodeUnsigned(value: ArrayLike<number>): Uint8Array {
  const digits = Array.from(value);
  while (digits[0] === 0) digits.shift();
  // Zero has one digit, and a top bit would be a sign.
  if ((digits[0] ?? 0x80) >= 0x80) digits.unshift(0);
  return Uint8Array.of(tags.integer, digits.length, ...digits);
}

/** Encodes a DER element of less than 16 MiB. */
export function encodeElement(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = concat(parts);
  const { length } = content;
  const lengthBytes = [length >> 16, length >> 8, length].map((value) => value & 0xff);
  while (lengthBytes[0] === 0 && lengthBytes.length > 1) lengthBytes.shift();
  const header = length < 0x80 ? [length] : [0x80 + lengthBytes.length, ...lengthBytes];
  return concat([Uint8Array.of(tag, ...header), content]);
}

/** One character for each byte. `TextDecoder` would decode 0x80 to 0x9f as Windows-1252. */
export function decodeLatin1(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

export function isAscii(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte < 0x80);
}
