/**
 * Writer and reader for the little-endian layouts of messages and journal records (protocol.md
 * §16). The reader does not throw: it returns zeros after an error, and `isComplete` is false. A
 * u64 must be a safe integer. Layouts with fixed offsets use the functions beneath both directly.
 */

import { allocateBytes } from '../../ledger/allocate-bytes.ts';
import { digestBytes, readDigest, writeHex } from './hex.ts';

/** A view of the same memory as a Buffer: its hex conversion is native. */
function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** V8 keeps arrays of this size in its heap, and moves one out when its `buffer` is used. */
const shortBytes = Buffer.alloc(64);

/** Lowercase hex. For a digest that messages carry, `readDigest` is faster. */
export function toHex(bytes: Uint8Array): string {
  if (bytes.length > shortBytes.length) return asBuffer(bytes).toString('hex');
  shortBytes.set(bytes);
  return shortBytes.toString('hex', 0, bytes.length);
}

/** Decodes valid hex. Use `parseDigest` for text from clients or peers. */
export function fromHex(hex: string): Uint8Array {
  const bytes = new Uint8Array(hex.length >> 1);
  const count = writeHex(bytes, 0, bytes.length, hex);
  return count === bytes.length ? bytes : bytes.slice(0, count);
}

/** Decodes 64 lowercase hex digits; undefined for any other text. */
export function parseDigest(text: string): Uint8Array | undefined {
  return /^[0-9a-f]{64}$/.test(text) ? fromHex(text) : undefined;
}

/** The caller has checked that the bytes exist, as for the three functions below. */
export function readU32(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  );
}

/** Returns -1 if the value is not a safe integer. */
export function readU64(bytes: Uint8Array, at: number): number {
  const low = readU32(bytes, at);
  const high = readU32(bytes, at + 4);
  if (high === 0) return low;
  return high < 2 ** 21 ? high * 2 ** 32 + low : -1;
}

export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  if (value < 0 || value > 0xffff_ffff) throw new RangeError(`${value} does not fit into 32 bits`);
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, value >>> 0);
  writeU32(bytes, at + 4, Math.floor(value / 2 ** 32));
}

export class ByteWriter {
  #bytes: Uint8Array;
  #offset = 0;

  /** With the exact capacity, `finish` needs no further view. */
  constructor(capacity = 256) {
    this.#bytes = allocateBytes(capacity);
  }

  /** Returns the offset of the next `count` bytes. It may replace `#bytes`. */
  #advance(count: number): number {
    const offset = this.#offset;
    this.#offset = offset + count;
    if (this.#offset > this.#bytes.length) {
      const larger = allocateBytes(Math.max(2 * this.#bytes.length, this.#offset));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    return offset;
  }

  u8(value: number): this {
    const at = this.#advance(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    if (value < 0 || value > 0xffff) throw new RangeError(`${value} does not fit into 16 bits`);
    return this.u8(value).u8(value >>> 8);
  }

  u32(value: number): this {
    const at = this.#advance(4);
    writeU32(this.#bytes, at, value);
    return this;
  }

  u64(value: number): this {
    const at = this.#advance(8);
    writeU64(this.#bytes, at, value);
    return this;
  }

  raw(bytes: Uint8Array): this {
    const at = this.#advance(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** Writes the 32 bytes of a digest in hex. */
  digest(hex: string): this {
    const at = this.#advance(digestBytes);
    writeHex(this.#bytes, at, digestBytes, hex);
    return this;
  }

  /** Writes the length as u32, then the bytes. */
  lengthPrefixed(bytes: Uint8Array): this {
    return this.u32(bytes.length).raw(bytes);
  }

  text(ascii: string): this {
    const at = this.#advance(ascii.length);
    for (let i = 0; i < ascii.length; i++) this.#bytes[at + i] = ascii.charCodeAt(i);
    return this;
  }

  finish(): Uint8Array {
    return this.#offset === this.#bytes.length
      ? this.#bytes
      : this.#bytes.subarray(0, this.#offset);
  }
}

export class ByteReader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  #isValid = true;

  constructor(bytes: Uint8Array) {
    // Not a Buffer: callers copy views by `slice`, which does not copy a Buffer.
    this.#bytes =
      bytes instanceof Buffer
        ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
        : bytes;
  }

  #advance(count: number): number {
    const offset = this.#offset;
    if (count > this.#bytes.length - offset) {
      this.#isValid = false;
      return -1;
    }
    this.#offset = offset + count;
    return offset;
  }

  u8(): number {
    const at = this.#advance(1);
    return at < 0 ? 0 : this.#bytes[at]!;
  }

  u16(): number {
    const at = this.#advance(2);
    return at < 0 ? 0 : this.#bytes[at]! | (this.#bytes[at + 1]! << 8);
  }

  u32(): number {
    const at = this.#advance(4);
    return at < 0 ? 0 : readU32(this.#bytes, at);
  }

  u64(): number {
    const at = this.#advance(8);
    const value = at < 0 ? 0 : readU64(this.#bytes, at);
    if (value >= 0) return value;
    this.#isValid = false;
    return 0;
  }

  /** A view of the bytes that were read last. */
  lastRead(count: number): Uint8Array {
    return this.#bytes.subarray(this.#offset - count, this.#offset);
  }

  /** A view of the next bytes. Copy it to keep it. */
  raw(count: number): Uint8Array {
    const offset = this.#advance(count);
    return offset < 0 ? new Uint8Array(0) : this.#bytes.subarray(offset, offset + count);
  }

  digest(): string {
    const at = this.#advance(digestBytes);
    return at < 0 ? '' : readDigest(this.#bytes, at);
  }

  /** A u32 length of at most `max`, then a view of that many bytes. */
  lengthPrefixed(max: number): Uint8Array {
    const length = this.u32();
    if (length > max) {
      this.#isValid = false;
      return new Uint8Array(0);
    }
    return this.raw(length);
  }

  /** A count of items of at least `itemBytes` each. Invalid if the remaining bytes are too few. */
  count(itemBytes: number, max: number): number {
    const count = this.u32();
    if (count > max || count * itemBytes > this.#bytes.length - this.#offset) {
      this.#isValid = false;
      return 0;
    }
    return count;
  }

  /** Marks the input as invalid, for checks of the caller. */
  invalidate(): void {
    this.#isValid = false;
  }

  get isValid(): boolean {
    return this.#isValid;
  }

  /** True if all values were valid and no bytes are left. */
  isComplete(): boolean {
    return this.#isValid && this.#offset === this.#bytes.length;
  }
}
