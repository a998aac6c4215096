/**
 * Jute, the encoding of ZooKeeper: big-endian integers; buffers, texts and lists after their length,
 * which is −1 for null. The reader does not throw: after an error it returns zeros, and `isValid` is
 * false.
 *
 * A *blob* is a string with one character for each byte. It takes a third of the memory of a small
 * array, and cannot be changed.
 */
import { readInt32, writeInt32 } from '../../base/big-endian.ts';

export function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

export const toBlob = (bytes: Uint8Array): string => toBuffer(bytes).toString('latin1');
export const fromBlob = (blob: string): Buffer => Buffer.from(blob, 'latin1');

export class JuteReader {
  isValid = true;
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = toBuffer(bytes);
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  /** The offset of the next `count` bytes; −1 if there are fewer. */
  #advance(count: number): number {
    if (!this.isValid || count < 0 || count > this.remaining) {
      this.isValid = false;
      return -1;
    }
    this.#at += count;
    return this.#at - count;
  }

  byte(): number {
    return this.#bytes[this.#advance(1)] ?? 0;
  }

  bool(): boolean {
    return this.byte() !== 0;
  }

  int(): number {
    const at = this.#advance(4);
    return at < 0 ? 0 : readInt32(this.#bytes, at);
  }

  /** Rounded above 2⁵³. */
  long(): number {
    return this.int() * 2 ** 32 + (this.int() >>> 0);
  }

  /** A view of the bytes. Null is empty. */
  buffer(): Buffer {
    const length = this.int();
    const at = this.#advance(length === -1 ? 0 : length);
    return at < 0 ? Buffer.alloc(0) : this.#bytes.subarray(at, this.#at);
  }

  blob(): string | null {
    return this.#string('latin1');
  }

  /** Null is empty. Invalid UTF-8 becomes U+FFFD. */
  text(): string {
    return this.#string('utf8') ?? '';
  }

  #string(encoding: 'latin1' | 'utf8'): string | null {
    const length = this.int();
    const at = length === -1 ? -1 : this.#advance(length);
    return at < 0 ? null : this.#bytes.toString(encoding, at, this.#at);
  }

  /** Null is empty. `readItem` must read at least one byte. */
  list<T>(readItem: (reader: JuteReader) => T): T[] {
    const items: T[] = [];
    for (let count = this.int(); count > 0 && this.isValid; count--) items.push(readItem(this));
    return items;
  }

  /** A view of all further bytes. */
  rest(): Buffer {
    const at = this.#at;
    this.#at = this.#bytes.length;
    return this.#bytes.subarray(at);
  }
}

export const readText = (reader: JuteReader): string => reader.text();

export class JuteWriter {
  length = 0;
  #bytes: Buffer;

  constructor(capacity = 256) {
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  /** At least half of the memory in use, also after `length` was set back. */
  get heldBytes(): number {
    return Math.max(this.length, this.#bytes.length >>> 1);
  }

  /** The offset of `count` new bytes. */
  #advance(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.length, 2 * this.#bytes.length));
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }

  byte(value: number): this {
    const at = this.#advance(1);
    this.#bytes[at] = value;
    return this;
  }

  bool(value: boolean): this {
    return this.byte(value ? 1 : 0);
  }

  int(value: number): this {
    return this.intAt(this.#advance(4), value);
  }

  /** Overwrites an integer, such as a length that was not known before. */
  intAt(at: number, value: number): this {
    writeInt32(this.#bytes, at, value);
    return this;
  }

  long(value: number): this {
    return this.int(Math.floor(value / 2 ** 32)).int(value);
  }

  /** Bytes without their length. */
  raw(bytes: Uint8Array): this {
    const at = this.#advance(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  rawBlob(blob: string): this {
    const at = this.#advance(blob.length);
    this.#bytes.write(blob, at, 'latin1');
    return this;
  }

  buffer(bytes: Uint8Array): this {
    return this.int(bytes.length).raw(bytes);
  }

  blob(blob: string | null): this {
    return blob === null ? this.int(-1) : this.int(blob.length).rawBlob(blob);
  }

  text(text: string): this {
    const length = Buffer.byteLength(text);
    const at = this.int(length).#advance(length);
    this.#bytes.write(text, at);
    return this;
  }

  list<T>(items: readonly T[], writeItem: (writer: JuteWriter, item: T) => unknown): this {
    this.int(items.length);
    for (const item of items) writeItem(this, item);
    return this;
  }

  /** Begins bytes that follow their length, such as a frame. Pass the result to `endSized`. */
  beginSized(): number {
    return this.#advance(4);
  }

  endSized(begin: number): this {
    return this.intAt(begin, this.length - begin - 4);
  }

  /** A view of the bytes. */
  finish(): Buffer {
    return this.#bytes.subarray(0, this.length);
  }

  /** Returns the bytes, and empties the writer for its next use. */
  takeBlob(): string {
    const blob = this.#bytes.toString('latin1', 0, this.length);
    this.length = 0;
    return blob;
  }
}

export const writeText = (writer: JuteWriter, text: string): JuteWriter => writer.text(text);
