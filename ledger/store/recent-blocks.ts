/**
 * A ring buffer with the newest blocks. Reads of these blocks need no disk, and the parts of a new
 * block are joined in memory that is already mapped.
 */
import { concat } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';

/** Until it is full for the first time, the ring has this size: an orderer may have many quiet channels. */
const firstBytes = 256 << 10;

/** The position of a block in the buffer. `next`: the block that was added after it. */
type Place = {
  readonly number: BlockNumber;
  readonly from: number;
  readonly to: number;
  next: Place | undefined;
};

export class RecentBlocks {
  readonly #bytesMax: () => number;
  #memory: Uint8Array;
  readonly #blocks = new Map<BlockNumber, Place>();
  /** The ends of a list of the places. A Map finds its first entry slowly after many deletions. */
  #oldest: Place | undefined;
  #newest: Place | undefined;
  #durableHeight: BlockNumber = 0;

  /** The ring follows a changed `bytesMax` when it gets further blocks. */
  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
    this.#memory = new Uint8Array(Math.min(bytesMax(), firstBytes));
  }

  /** Reports that all blocks below `height` are durable, so that new blocks may overwrite them. */
  markDurable(height: BlockNumber): void {
    this.#durableHeight = height;
  }

  /** Joins the parts of a block. The result does not change until the block is durable. */
  add(number: BlockNumber, parts: readonly Uint8Array[]): Uint8Array {
    return concat(parts, (length) => this.#reserve(number, length) ?? new Uint8Array(length));
  }

  has(number: BlockNumber): boolean {
    return this.#blocks.has(number);
  }

  /** A copy of the block, if it is still in the buffer. */
  get(number: BlockNumber): Uint8Array | undefined {
    return this.peek(number)?.slice();
  }

  /** As `get`, without a copy. The next `add` may overwrite the result. */
  peek(number: BlockNumber): Uint8Array | undefined {
    const place = this.#blocks.get(number);
    return place && this.#memory.subarray(place.from, place.to);
  }

  /**
   * Undefined if the block does not fit: it is larger than the buffer, or the buffer is full of
   * blocks that are not durable yet.
   */
  #reserve(number: BlockNumber, length: number): Uint8Array | undefined {
    const bytesMax = this.#bytesMax();
    if (this.#memory.length > bytesMax) this.#beginAgain(bytesMax);
    const end = this.#newest?.to ?? 0;
    if (end + length > this.#memory.length && this.#memory.length < bytesMax) {
      const full = this.#memory;
      this.#memory = new Uint8Array(bytesMax);
      this.#memory.set(full);
    }
    const { length: ringBytes } = this.#memory;
    if (length > ringBytes) return undefined;
    const wraps = end + length > ringBytes;
    const from = wraps ? 0 : end;
    if (wraps && !this.#evict(end, ringBytes)) return undefined;
    if (!this.#evict(from, from + length)) return undefined;
    const place: Place = { number, from, to: from + length, next: undefined };
    if (this.#newest !== undefined) this.#newest.next = place;
    this.#newest = place;
    this.#oldest ??= place;
    this.#blocks.set(number, place);
    return this.#memory.subarray(from, place.to);
  }

  /** The earlier results of `add` keep the previous memory until they are written. */
  #beginAgain(bytes: number): void {
    this.#memory = new Uint8Array(bytes);
    this.#blocks.clear();
    this.#oldest = this.#newest = undefined;
  }

  /**
   * Removes the blocks in [from, to), which are the oldest. Returns false if one of them is not
   * durable.
   */
  #evict(from: number, to: number): boolean {
    for (let place = this.#oldest; place !== undefined; place = place.next) {
      if (place.from < from || place.from >= to) break;
      if (place.number >= this.#durableHeight) return false;
      // A block that the store refused has the same number as the one that it took afterwards.
      if (this.#blocks.get(place.number) === place) this.#blocks.delete(place.number);
      this.#oldest = place.next;
    }
    return true;
  }
}
