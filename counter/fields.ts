/**
 * Writes and reads the little-endian fields of the counter's layouts. The orderer has a writer and a
 * reader of its own, because the counter shares no code with the program that it guards against.
 */

const digits = '0123456789abcdef';
const digitCodes = Uint8Array.from(digits, (digit) => digit.charCodeAt(0));

/** The counter imports nothing, not even `base/text.ts`: it guards against an orderer whose code is subverted. */
export function toHex(bytes: Uint8Array): string {
  const codes = new Array<number>(2 * bytes.length);
  for (let at = 0; at < bytes.length; at++) {
    codes[2 * at] = digitCodes[bytes[at]! >> 4]!;
    codes[2 * at + 1] = digitCodes[bytes[at]! & 15]!;
  }
  return String.fromCharCode(...codes);
}

/** Fills `bytes` and returns them. Throws unless the text has two lowercase hex digits for each. */
export function decodeHex(text: string, bytes: Uint8Array): Uint8Array {
  const count = 2 * bytes.length;
  if (text.length !== count)
    throw new RangeError(`a counter field has ${text.length} hex digits instead of ${count}`);
  for (let at = 0; at < count; at += 2)
    bytes[at >> 1] = 16 * digitValue(text.charCodeAt(at)) + digitValue(text.charCodeAt(at + 1));
  return bytes;
}

/** By character code. The processor could not predict a branch between figures and letters. */
const digitValues = Int8Array.from({ length: 128 }, (_, code) => digitCodes.indexOf(code));

function digitValue(code: number): number {
  const value = digitValues[code] ?? -1;
  if (value >= 0) return value;
  throw new RangeError('a counter field is not lowercase hex');
}

/** Throws if a value does not fit into its field: a shortened value would be signed as another one. */
export class FieldWriter {
  readonly #bytes: number[] = [];

  u8(value: number): this {
    return this.#integer(value, 1);
  }

  u32(value: number): this {
    return this.#integer(value, 4);
  }

  u64(value: number): this {
    return this.#integer(value, 8);
  }

  #integer(value: number, count: number): this {
    if (!Number.isSafeInteger(value) || value < 0 || value >= 256 ** count)
      throw new RangeError(`${value} does not fit into a counter field of ${count} bytes`);
    for (let index = 0, rest = value; index < count; index++, rest = Math.floor(rest / 256))
      this.#bytes.push(rest % 256);
    return this;
  }

  hex(text: string, count: number): this {
    for (const byte of decodeHex(text, new Uint8Array(count))) this.#bytes.push(byte);
    return this;
  }

  /** The length as u8, then one byte for each character. */
  text(text: string): this {
    this.u8(text.length);
    for (let at = 0; at < text.length; at++) this.u8(text.charCodeAt(at));
    return this;
  }

  finish(): Uint8Array {
    return new Uint8Array(this.#bytes);
  }
}

/** Does not throw. After an error its values are meaningless, and `isComplete` is false. */
export class FieldReader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  #isValid = true;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  u8(): number {
    return this.#integer(1);
  }

  u32(): number {
    return this.#integer(4);
  }

  /** Valid only below 2^53. */
  u64(): number {
    return this.#integer(8);
  }

  /** A u8 that is 0 or 1. */
  flag(): boolean {
    const value = this.u8();
    if (value > 1) this.#isValid = false;
    return value === 1;
  }

  #integer(count: number): number {
    const value = this.#take(count).reduceRight((sum, byte) => 256 * sum + byte, 0);
    if (!Number.isSafeInteger(value)) this.#isValid = false;
    return value;
  }

  hex(count: number): string {
    return toHex(this.#take(count));
  }

  text(): string {
    return String.fromCharCode(...this.#take(this.u8()));
  }

  /** A count as u32, from 1 to `countMax`, then the items. */
  list<Item>(countMax: number, readItem: () => Item): Item[] {
    const count = this.u32();
    if (count < 1 || count > countMax) this.#isValid = false;
    const items: Item[] = [];
    while (this.#isValid && items.length < count) items.push(readItem());
    return items;
  }

  #take(count: number): Uint8Array {
    const start = this.#offset;
    this.#offset += count;
    if (this.#offset > this.#bytes.length) this.#isValid = false;
    return this.#bytes.subarray(start, this.#offset);
  }

  /** True if all values were valid and no bytes are left. */
  get isComplete(): boolean {
    return this.#isValid && this.#offset === this.#bytes.length;
  }
}
