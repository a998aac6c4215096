/**
 * The database interface of the store, with two implementations: segments and LevelDB. For each
 * block number it has the block and its record (`record.ts`).
 */
import type { BlockNumber } from '../types.ts';

/** A block and its record, to be written. */
export type NewRow = {
  readonly number: BlockNumber;
  readonly bytes: Uint8Array;
  readonly record: Uint8Array;
};

/** A block and its record, as read; undefined if missing or unreadable. */
export type Row = {
  readonly bytes: Uint8Array | undefined;
  readonly record: Uint8Array | undefined;
};

/**
 * Missing and unreadable rows read as undefined, and so do records whose checksum is wrong. Blocks
 * are returned without any check.
 */
export interface BlockDatabase {
  /** The highest block number in the database. */
  lastNumber(): Promise<BlockNumber | undefined>;
  block(number: BlockNumber): Promise<Uint8Array | undefined>;
  /**
   * The blocks [from, to) with their records, in one read, which is faster than one read per block.
   */
  rows(from: BlockNumber, to: BlockNumber): Promise<readonly Row[]>;
  /**
   * The first rows of [from, to) that one read brings into `buffer`, as views of it; possibly none.
   */
  rowsInto?(from: BlockNumber, to: BlockNumber, buffer: Uint8Array): Promise<readonly Row[]>;
  /** The records of the blocks [from, to). */
  records(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]>;
  /** Blocks the event loop while it reads. For the rare caller that cannot wait for a promise. */
  recordSync(number: BlockNumber): Uint8Array | undefined;
  /**
   * Writes consecutive blocks; they are durable when the promise resolves, and must not change
   * before.
   */
  write(rows: readonly NewRow[]): Promise<void>;
  close(): Promise<void>;
}
