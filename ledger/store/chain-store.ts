/**
 * The part of `Store` that changes the chain. Appended blocks are buffered and written in the
 * background, several in one write; the tip file is updated after each write.
 */

import pLimit from 'p-limit';
import type { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import { fromHex, toHex } from '../../base/text.ts';
import { headerHash as hashHeader, parseBlockHeader } from '../block.ts';
import type { Crypto } from '../crypto-interface.ts';
import type {
  ChainStart,
  ChainWriter,
  Damage,
  NewBlock,
  PruningPoint,
} from '../store-interface.ts';
import type { BlockNumber, Digest } from '../types.ts';
import { assertFollows, verifiedEntry } from './block-integrity.ts';
import type { StoredChain } from './disk-chain.ts';
import type { HashIndex } from './hash-index.ts';
import { isStored, type StoredRange } from './pruning-marks.ts';
import { RecentBlocks } from './recent-blocks.ts';
import { type Entry, encodeSummary, headerHashOf } from './segment-entry.ts';

/** Delay between the first buffered block and the write. A write starts earlier if this many blocks or bytes are buffered. */
const writeDelayMs = 100;
const writeBatchBlocks = 96;
/** Also the limit for one write of small blocks, whose records would hold up the event loop. */
const writeBatchBytes = 3 << 19;
/**
 * The limit for one write of large blocks. After each write the disk is idle while LevelDB and the tip
 * file are updated, so that smaller writes fall behind under full load.
 */
const writeBytesMax = 7 << 20;

/** Calls `action` after a delay. Returns a function that cancels it. */
export type SetTimer = (action: () => void, delayMs: number) => () => void;

export type ChainStoreDependencies = {
  readonly crypto: Crypto;
  readonly chain: StoredChain;
  readonly tip: DualSlotFile;
  readonly index: HashIndex;
  /** Memory for the newest blocks, in bytes. */
  readonly recentBytes: () => number;
  readonly onFatal: (error: Error) => void;
  /** Called for each problem that was handled while the store is open. */
  readonly onNote: (note: string) => void;
  readonly setTimer: SetTimer;
  readonly notes: readonly string[];
};

export class ChainStore implements ChainWriter {
  readonly notes: readonly string[];
  readonly recent: RecentBlocks;
  /** Appended blocks that are not durable yet, in ascending order. Their write adds the checksums. */
  readonly waiting = new Map<BlockNumber, Entry>();
  readonly damagedBlocks = new Map<BlockNumber, string>();
  waitingBytes = 0;
  height: number;
  durableHeight: number;
  tip: Uint8Array;
  readonly #dependencies: ChainStoreDependencies;
  readonly #onDurable = new Set<(height: number) => void>();
  /** Runs one pruning, or one other use of the marks, at a time. */
  readonly #betweenPrunings = pLimit(1);
  /** Cancels the scheduled write. */
  #cancelWrite: (() => void) | undefined;
  #writing: Promise<void> | undefined;
  #failed = false;
  #closed: Promise<void> | undefined;

  constructor(dependencies: ChainStoreDependencies) {
    this.#dependencies = dependencies;
    this.notes = dependencies.notes;
    this.height = dependencies.chain.end.height;
    this.durableHeight = this.height;
    this.tip = fromHex(dependencies.chain.end.hash)!;
    this.recent = new RecentBlocks(dependencies.recentBytes);
    this.recent.markDurable(this.height);
  }

  get oldest(): BlockNumber {
    return this.#dependencies.chain.range.oldest;
  }

  get kept(): ReadonlySet<BlockNumber> {
    return this.#dependencies.chain.range.kept;
  }

  onDurable(callback: (height: number) => void): () => void {
    this.#onDurable.add(callback);
    return () => this.#onDurable.delete(callback);
  }

  append(block: NewBlock): void {
    const { number, headerHash, envelopeIds, parts } = block;
    if (number > this.height) {
      throw new Error(`block ${number} leaves a gap: the next block is ${this.height}`);
    }
    if (number < this.height) {
      if (!this.conflictsWith(block)) return;
      throw new Error(`the ledger has another block ${number}`);
    }
    const bytes = this.recent.add(number, parts);
    assertFollows(this.#dependencies.crypto, block, bytes, this.tip);
    const entry = { number, bytes, summary: encodeSummary(number, headerHash, bytes, envelopeIds) };
    this.#dependencies.index.add(envelopeIds, 32);
    this.waiting.set(number, entry);
    this.waitingBytes += bytes.length;
    this.tip = headerHashOf(entry);
    this.height += 1;
    this.#schedule();
  }

  writeNow(): void {
    if (this.waiting.size > 0) this.#write();
  }

  conflictsWith({ number, headerHash }: Pick<NewBlock, 'number' | 'headerHash'>): boolean {
    if (number >= this.height || this.isPruned(number)) return false;
    const hash = this.#hashOf(number);
    // Without a hash there is nothing to compare. The damage is repaired when the block is read.
    return hash !== undefined && hash !== toHex(headerHash);
  }

  /** The memory comes first, because the database answers nothing while it is opened again or rebuilt. */
  #hashOf(number: BlockNumber): Digest | undefined {
    const { crypto, chain } = this.#dependencies;
    const bytes = this.waiting.get(number)?.bytes ?? this.recent.peek(number);
    if (bytes === undefined) return chain.hashSync(number);
    return toHex(hashHeader(crypto.sha256, parseBlockHeader(bytes)!));
  }

  isPruned(number: BlockNumber): boolean {
    return !isStored(this.#dependencies.chain.range, number);
  }

  /** A copy of a block, if it is still in memory. */
  fromMemory(number: BlockNumber): Uint8Array | undefined {
    return this.recent.get(number) ?? this.waiting.get(number)?.bytes.slice();
  }

  async repair(block: NewBlock): Promise<void> {
    const { crypto, chain, index } = this.#dependencies;
    const { number, envelopeIds } = block;
    if (number >= this.height) throw new Error(`block ${number} is not in the ledger yet`);
    const entry = verifiedEntry(crypto, block);
    if (this.conflictsWith(block)) throw new Error(`the ledger has another block ${number}`);
    if (this.isPruned(number) || this.waiting.has(number)) return;
    // A damaged block is seldom in memory. Unlike `conflictsWith`, this read waits until the database is open.
    const [own, next] = await chain.records(number, Math.min(number + 2, this.durableHeight));
    const hash = own?.hash ?? (next && toHex(next.header.previousHash));
    if (hash !== undefined && hash !== toHex(block.headerHash))
      throw new Error(`the ledger has another block ${number}`);
    await chain.storeCopies([entry]);
    this.damagedBlocks.delete(number);
    index.addRepaired(number, envelopeIds);
  }

  async pruningPoints(): Promise<PruningPoint[]> {
    const points = await this.#dependencies.chain.pruningPoints();
    return points.filter(({ number }) => number > this.oldest);
  }

  prune(start: ChainStart): Promise<void> {
    return this.#betweenPrunings(() => this.#prune(start)).finally(() => {
      for (const number of this.damagedBlocks.keys())
        if (this.isPruned(number)) this.damagedBlocks.delete(number);
    });
  }

  async keep(numbers: readonly BlockNumber[]): Promise<void> {
    const { chain, onNote } = this.#dependencies;
    const unmarked = numbers.filter((number) => this.isPruned(number));
    if (unmarked.length === 0) return;
    await this.#betweenPrunings(() =>
      chain.markPruned({ ...chain.range, kept: new Set([...this.kept, ...unmarked]) }),
    );
    for (const number of unmarked) onNote(`the mark kept-${number} is missing: wrote it again`);
  }

  async checkFiles(): Promise<Damage[]> {
    const { chain, index } = this.#dependencies;
    return [
      ...(await this.#betweenPrunings(() => chain.checkMarks())),
      ...(await chain.checkDatabase()),
      ...(await index.check()),
    ];
  }

  async #prune({ oldest, previousHash, kept }: ChainStart): Promise<void> {
    const { crypto, chain, index } = this.#dependencies;
    if (oldest <= this.oldest || this.#closed !== undefined) return;
    if (kept.length > 0) await chain.storeCopies(kept.map((block) => verifiedEntry(crypto, block)));
    const numbers = [...this.kept, ...kept.map(({ number }) => number)];
    const range = { oldest, previousHash, kept: new Set(numbers) };
    const isWriting = (): boolean => this.waiting.size > 0 || this.#writing !== undefined;
    while (oldest > this.durableHeight && isWriting() && !this.#failed) await this.#write();
    if (this.#failed) throw new Error('the ledger is not pruned after a failed write');
    if (oldest > this.height) return this.#startWrite(() => this.#continueAt(range));
    await chain.markPruned(range);
    await Promise.all([index.prune(oldest), chain.removePruned()]);
  }

  /** Moves the end of the chain to a later block. No other write may run meanwhile. */
  async #continueAt(range: StoredRange): Promise<void> {
    const { chain, index } = this.#dependencies;
    const { oldest, previousHash } = range;
    await chain.markPruned(range);
    // These blocks were appended since the call, and are pruned already.
    this.#removeWaiting([...this.waiting.values()].filter(({ number }) => number < oldest));
    if (oldest > this.height) [this.height, this.tip] = [oldest, previousHash];
    this.durableHeight = oldest;
    this.recent.markDurable(oldest);
    await Promise.all([index.prune(oldest), chain.removePruned()]);
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  close(): Promise<void> {
    this.#closed ??= this.#flushAndClose();
    return this.#closed;
  }

  async #flushAndClose(): Promise<void> {
    while (this.waiting.size > 0 && !this.#failed) await this.#write();
    const { index, tip, chain } = this.#dependencies;
    this.#cancelWrite?.();
    try {
      await index.close();
      await this.#betweenPrunings(() => {});
    } finally {
      await tip.close().finally(() => chain.close());
    }
  }

  #schedule(): void {
    if (this.#writing !== undefined || this.waiting.size === 0) return;
    if (this.waitingBytes >= writeBatchBytes || this.waiting.size >= writeBatchBlocks)
      this.#write();
    else this.#cancelWrite ??= this.#dependencies.setTimer(() => this.#write(), writeDelayMs);
  }

  #write(): Promise<void> {
    return this.#startWrite(() => this.#writeSome());
  }

  /** Returns the write that is under way, if there is one. */
  #startWrite(write: () => Promise<void>): Promise<void> {
    this.#cancelWrite?.();
    this.#cancelWrite = undefined;
    this.#writing ??= write().then(
      () => {
        this.#writing = undefined;
        this.#schedule();
        for (const callback of this.#onDurable) callback(this.durableHeight);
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
    const { chain, tip, index } = this.#dependencies;
    const batch: Entry[] = [];
    let bytes = 0;
    for (const entry of this.waiting.values()) {
      if (bytes >= (batch.length < writeBatchBlocks ? writeBytesMax : writeBatchBytes)) break;
      batch.push(entry);
      bytes += entry.bytes.length;
    }
    const height = batch.at(-1)!.number + 1;
    const hash = headerHashOf(batch.at(-1)!);
    await chain.append(batch);
    // After blocks were lost, the tip file keeps the old height until the ledger has reached it
    // again, possibly with another block.
    if (height >= tip.value.height) await tip.write({ height, hash });
    this.#removeWaiting(batch);
    this.durableHeight = height;
    this.recent.markDurable(height);
    index.markDurable(height);
  }

  #removeWaiting(entries: readonly Entry[]): void {
    for (const { number, bytes } of entries) {
      this.waiting.delete(number);
      this.waitingBytes -= bytes.length;
    }
  }
}
