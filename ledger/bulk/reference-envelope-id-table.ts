import type { EnvelopeIdTable } from './bulk.ts';

type Place = { readonly high: number; readonly low: number };

/** The reference implementation of `EnvelopeIdTable`, based on Maps. */
export class ReferenceEnvelopeIdTable implements EnvelopeIdTable {
  readonly capacity: number;
  /** By the first byte of an ID, because one Map has no room for the largest duplicate window. */
  readonly #maps = Array.from({ length: 16 }, () => new Map<string, Place>());

  constructor(capacity: number) {
    if (!Number.isInteger(capacity) || capacity < 1 || capacity > 2 ** 30)
      throw new RangeError('capacity must be from 1 to 2^30');
    this.capacity = capacity;
  }

  get size(): number {
    return this.#maps.reduce((sum, { size }) => sum + size, 0);
  }

  #mapOf(key: string): Map<string, Place> {
    return this.#maps[key.charCodeAt(0) % this.#maps.length]!;
  }

  has(envelopeIds: Uint8Array, from: number, count: number, found: Uint8Array): number {
    if (found.length < count) throw new RangeError('`found` is too short');
    let present = 0;
    for (const [row, key] of rowKeys(envelopeIds, from, count).entries()) {
      found[row] = this.#mapOf(key).has(key) ? 1 : 0;
      present += found[row];
    }
    return present;
  }

  find(envelopeId: Uint8Array): Place | undefined {
    if (envelopeId.length !== 32) throw new RangeError('an envelope ID has 32 bytes');
    const key = keyOf(envelopeId);
    return this.#mapOf(key).get(key);
  }

  add(envelopeIds: Uint8Array, from: number, count: number, high: number, low: number): number {
    const added = new Map<string, Place>();
    for (const [row, key] of rowKeys(envelopeIds, from, count).entries()) {
      if (!this.#mapOf(key).has(key) && !added.has(key))
        added.set(key, { high, low: (low + row) % 2 ** 32 });
    }
    if (this.size + added.size > this.capacity)
      throw new RangeError('the envelope ID table is full');
    for (const [key, place] of added) this.#mapOf(key).set(key, place);
    return added.size;
  }

  remove(envelopeIds: Uint8Array, from: number, count: number): void {
    for (const key of rowKeys(envelopeIds, from, count)) this.#mapOf(key).delete(key);
  }
}

function rowKeys(envelopeIds: Uint8Array, from: number, count: number): string[] {
  if (!(from >= 0 && count >= 0 && 32 * (from + count) <= envelopeIds.length)) {
    throw new RangeError('the rows are outside the envelope IDs');
  }
  return Array.from({ length: count }, (_, row) =>
    keyOf(envelopeIds.subarray(32 * (from + row), 32 * (from + row + 1))),
  );
}

/** One character per byte: the shortest string that represents all 32 bytes exactly. */
function keyOf(envelopeId: Uint8Array): string {
  return String.fromCharCode(...envelopeId);
}
