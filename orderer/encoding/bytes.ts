/**
 * Writer and reader for the little-endian layouts of messages and journal records (protocol.md
 * §16). The reader does not throw: it returns zeros after an error, and `isComplete` is false. A
 * u64 must be a safe integer.
 */

/** The global is a getter, which each use would call. */
const { Buffer } = globalThis;

/** A view of the same memory as a Buffer: its hex conversion is native. */
function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** V8 keeps arrays of this size in its heap, and moves one out when its `buffer` is used. */
const shortBytes = Buffer.alloc(64);

/** Lowercase hex. */
export function toHex(bytes: Uint8Array): string {
  if (bytes.length > shortBytes.length) return asBuffer(bytes).toString('hex');
  shortBytes.set(bytes);
  return shortBytes.toString('hex', 0, bytes.length);
}

/** Decodes valid hex. Use `parseDigest` for text from clients or peers. */
export function fromHex(hex: string): Uint8Array {
  return new Uint8Array(Buffer.from(hex, 'hex'));
}

/** Decodes 64 lowercase hex digits; undefined for any other text. */
export function parseDigest(text: string): Uint8Array | undefined {
  return /^[0-9a-f]{64}$/.test(text) ? fromHex(text) : undefined;
}

export class ByteWriter {
  #bytes: Buffer;
  #offset = 0;

  constructor(capacity = 256) {
    // From Node's pool, in a third of the time of a new allocation. Not cleared: `finish` returns
    // only bytes that were written.
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  #reserve(count: number): void {
    if (this.#offset + count <= this.#bytes.length) return;
    const larger = Buffer.alloc(Math.max(2 * this.#bytes.length, this.#offset + count));
    larger.set(this.#bytes.subarray(0, this.#offset));
    this.#bytes = larger;
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#offset] = value;
    this.#offset += 1;
    return this;
  }

  u16(value: number): this {
    this.#reserve(2);
    this.#bytes.writeUInt16LE(value, this.#offset);
    this.#offset += 2;
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    this.#bytes.writeUInt32LE(value, this.#offset);
    this.#offset += 4;
    return this;
  }

  u64(value: number): this {
    this.#reserve(8);
    this.#bytes.writeUInt32LE(value % 2 ** 32, this.#offset);
    this.#bytes.writeUInt32LE(Math.floor(value / 2 ** 32), this.#offset + 4);
    this.#offset += 8;
    return this;
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#offset);
    this.#offset += bytes.length;
    return this;
  }

  /** Writes the 32 bytes of a digest in hex. */
  digest(hex: string): this {
    this.#reserve(32);
    const written = this.#bytes.write(hex, this.#offset, 32, 'hex');
    if (written < 32) this.#bytes.fill(0, this.#offset + written, this.#offset + 32);
    this.#offset += 32;
    return this;
  }

  /** Writes the length as u32, then the bytes. */
  lengthPrefixed(bytes: Uint8Array): this {
    return this.u32(bytes.length).raw(bytes);
  }

  text(ascii: string): this {
    this.#reserve(ascii.length);
    for (let i = 0; i < ascii.length; i++) this.#bytes[this.#offset++] = ascii.charCodeAt(i);
    return this;
  }

  finish(): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset, this.#offset);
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

  /** Without a DataView, which takes longer to create than a vote takes to read. */
  #uint(count: number): number {
    const offset = this.#advance(count);
    if (offset < 0) return 0;
    let value = 0;
    for (let at = offset + count - 1; at >= offset; at--) value = 256 * value + this.#bytes[at]!;
    return value;
  }

  u8(): number {
    return this.#uint(1);
  }

  u16(): number {
    return this.#uint(2);
  }

  u32(): number {
    return this.#uint(4);
  }

  u64(): number {
    const value = this.#uint(8);
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    this.#isValid = false;
    return 0;
  }

  /** A view of the next bytes. Copy it to keep it. */
  raw(count: number): Uint8Array {
    const offset = this.#advance(count);
    return offset < 0 ? new Uint8Array(0) : this.#bytes.subarray(offset, offset + count);
  }

  digest(): string {
    return toHex(this.raw(32));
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
