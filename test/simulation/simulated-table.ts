/**
 * Replaces the files of blocks and their database. A write is atomic. The newest blocks can disappear,
 * and any block can come back changed without an error.
 */

import { toHex } from '../../base/text.ts';
import type { BlockRecord } from '../../ledger/block-record.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { describeBlock } from '../../ledger/store/describe-block.ts';
import type { StoredChain } from '../../ledger/store/disk-chain.ts';
import { type StoredRange, wholeChain } from '../../ledger/store/pruning-marks.ts';
import {
  type Entry,
  headerHashOf,
  isValidSummary,
  shortIdsOf,
} from '../../ledger/store/segment-entry.ts';
import type { PruningPoint } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';

/** `written`: the entry before any damage, from which its record is derived. */
type Row = { readonly stored: Entry; readonly written: Entry };

/** Resolves when a read or write that begins now completes; never if the process ends before. */
export type IoDelay = (operation: 'read' | 'write') => Promise<void>;

/** Blocks in one segment. Only whole segments are pruned. */
const segmentBlocks = 4;

export class SimulatedTable {
  readonly #rows = new Map<BlockNumber, Row>();
  #pendingRows: readonly Entry[] = [];
  /** Blocks that differ from what was written. */
  readonly corruptBlocks = new Set<BlockNumber>();
  /** The durable pruning marks. */
  range: StoredRange = wholeChain;

  readonly #onWrite: (entries: readonly Entry[]) => void;

  /** `onWrite` is called after every write. */
  constructor(onWrite: (entries: readonly Entry[]) => void = () => {}) {
    this.#onWrite = onWrite;
  }

  /** The process ends. A write in progress may have reached the disk. */
  crash(isPersisted: boolean): void {
    if (isPersisted) this.#storeRows(this.#pendingRows);
    this.#pendingRows = [];
  }

  #storeRows(rows: readonly Entry[]): void {
    for (const entry of rows) {
      this.#rows.set(entry.number, { stored: entry, written: entry });
      this.corruptBlocks.delete(entry.number);
    }
  }

  get height(): number {
    return Math.max(this.range.oldest - 1, ...this.#rows.keys()) + 1;
  }

  /** True if the block is stored as it was written. */
  isIntact(number: BlockNumber): boolean {
    return this.#rows.has(number) && !this.corruptBlocks.has(number);
  }

  /** Removes the newest rows, as a truncated segment does. */
  truncate(number: BlockNumber): void {
    this.#remove((row) => row >= number);
    if (number === 0) this.range = wholeChain;
  }

  removePruned(): void {
    this.#remove((row) => row < this.range.oldest);
  }

  #remove(isRemoved: (row: BlockNumber) => boolean): void {
    for (const row of [...this.#rows.keys()].filter(isRemoved)) {
      this.#rows.delete(row);
      this.corruptBlocks.delete(row);
    }
  }

  /** The first block of each segment, with the bytes from there on. */
  pruningPoints(): PruningPoint[] {
    const points: PruningPoint[] = [];
    for (let number = this.height - 1, bytes = 0; number > this.range.oldest; number--) {
      bytes += this.written(number)?.bytes.length ?? 0;
      if (number % segmentBlocks === 0) points.unshift({ number, bytes });
    }
    return points;
  }

  /** Flips one bit in a block or in its summary. */
  corrupt(number: BlockNumber, position: number): void {
    const row = this.#rows.get(number);
    if (row === undefined) return;
    const [bytes, summary] = [row.stored.bytes.slice(), row.stored.summary.slice()];
    const offset = Math.floor(position * (bytes.length + summary.length));
    if (offset < bytes.length) bytes[offset]! ^= 1;
    else summary[offset - bytes.length]! ^= 1;
    this.#rows.set(number, { stored: { number, bytes, summary }, written: row.written });
    this.corruptBlocks.add(number);
  }

  /** Saves the state. The returned function restores it. */
  snapshot(): () => void {
    const [rows, corruptBlocks] = [[...this.#rows], [...this.corruptBlocks]];
    const { range } = this;
    return () => {
      this.truncate(0);
      this.range = range;
      for (const [number, row] of rows) this.#rows.set(number, row);
      for (const number of corruptBlocks) this.corruptBlocks.add(number);
    };
  }

  /** Undefined if the block is missing, or its summary is damaged. */
  entry(number: BlockNumber): Entry | undefined {
    const entry = this.#rows.get(number)?.stored;
    return entry && isValidSummary(number, entry.summary) ? entry : undefined;
  }

  /** The entry as it was written. */
  written(number: BlockNumber): Entry | undefined {
    return this.#rows.get(number)?.written;
  }

  async write(entries: readonly Entry[], delay: IoDelay): Promise<void> {
    const rows = entries.map(({ number, bytes, summary }) => ({
      number,
      bytes: Uint8Array.from(bytes),
      summary: summary.slice(),
    }));
    this.#pendingRows = rows;
    await delay('write');
    this.#storeRows(rows);
    this.#pendingRows = [];
    this.#onWrite(rows);
  }
}

/**
 * A chain without lists of creators and without second copies of configs. `onPruned` is called as soon as
 * new pruning marks are durable.
 */
export function openSimulatedChain(
  crypto: Crypto,
  blocks: SimulatedTable,
  copies: SimulatedTable,
  delay: IoDelay,
  onPruned: (range: StoredRange) => void,
): StoredChain {
  const writtenOf = (number: BlockNumber): Entry | undefined =>
    blocks.written(number) ?? (blocks.range.kept.has(number) ? copies.written(number) : undefined);
  const hashOf = (number: BlockNumber): string | undefined => {
    const entry = writtenOf(number);
    return entry && toHex(headerHashOf(entry));
  };
  const endOf = (height: number) => {
    const { oldest, previousHash } = blocks.range;
    const hash = height === oldest ? toHex(previousHash) : (hashOf(height - 1) ?? '');
    return { height, hash, timeMs: 0 };
  };
  let end = endOf(blocks.height);
  const read = async <T>(from: BlockNumber, to: BlockNumber, get: (number: BlockNumber) => T) => {
    await delay('read');
    return Array.from({ length: to - from }, (_, i) => get(from + i));
  };
  const entryOf = (number: BlockNumber): Entry | undefined =>
    (blocks.isIntact(number) ? undefined : copies.entry(number)) ?? blocks.entry(number);
  const recordOf = (number: BlockNumber): BlockRecord | undefined => {
    const entry = writtenOf(number);
    return entry && describeBlock(crypto, entry, 0).record;
  };
  const shortIdsAt = (number: BlockNumber): Uint8Array | undefined => {
    // They are stored with the block, and are lost with it.
    const entry = blocks.isIntact(number) ? writtenOf(number) : copies.entry(number);
    return entry && shortIdsOf(entry.summary);
  };
  return {
    get end() {
      return end;
    },
    get range() {
      return blocks.range;
    },
    records: (from, to) => read(from, to, recordOf),
    hashSync: hashOf,
    entries: (from, to) => read(from, to, entryOf),
    entriesInto: async () => [],
    shortIds: (from, to) => read(from, to, shortIdsAt),
    configBlock: async () => undefined,
    async numberOf(hash) {
      const number = (await read(0, end.height, hashOf)).indexOf(hash);
      return number < 0 ? undefined : number;
    },
    listedBlocks: () => Promise.reject(new Error('not simulated')),
    async append(entries) {
      await blocks.write(entries, delay);
      end = endOf(entries.at(-1)!.number + 1);
    },
    storeCopies: (entries) => copies.write(entries, delay),
    pruningPoints: async () => blocks.pruningPoints(),
    async markPruned(range) {
      await delay('write');
      blocks.range = range;
      onPruned(range);
    },
    checkMarks: async () => [],
    checkDatabase: async () => [],
    closeReadFiles: async () => {},
    async removePruned() {
      await delay('write');
      blocks.removePruned();
      if (end.height < blocks.range.oldest) end = endOf(blocks.range.oldest);
    },
    close: async () => {},
  };
}
