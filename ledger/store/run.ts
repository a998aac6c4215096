/**
 * A run is a sorted list of index entries for consecutive blocks, with a filter that rules out most
 * absent keys. New runs are in memory (`MemoryRun`), older ones in files (`FileRun`).
 */

import type { Damage } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import { BloomFilter } from './bloom-filter.ts';
import { type EntryKey, findBlockOffsets } from './index-entry.ts';
import { indexOperations } from './index-operations.ts';

export const entriesPerPage = 512;
/** A run in memory has room for this many. Sorting it blocks the event loop for about a millisecond. */
const memoryRunEntries = 32_768;

/** A run has a page with a wrong checksum, or one that the disk cannot read. */
export class DamagedRunError extends Error {
  readonly run: Run;
  readonly damage: Damage;

  constructor(run: Run, file: string, why: string) {
    super(`${file}: ${why}`);
    this.damage = { subject: file, why };
    this.run = run;
  }
}

export interface Run {
  /** The run covers the blocks [from, to). */
  readonly from: BlockNumber;
  readonly to: BlockNumber;
  readonly entries: number;
  /** False if it lacks the entries of a damaged block. */
  readonly isComplete: boolean;
  readonly filter: BloomFilter;
  /**
   * The numbers of the blocks that have an entry with this key. Rejects with a `DamagedRunError` if
   * the run is damaged, and so does `read`.
   */
  find(key: EntryKey): Promise<BlockNumber[]>;
  /** Reads pages of a sorted run, as words; fewer at its end. They may lie in `memory`, which has room for all. */
  read(page: number, pages: number, memory?: ArrayBuffer): Promise<Uint32Array>;
  /** Closes the run after the pending reads. No new ones may start. */
  closeWhenIdle(): Promise<void>;
  /** Like `closeWhenIdle`, and deletes the run's file. */
  remove(): Promise<void>;
}

export class MemoryRun implements Run {
  readonly from: BlockNumber;
  readonly filter: BloomFilter;
  readonly #words: Uint32Array;
  to: BlockNumber;
  entries = 0;
  isComplete = true;
  #isSorted = false;

  /** `firstEntries`: those of its first block, which may need a larger run. */
  constructor(from: BlockNumber, firstEntries = 0) {
    const entriesMax = Math.max(firstEntries, memoryRunEntries);
    this.from = from;
    this.to = from;
    this.filter = new BloomFilter(new Uint32Array(BloomFilter.wordsFor(entriesMax)));
    this.#words = new Uint32Array(2 * entriesMax);
  }

  /** Number of entries that can still be added. */
  get freeEntries(): number {
    return this.#words.length / 2 - this.entries;
  }

  /**
   * Adds the block `to`. `envelopeIds` has an envelope ID, or its first bytes, every `stride`
   * bytes. It is undefined if the block is damaged.
   */
  addBlock(envelopeIds: Uint8Array | undefined, stride: number): void {
    const [offset, at] = [this.to - this.from, 2 * this.entries];
    this.to += 1;
    this.isComplete &&= envelopeIds !== undefined;
    if (envelopeIds === undefined) return;
    this.entries += envelopeIds.length / stride;
    const added = this.#words.subarray(at, 2 * this.entries);
    indexOperations.writeEntries(envelopeIds, stride, offset, added);
    indexOperations.addToFilter(this.filter.words, added);
  }

  /** Sorts the entries. No block may be added afterwards. */
  sort(): void {
    indexOperations.sortEntries(this.#words.subarray(0, 2 * this.entries));
    this.#isSorted = true;
  }

  async find(key: EntryKey): Promise<BlockNumber[]> {
    const words = this.#words.subarray(0, 2 * this.entries);
    return findBlockOffsets(words, key, this.#isSorted).map((i) => this.from + i);
  }

  async read(page: number, pages: number): Promise<Uint32Array> {
    const end = Math.min(this.entries, (page + pages) * entriesPerPage);
    return this.#words.subarray(2 * page * entriesPerPage, 2 * end);
  }

  async closeWhenIdle(): Promise<void> {}

  async remove(): Promise<void> {}
}
