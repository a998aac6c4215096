/**
 * The durable part of a chain, as the store uses it. `disk-chain.ts` implements it, and the
 * simulation replaces it. Callers ask only for blocks below `height`.
 */
import type { BlockRecord } from '../block-record.ts';
import type { Damage, PruningPoint } from '../store-interface.ts';
import type { BlockNumber, Digest } from '../types.ts';
import type { StoredRange } from './pruning-marks.ts';
import type { Entry } from './segment-entry.ts';

/** `hash` and `timeMs`: header hash and ledger time of the newest block. */
export type ChainEnd = { readonly height: number; readonly hash: string; readonly timeMs: number };

export interface StoredChain {
  readonly end: ChainEnd;
  readonly range: StoredRange;
  /** The records of the blocks [from, to); undefined for a block that is pruned or lost. */
  records(from: BlockNumber, to: BlockNumber): Promise<readonly (BlockRecord | undefined)[]>;
  /** Blocks the event loop while it reads. Undefined if the hash is not known at present. */
  hashSync(number: BlockNumber): Digest | undefined;
  /**
   * The entries of the blocks [from, to); undefined for one whose header or summary is damaged. The
   * blocks in them are not checked.
   */
  entries(from: BlockNumber, to: BlockNumber): Promise<readonly (Entry | undefined)[]>;
  /** The first entries of [from, to) that one read brings into `buffer`, as views; possibly none. */
  entriesInto(
    from: BlockNumber,
    to: BlockNumber,
    buffer: Uint8Array,
  ): Promise<readonly (Entry | undefined)[]>;
  /** The short envelope IDs of each of the blocks [from, to); undefined where they are lost. */
  shortIds(from: BlockNumber, to: BlockNumber): Promise<readonly (Uint8Array | undefined)[]>;
  /** A config block from the database; undefined for other blocks. */
  configBlock(number: BlockNumber): Promise<Uint8Array | undefined>;
  numberOf(hash: Digest): Promise<BlockNumber | undefined>;
  /** Blocks from `from` on that stand in one of these lists, in any order: at least the first `count`. */
  listedBlocks(lists: readonly string[], from: BlockNumber, count: number): Promise<BlockNumber[]>;
  /** Appends blocks. They are durable when the promise resolves, and must not change before. */
  append(entries: readonly Entry[]): Promise<void>;
  /** Durably stores copies of blocks, which are read from then on and survive pruning. */
  storeCopies(entries: readonly Entry[]): Promise<void>;
  pruningPoints(): Promise<PruningPoint[]>;
  /** Durably changes `range`. */
  markPruned(range: StoredRange): Promise<void>;
  /** Deletes what is outside `range`. A chain that ends before it continues there. */
  removePruned(): Promise<void>;
  /** Compares the marks on disk with `range`, and writes the missing ones again. */
  checkMarks(): Promise<Damage[]>;
  /** Reads the whole database from the disk, and rebuilds it if it is damaged. */
  checkDatabase(): Promise<Damage[]>;
  /** Makes later reads open their files again. An open file can be read after it was deleted or replaced. */
  closeReadFiles(): Promise<void>;
  close(): Promise<void>;
}
