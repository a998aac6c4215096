/**
 * The store of the chain. `append` is the only way to add a block: in ascending order, without
 * gaps, and never replacing a block. Blocks are verified against their hashes when they are read; a
 * damaged one is reported and never returned.
 */
import type { BlockRecord, CreatorName } from './block-record.ts';
import type { BlockNumber, Digest, Place } from './types.ts';

/** A certified block to append. */
export type NewBlock = {
  readonly number: BlockNumber;
  readonly headerHash: Uint8Array;
  /** The encoded common.Block, in consecutive parts. Copied before `append` returns. */
  readonly parts: readonly Uint8Array[];
  /** The envelope IDs, 32 bytes each, which `transaction` finds. */
  readonly envelopeIds: Uint8Array;
};

/** The result of reading a block. */
export type BlockReadResult =
  | { readonly kind: 'block'; readonly bytes: Uint8Array }
  /** The block was not appended yet. */
  | { readonly kind: 'missing' }
  /** The block was deleted by `prune`. */
  | { readonly kind: 'pruned' }
  /** The block is missing or damaged; `why` is the first error. */
  | { readonly kind: 'damaged'; readonly why: string };

/** The block with which the stored part of a chain begins, and the older ones that are needed. */
export type ChainStart = {
  readonly oldest: BlockNumber;
  /** Header hash of the block before `oldest`. */
  readonly previousHash: Uint8Array;
  /** Blocks below `oldest` to keep, besides those that are already kept. */
  readonly kept: readonly NewBlock[];
};

/** A block before which all blocks can be deleted. */
export type PruningPoint = {
  readonly number: BlockNumber;
  /** Bytes on disk of this block and all later ones. */
  readonly bytes: number;
};

/**
 * Is called after each step of a long task, such as "indexing", with its blocks so far and in all. The
 * total may be an estimate. The last call has equal numbers.
 */
export type OnProgress = (task: string, done: number, total: number) => void;

/** What a check has found. `subject`: the path of a file or folder, or a block, as in "block 7". */
export type Damage = {
  readonly subject: string;
  readonly why: string;
  /** True if the orderer cannot repair it. */
  readonly needsOperator?: boolean;
};

export type Store = ChainWriter & BlockReader & Lookups;

export interface ChainWriter {
  /** One message for each problem that was found and handled when the store was opened. */
  readonly notes: readonly string[];
  /** Number of appended blocks, durable or not. */
  readonly height: number;
  /** Header hash of the newest appended block; empty if there is none. */
  readonly tip: Uint8Array;
  /** All blocks from this one on are stored. 0 unless blocks were pruned. */
  readonly oldest: BlockNumber;
  /** The stored blocks below `oldest`. */
  readonly kept: ReadonlySet<BlockNumber>;
  /** All blocks below this height are durable, and so is the tip file. */
  readonly durableHeight: number;
  /**
   * Appends the next block. A block below the height is ignored if it is the one in the store.
   * Throws if it is another one, or if it leaves a gap.
   *
   * Returns immediately. Blocks are written in the background, several in one synced write every
   * 30–100 ms or after some MiB. A failed write ends the process.
   */
  append(block: NewBlock): void;
  /** Starts the next write without its delay, unless one is under way. */
  writeNow(): void;
  /**
   * True if the store has another block with this number. While the database is opened again or rebuilt, it knows
   * only the newest blocks that this process has appended.
   */
  conflictsWith(block: Pick<NewBlock, 'number' | 'headerHash'>): boolean;
  /** Appended bytes that are not written yet. The orderer stops deciding blocks above a limit. */
  readonly waitingBytes: number;
  /** Calls back whenever `durableHeight` has risen. Returns a function that unsubscribes. */
  onDurable(callback: (height: number) => void): () => void;
  /** Replaces a damaged block by an intact copy. The caller has verified its certificate. */
  repair(block: NewBlock): Promise<void>;
  /** The blocks that were found damaged, and are neither repaired nor pruned yet, each with its error. */
  readonly damagedBlocks: ReadonlyMap<BlockNumber, string>;
  /** States that no pruning has deleted these blocks. If one counts as pruned, its mark was lost, and is written again. */
  keep(numbers: readonly BlockNumber[]): Promise<void>;
  /** Reads the pruning marks, the database and the index from the disk, and repairs them. `scrub` reads the blocks. */
  checkFiles(): Promise<Damage[]>;
  /** Where `prune` frees disk space, ascending. */
  pruningPoints(): Promise<readonly PruningPoint[]>;
  /**
   * Deletes the blocks below `start.oldest`, except those to keep; their transactions are not found
   * any more. If the ledger ends before that block, it continues there. The caller has verified
   * `start`.
   */
  prune(start: ChainStart): Promise<void>;
  close(): Promise<void>;
}

export interface BlockReader {
  /**
   * Calls back whenever a block below the height is found damaged. The subscriber fetches it from
   * another orderer and calls `repair`. A new subscriber is also called for each damaged block that
   * is missing from the index. Returns a function that unsubscribes.
   */
  onDamage(callback: (number: BlockNumber, why: string) => void): () => void;
  /** Reads a block and verifies its hashes and checksum. */
  block(number: BlockNumber): Promise<BlockReadResult>;
  /** A view of a block that is still in memory. It is valid only until the next block is appended. */
  peekBlock(number: BlockNumber): Uint8Array | undefined;
  /**
   * Reads at most `countMax` consecutive blocks. Ends with the block that reaches `bytes` in total,
   * or before a block that is missing or damaged.
   */
  blocks(from: BlockNumber, countMax: number, bytes: number): Promise<readonly Uint8Array[]>;
  /**
   * Like `blocks`, without new memory. Returns as many as one read brings into `buffer`, as ascending
   * views with at least 16 unused bytes before each. Where that is not possible, as for damaged, new
   * and very large blocks, it is `blocks` with half the length of `buffer`. A block that is larger than
   * that comes alone, because the largest one fills a frame.
   */
  blocksInto(
    from: BlockNumber,
    countMax: number,
    buffer: Uint8Array,
  ): Promise<readonly Uint8Array[]>;
  /**
   * Reads the stored blocks from the disk, even those that are in memory, and verifies them in ascending order.
   * Calls `progress` for each, with the error if it is damaged.
   */
  scrub(
    progress: (number: BlockNumber, damage: string | undefined) => void,
    from?: BlockNumber,
    countMax?: number,
  ): Promise<{ blocks: number; damaged: number }>;
}

export interface Lookups {
  /**
   * At most `countMax` consecutive records, from the database: no block is read. Ends before a block
   * that is missing or pruned, or that was damaged when the database was rebuilt.
   */
  records(from: BlockNumber, countMax: number): Promise<readonly BlockRecord[]>;
  /** The first block from `oldest` on with a ledger time of `timeMs` or later, if there is one. */
  findBlockByTime(timeMs: number): Promise<BlockNumber | undefined>;
  /**
   * The first `countMax` blocks from `from` on that may hold an envelope of this creator, ascending.
   * A block with very many creators is returned for every name.
   */
  findBlocksByCreator(
    name: CreatorName,
    from: BlockNumber,
    countMax: number,
  ): Promise<readonly BlockNumber[]>;
  /** The number of the block with this header hash; undefined if there is none. */
  numberOf(headerHash: Digest): Promise<BlockNumber | undefined>;
  /**
   * The first position of the envelope with this envelope ID; undefined if there is none. By default the whole
   * chain is searched, and otherwise the blocks from `from` up to, and without, `to`. If a damaged block may have it,
   * the position has `unknownIndex`.
   */
  transaction(
    envelopeId: Uint8Array,
    from?: BlockNumber,
    to?: BlockNumber,
  ): Promise<Place | undefined>;
  /** The damaged blocks whose transactions are not found until they are repaired. */
  unindexedBlocks(): ReadonlySet<BlockNumber>;
  /**
   * For each of `count` envelope IDs, sets `maybe[i]` to 0 if it is certainly not in the chain,
   * else to 1. Reads memory only. Returns the number of ones; `transaction` gives the exact answer
   * for these.
   */
  mayHave(envelopeIds: Uint8Array, count: number, maybe: Uint8Array): number;
}
