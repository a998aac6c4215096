/** Reads whole blocks: the newest ones from memory, all others from the disk, where each is verified. */
import { readEnvelopeIds } from '../bulk/block-envelope-ids.ts';
import type { Crypto } from '../crypto-interface.ts';
import { fromHex } from '../text.ts';
import type { BlockNumber } from '../types.ts';
import { entryError, intactBlocks } from './block-integrity.ts';
import { isStored } from './pruning-marks.ts';
import type { RecentBlocks } from './recent-blocks.ts';
import type { Entry } from './segment-entry.ts';
import type { BlockReadResult, Store } from './store.ts';
import type { StoredChain } from './stored-chain.ts';

const blocksPerRead = 64;

export type ReaderDependencies = {
  readonly crypto: Crypto;
  readonly chain: StoredChain;
  readonly onNote: (note: string) => void;
};

type ReadStore = Pick<Store, 'height' | 'durableHeight' | 'oldest' | 'kept' | 'repair'>;

/** Implements the methods of `Store` that have the same names. */
export class BlockReader {
  readonly #dependencies: ReaderDependencies;
  readonly #store: ReadStore;
  readonly #recent: RecentBlocks;
  readonly #waiting: ReadonlyMap<BlockNumber, Entry>;
  readonly #onDamage = new Set<(number: BlockNumber, why: string) => void>();

  /** `waiting`: the appended blocks that are not durable yet. */
  constructor(
    dependencies: ReaderDependencies,
    store: ReadStore,
    recent: RecentBlocks,
    waiting: ReadonlyMap<BlockNumber, Entry>,
  ) {
    this.#dependencies = dependencies;
    this.#store = store;
    this.#recent = recent;
    this.#waiting = waiting;
  }

  /** A copy of a block, if it is still in memory. */
  fromMemory(number: BlockNumber): Uint8Array | undefined {
    return this.#recent.get(number) ?? this.#waiting.get(number)?.bytes.slice();
  }

  onDamage(callback: (number: BlockNumber, why: string) => void): () => void {
    this.#onDamage.add(callback);
    return () => this.#onDamage.delete(callback);
  }

  async block(number: BlockNumber): Promise<BlockReadResult> {
    const { crypto, chain } = this.#dependencies;
    if (number >= this.#store.height) return { kind: 'missing' };
    if (this.isPruned(number)) return { kind: 'pruned' };
    const recent = this.fromMemory(number);
    if (recent !== undefined) return { kind: 'block', bytes: recent };
    const [entry] = await chain.entries(number, number + 1);
    const why = entryError(crypto, entry);
    if (why === undefined) return { kind: 'block', bytes: entry!.bytes };
    if (this.isPruned(number)) return { kind: 'pruned' };
    const config = await this.#restoreConfigBlock(number, why);
    if (config !== undefined) return { kind: 'block', bytes: config };
    for (const callback of this.#onDamage) callback(number, why);
    return { kind: 'damaged', why };
  }

  /**
   * The database has a second copy of each config block, since an orderer needs the configs to verify
   * what other orderers send for a repair.
   */
  async #restoreConfigBlock(number: BlockNumber, why: string): Promise<Uint8Array | undefined> {
    const { crypto, chain, onNote } = this.#dependencies;
    const bytes = await chain.configBlock(number);
    const [record] = bytes === undefined ? [] : await chain.records(number, number + 1);
    if (bytes === undefined || record === undefined) return undefined;
    const [headerHash, envelopeIds] = [fromHex(record.hash)!, readEnvelopeIds(crypto, bytes)];
    const outcome = await this.#store
      .repair({ number, headerHash, parts: [bytes], envelopeIds })
      .then(
        () => 'restored it from the database',
        ({ message }: Error) => `the database has it, but no copy was written: ${message}`,
      );
    onNote(`config block ${number} is damaged (${why}): ${outcome}`);
    return bytes;
  }

  isPruned(number: BlockNumber): boolean {
    return !isStored(this.#dependencies.chain.range, number);
  }

  async blocks(from: BlockNumber, countMax: number, bytes: number): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    const end = Math.min(from + countMax, this.#store.height);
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
    const to = Math.min(from + countMax, this.#store.durableHeight);
    const isOnDisk = from >= this.#store.oldest && from < to && !this.#recent.has(from);
    const { crypto, chain } = this.#dependencies;
    const entries = isOnDisk ? await chain.entriesInto(from, to, buffer) : [];
    const blocks = intactBlocks(crypto, entries);
    const areIntact = blocks.length > 0 && blocks.length === entries.length;
    return areIntact ? blocks : this.blocks(from, countMax, buffer.length / 2);
  }

  async #readConsecutive(from: BlockNumber, to: BlockNumber): Promise<readonly Uint8Array[]> {
    if (this.isPruned(from)) return [];
    const recent = this.fromMemory(from);
    if (recent !== undefined) return [recent];
    const { crypto, chain } = this.#dependencies;
    const entries =
      from < this.#store.oldest
        ? []
        : await chain.entries(from, Math.min(to, this.#store.durableHeight));
    const written = intactBlocks(crypto, entries);
    if (written.length > 0) return written;
    // Either it is a kept block, or this call reports it as damaged.
    const found = await this.block(from);
    return found.kind === 'block' ? [found.bytes] : [];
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
    for (const number of [...this.#store.kept].sort((a, b) => a - b)) await check(number);
    for (let number = this.#store.oldest; number < this.#store.height; number += 1)
      await check(number);
    return { blocks, damaged };
  }
}
