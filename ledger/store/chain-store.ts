/**
 * The implementation of `Store`. Appended blocks are buffered and written in the background,
 * several in one synced write; the tip file is updated after each write. The newest blocks are read
 * from memory, all others from the database, and verified.
 */
import type { Crypto } from '../crypto/crypto.ts';
import type { DualSlotFile } from '../io/dual-slot-file.ts';
import { equalBytes } from '../protobuf.ts';
import type { BlockNumber, Digest, Place } from '../types.ts';
import type { NewRow } from './block-database.ts';
import { assertFollows, integrityError } from './block-integrity.ts';
import type { HashIndex } from './hash-index.ts';
import { Lookups } from './lookups.ts';
import type { StoredRange } from './pruning-marks.ts';
import type { ReadTrace } from './read-trace.ts';
import { RecentBlocks } from './recent-blocks.ts';
import {
  encodeRecord,
  recordedEnvelopeIds,
  recordedHeaderHash,
  shortEnvelopeIdBytes,
} from './record.ts';
import type { RepairableDatabase } from './repairable-database.ts';
import type { SegmentBlockDatabase } from './segment-block-database.ts';
import type {
  BlockReadResult,
  ChainStart,
  NewBlock,
  OpenReport,
  PruningPoint,
  Store,
} from './store.ts';

/**
 * Delay between the first buffered block and the write. A write starts earlier if `writeBatchBytes`
 * are buffered.
 */
const writeDelayMs = 100;
/**
 * Also the limit for one write: copying more at once costs the main thread twice as much per byte,
 * because the memory is fresh.
 */
const writeBatchBytes = 3 << 19;
const recordsPerRead = 1_000;
const blocksPerRead = 64;

/** Calls `action` after a delay. Returns a function that cancels it. */
export type SetTimer = (action: () => void, delayMs: number) => () => void;

export type PrunableSegments = Pick<
  SegmentBlockDatabase,
  'pruningPoints' | 'markPruned' | 'removeBelow'
>;

export type ChainStoreDependencies = {
  readonly crypto: Crypto;
  readonly database: RepairableDatabase;
  readonly tip: DualSlotFile;
  readonly index: HashIndex;
  readonly reads: ReadTrace;
  readonly recentBytes: number;
  readonly onFatal: (error: Error) => void;
  readonly setTimer: SetTimer;
  readonly opened: OpenReport;
  readonly segments: PrunableSegments | undefined;
  readonly range: StoredRange;
};

export class ChainStore implements Store {
  readonly opened: OpenReport;
  readonly #dependencies: ChainStoreDependencies;
  readonly #recent: RecentBlocks;
  readonly #lookups: Lookups;
  readonly #onDurable = new Set<(height: number) => void>();
  readonly #onDamage = new Set<(number: BlockNumber, why: string) => void>();
  /** Appended blocks that are not durable yet, in ascending order. */
  readonly #waiting = new Map<BlockNumber, NewRow>();
  #waitingBytes = 0;
  #height: number;
  #durableHeight: number;
  #tip: Uint8Array;
  #range: StoredRange;
  /** Settles when the last call of `prune` has ended. */
  #pruned: Promise<unknown> = Promise.resolve();
  /** Cancels the scheduled write. */
  #cancelWrite: (() => void) | undefined;
  #writing: Promise<void> | undefined;
  #failed = false;
  #closed: Promise<void> | undefined;

  private constructor(dependencies: ChainStoreDependencies) {
    this.#dependencies = dependencies;
    this.opened = dependencies.opened;
    this.#height = dependencies.opened.height;
    this.#durableHeight = this.#height;
    this.#tip = dependencies.opened.tip;
    this.#range = dependencies.range;
    this.#recent = new RecentBlocks(dependencies.recentBytes);
    this.#recent.markDurable(this.#height);
    this.#lookups = new Lookups(dependencies, {
      block: (number) => this.block(number),
      fromMemory: (number) => this.#fromMemory(number),
      waitingRecord: (number) => this.#waiting.get(number)?.record,
    });
    dependencies.index.onMissingBlock = (number) => {
      this.block(number).catch(dependencies.onFatal); // reports the damage
    };
  }

  /**
   * Opens the store, and adds to the index the blocks that its files do not cover: the newest ones,
   * or all if the files were damaged.
   */
  static async open(dependencies: ChainStoreDependencies): Promise<ChainStore> {
    const { index, database } = dependencies;
    const { height } = dependencies.opened;
    while (index.height < height) {
      const to = Math.min(height, index.height + recordsPerRead);
      for (const record of await database.recordsForIndex(index.height, to)) {
        if (record === undefined) index.skip();
        else
          index.add(recordedHeaderHash(record), recordedEnvelopeIds(record), shortEnvelopeIdBytes);
      }
      index.markDurable(index.height);
    }
    return new ChainStore(dependencies);
  }

  get height(): number {
    return this.#height;
  }

  get tip(): Uint8Array {
    return this.#tip;
  }

  get oldest(): BlockNumber {
    return this.#range.oldest;
  }

  get kept(): ReadonlySet<BlockNumber> {
    return this.#range.kept;
  }

  get durableHeight(): number {
    return this.#durableHeight;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  onDurable(callback: (height: number) => void): () => void {
    this.#onDurable.add(callback);
    return () => this.#onDurable.delete(callback);
  }

  onDamage(callback: (number: BlockNumber, why: string) => void): () => void {
    this.#onDamage.add(callback);
    return () => this.#onDamage.delete(callback);
  }

  append(block: NewBlock): void {
    const { number, headerHash, envelopeIds, parts } = block;
    if (number > this.#height) {
      throw new Error(`block ${number} leaves a gap: the next block is ${this.#height}`);
    }
    if (number < this.#height) {
      if (!this.conflictsWith(block)) return;
      throw new Error(`the ledger has another block ${number}`);
    }
    const bytes = this.#recent.add(number, parts);
    assertFollows(this.#dependencies.crypto, block, bytes, this.#tip);
    const record = encodeRecord(number, headerHash, bytes, envelopeIds);
    this.#dependencies.index.add(headerHash, envelopeIds, 32);
    this.#waiting.set(number, { number, bytes, record });
    this.#waitingBytes += bytes.length;
    this.#tip = recordedHeaderHash(record);
    this.#height += 1;
    this.#schedule();
  }

  conflictsWith({ number, headerHash }: Pick<NewBlock, 'number' | 'headerHash'>): boolean {
    if (number >= this.#height || this.#isPruned(number)) return false;
    const record =
      this.#waiting.get(number)?.record ?? this.#dependencies.database.recordSync(number);
    // Without a record there is nothing to compare. The damage is repaired when the block is read.
    return record !== undefined && !equalBytes(recordedHeaderHash(record), headerHash);
  }

  async block(number: BlockNumber): Promise<BlockReadResult> {
    if (number >= this.#height) return { kind: 'missing' };
    if (this.#isPruned(number)) return { kind: 'pruned' };
    const recent = this.#fromMemory(number);
    if (recent !== undefined) return { kind: 'block', bytes: recent };
    const found = await this.#dependencies.database.block(number);
    if (typeof found !== 'string') return { kind: 'block', bytes: found };
    if (this.#isPruned(number)) return { kind: 'pruned' };
    for (const callback of this.#onDamage) callback(number, found);
    return { kind: 'damaged', why: found };
  }

  #isPruned(number: BlockNumber): boolean {
    return number < this.oldest && !this.kept.has(number);
  }

  async blocks(from: BlockNumber, countMax: number, bytes: number): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    const end = Math.min(from + countMax, this.#height);
    let length = 0;
    while (from + blocks.length < end && length < bytes) {
      const next = from + blocks.length;
      // Estimate the number of blocks that fit from the size of those read so far.
      const expectedCount =
        length === 0 ? 4 : Math.ceil(((bytes - length) * blocks.length) / length);
      const nextBlocks = await this.#readConsecutive(
        next,
        Math.min(end, next + Math.min(expectedCount, blocksPerRead)),
      );
      if (nextBlocks.length === 0) break;
      for (const block of nextBlocks) {
        if (length >= bytes) break;
        blocks.push(block);
        length += block.length;
      }
    }
    return blocks;
  }

  async blocksInto(from: BlockNumber, countMax: number, buffer: Uint8Array): Promise<Uint8Array[]> {
    const to = Math.min(from + countMax, this.#durableHeight);
    const isOnDisk = from >= this.oldest && from < to && !this.#recent.has(from);
    const blocks = isOnDisk ? await this.#dependencies.database.blocksInto(from, to, buffer) : [];
    return blocks.length > 0 ? blocks : this.blocks(from, countMax, buffer.length / 2);
  }

  async #readConsecutive(from: BlockNumber, to: BlockNumber): Promise<readonly Uint8Array[]> {
    if (this.#isPruned(from)) return [];
    const recent = this.#fromMemory(from);
    if (recent !== undefined) return [recent];
    const written = from < this.oldest ? [] : await this.#dependencies.database.blocks(from, to);
    if (written.length > 0) return written;
    // Either the block is in the database of repaired blocks, or this call reports it as damaged.
    const found = await this.block(from);
    return found.kind === 'block' ? [found.bytes] : [];
  }

  numberOf(headerHash: Digest): Promise<BlockNumber | undefined> {
    return this.#lookups.numberOf(headerHash);
  }

  transaction(envelopeId: Uint8Array): Promise<Place | undefined> {
    return this.#lookups.transaction(envelopeId);
  }

  mayHave(envelopeIds: Uint8Array, count: number, maybe: Uint8Array): number {
    return this.#dependencies.index.mayHave(envelopeIds, count, maybe);
  }

  async repair(block: NewBlock): Promise<void> {
    const { number, headerHash, envelopeIds } = block;
    if (number >= this.#height) throw new Error(`block ${number} is not in the ledger yet`);
    await this.#storeCopy(block);
    this.#dependencies.index.addRepaired(number, headerHash, envelopeIds);
  }

  /** Stores a block outside the segments. */
  async #storeCopy({ number, headerHash, envelopeIds, parts }: NewBlock): Promise<void> {
    const bytes = Buffer.concat(parts);
    const why = integrityError(this.#dependencies.crypto, bytes, number, headerHash);
    if (why !== undefined)
      throw new Error(`block ${number} cannot be repaired with the given bytes: ${why}`);
    const record = encodeRecord(number, headerHash, bytes, envelopeIds);
    await this.#dependencies.database.repair({ number, bytes, record });
  }

  async envelopeCounts(from: BlockNumber, to: BlockNumber): Promise<number[]> {
    const records = await this.#dependencies.database.records(from, to);
    return records.map((record) =>
      record === undefined ? 0 : recordedEnvelopeIds(record).length / shortEnvelopeIdBytes,
    );
  }

  async pruningPoints(): Promise<PruningPoint[]> {
    const points = (await this.#dependencies.segments?.pruningPoints()) ?? [];
    return points.filter(({ number }) => number > this.oldest);
  }

  prune(start: ChainStart): Promise<void> {
    const pruned = this.#pruned.then(() => this.#prune(start));
    this.#pruned = pruned.catch(() => {});
    return pruned;
  }

  async #prune({ oldest, previousHash, kept }: ChainStart): Promise<void> {
    const { segments, index } = this.#dependencies;
    if (segments === undefined) throw new Error('this ledger has no segments to prune');
    if (oldest <= this.oldest || this.#closed !== undefined) return;
    for (const block of kept) await this.#storeCopy(block);
    const numbers = [...this.kept, ...kept.map(({ number }) => number)];
    const range = { oldest, previousHash, kept: new Set(numbers) };
    await segments.markPruned(range);
    // A write has consecutive blocks only.
    while (oldest > this.#height && this.#waiting.size > 0 && !this.#failed) await this.#write();
    this.#range = range;
    if (oldest > this.#height) {
      this.#height = oldest;
      this.#durableHeight = oldest;
      this.#tip = previousHash;
      this.#recent.markDurable(oldest);
    }
    await Promise.all([index.prune(oldest), segments.removeBelow(oldest)]);
  }

  async scrub(
    progress: (number: BlockNumber, damage: string | undefined) => void,
  ): Promise<{ blocks: number; damaged: number }> {
    let damaged = 0;
    let blocks = 0;
    const check = async (number: BlockNumber): Promise<void> => {
      const found = await this.block(number);
      const damage = found.kind === 'damaged' ? found.why : undefined;
      if (damage !== undefined) damaged += 1;
      blocks += 1;
      progress(number, damage);
    };
    for (const number of [...this.kept].sort((a, b) => a - b)) await check(number);
    for (let number = this.oldest; number < this.#height; number += 1) await check(number);
    return { blocks, damaged };
  }

  close(): Promise<void> {
    this.#closed ??= this.#flushAndClose();
    return this.#closed;
  }

  async #flushAndClose(): Promise<void> {
    while (this.#waiting.size > 0 && !this.#failed) await this.#write();
    await this.#dependencies.index.close();
    await this.#pruned;
    await this.#dependencies.tip.close();
    await this.#dependencies.database.close();
    await this.#dependencies.reads.close();
  }

  /** A copy of a block, if it is still in memory. */
  #fromMemory(number: BlockNumber): Uint8Array | undefined {
    return this.#recent.get(number) ?? this.#waiting.get(number)?.bytes.slice();
  }

  #schedule(): void {
    if (this.#writing !== undefined || this.#waiting.size === 0) return;
    if (this.#waitingBytes >= writeBatchBytes) this.#write();
    else this.#cancelWrite ??= this.#dependencies.setTimer(() => this.#write(), writeDelayMs);
  }

  #write(): Promise<void> {
    this.#cancelWrite?.();
    this.#cancelWrite = undefined;
    this.#writing ??= this.#writeSome().then(
      () => {
        this.#writing = undefined;
        this.#schedule();
        for (const callback of this.#onDurable) callback(this.#durableHeight);
      },
      (error: Error) => {
        // The outcome of the write is unknown. `#writing` stays set, so that no other write
        // follows.
        this.#failed = true;
        this.#dependencies.onFatal(new Error('ledger write failed', { cause: error }));
      },
    );
    return this.#writing;
  }

  async #writeSome(): Promise<void> {
    const { database, tip, index } = this.#dependencies;
    const batch: NewRow[] = [];
    let bytes = 0;
    for (const row of this.#waiting.values()) {
      if (bytes >= writeBatchBytes) break;
      batch.push(row);
      bytes += row.bytes.length;
    }
    const { number, record } = batch.at(-1)!;
    const height = number + 1;
    await database.write(batch);
    // After blocks were lost, the tip file keeps the old height until the ledger has reached it
    // again, possibly with another block.
    if (height >= tip.value.height) await tip.write({ height, hash: recordedHeaderHash(record) });
    for (const row of batch) this.#waiting.delete(row.number);
    this.#waitingBytes -= bytes;
    this.#durableHeight = height;
    this.#recent.markDurable(height);
    index.markDurable(height);
  }
}
