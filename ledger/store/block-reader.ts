/** Reads whole blocks: the newest ones from memory, all others from the disk, where each is verified. */

import { fromHex } from '../../base/text.ts';
import { readEnvelopeIds } from '../bulk/block-data-reader.ts';
import type { BlockReader, BlockReadResult } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import { entryError, intactBlocks } from './block-integrity.ts';
import type { ChainStore, ChainStoreDependencies } from './chain-store.ts';

const blocksPerRead = 64;
/** Each read waits for two turns of a busy channel, so one at a time would be slower than the chain grows. */
const concurrentChecks = 16;

export function createBlockReader(
  { crypto, chain, index, onNote, onFatal }: ChainStoreDependencies,
  store: ChainStore,
): BlockReader {
  const damageCallbacks = new Set<(number: BlockNumber, why: string) => void>();
  index.onMissingBlock = (number) => void readUnindexed(number).catch(onFatal);

  /** Reports the damaged blocks that are missing from the index, since no look-up would read them. */
  async function readAllUnindexed(): Promise<void> {
    for (const number of index.missingBlocks) {
      await readUnindexed(number).catch(({ message }: Error) => {
        if (!store.isClosed) onNote(`block ${number} is not indexed, and was not read: ${message}`);
      });
    }
  }

  async function readUnindexed(number: BlockNumber): Promise<void> {
    const found = await readBlock(number);
    if (found.kind === 'block') index.addRepaired(number, readEnvelopeIds(crypto, found.bytes));
  }

  async function readBlock(number: BlockNumber): Promise<BlockReadResult> {
    if (number >= store.height) return { kind: 'missing' };
    if (store.isPruned(number)) return { kind: 'pruned' };
    const recent = store.fromMemory(number);
    if (recent !== undefined) return { kind: 'block', bytes: recent };
    return readFromDisk(number);
  }

  /** `onDamaged` is also called for a config block that is restored at once. */
  async function readFromDisk(
    number: BlockNumber,
    onDamaged?: (why: string) => void,
  ): Promise<BlockReadResult> {
    const [entry] = await chain.entries(number, number + 1);
    const why = entryError(crypto, entry);
    if (why === undefined) {
      // The disk may have failed only for a moment. A block that the index lacks still needs its repair.
      if (store.damagedBlocks.has(number) && !index.missingBlocks.has(number))
        store.damagedBlocks.delete(number);
      return { kind: 'block', bytes: entry!.bytes };
    }
    if (store.isPruned(number)) return { kind: 'pruned' };
    onDamaged?.(why);
    const config = await restoreConfigBlock(number, why);
    if (config !== undefined) return { kind: 'block', bytes: config };
    if (store.isPruned(number)) return { kind: 'pruned' };
    store.damagedBlocks.set(number, why);
    for (const callback of damageCallbacks) callback(number, why);
    return { kind: 'damaged', why };
  }

  /**
   * The database has a second copy of each config block, since an orderer needs the configs to verify
   * what other orderers send for a repair.
   */
  async function restoreConfigBlock(
    number: BlockNumber,
    why: string,
  ): Promise<Uint8Array | undefined> {
    const bytes = await chain.configBlock(number);
    const [record] = bytes === undefined ? [] : await chain.records(number, number + 1);
    if (bytes === undefined || record === undefined) return undefined;
    const [headerHash, envelopeIds] = [fromHex(record.hash)!, readEnvelopeIds(crypto, bytes)];
    const outcome = await store.repair({ number, headerHash, parts: [bytes], envelopeIds }).then(
      () => 'restored it from the database',
      ({ message }: Error) => `the database has it, but no copy was written: ${message}`,
    );
    onNote(`config block ${number} is damaged (${why}): ${outcome}`);
    return bytes;
  }

  async function readBlocks(
    from: BlockNumber,
    countMax: number,
    bytes: number,
  ): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    const end = Math.min(from + countMax, store.height);
    let length = 0;
    while (from + blocks.length < end && length < bytes) {
      const next = from + blocks.length;
      // Estimate the number of blocks that fit from the size of those read so far.
      const expectedCount =
        length === 0 ? 4 : Math.ceil(((bytes - length) * blocks.length) / length);
      const nextBlocks = await readConsecutive(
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

  async function readConsecutive(
    from: BlockNumber,
    to: BlockNumber,
  ): Promise<readonly Uint8Array[]> {
    if (store.isPruned(from)) return [];
    const recent = store.fromMemory(from);
    if (recent !== undefined) return [recent];
    const entries =
      from < store.oldest ? [] : await chain.entries(from, Math.min(to, store.durableHeight));
    const written = intactBlocks(crypto, entries);
    if (written.length > 0) return written;
    // Either it is a kept block, or this call reports it as damaged.
    const found = await readBlock(from);
    return found.kind === 'block' ? [found.bytes] : [];
  }

  return {
    onDamage(callback) {
      damageCallbacks.add(callback);
      void readAllUnindexed();
      return () => damageCallbacks.delete(callback);
    },

    block: readBlock,
    peekBlock: (number) => (number < store.height ? store.recent.peek(number) : undefined),
    blocks: readBlocks,

    async blocksInto(from, countMax, buffer) {
      const to = Math.min(from + countMax, store.durableHeight);
      const isOnDisk = from >= store.oldest && from < to && !store.recent.has(from);
      const entries = isOnDisk ? await chain.entriesInto(from, to, buffer) : [];
      const blocks = intactBlocks(crypto, entries);
      const areIntact = blocks.length > 0 && blocks.length === entries.length;
      if (areIntact) return blocks;
      const copies = await readBlocks(from, countMax, buffer.length / 2);
      const isLastLarge = copies.length > 1 && copies.at(-1)!.length > buffer.length / 2;
      return isLastLarge ? copies.slice(0, -1) : copies;
    },

    async scrub(progress, from = 0, countMax = Number.POSITIVE_INFINITY) {
      await chain.closeReadFiles();
      const kept = [...store.kept].filter((number) => number >= from).sort((a, b) => a - b);
      const first = Math.max(from, store.oldest);
      const blocks = Math.min(countMax, kept.length + Math.max(0, store.height - first));
      let damaged = 0;
      const check = async (row: number) => {
        const number = kept[row] ?? first + row - kept.length;
        let damage: string | undefined;
        const found = store.waiting.has(number)
          ? undefined
          : await readFromDisk(number, (why) => (damage = why));
        if (found?.kind === 'damaged') damaged += 1;
        return { number, damage };
      };
      for (let row = 0; row < blocks; row += concurrentChecks) {
        const length = Math.min(concurrentChecks, blocks - row);
        const results = await Promise.all(Array.from({ length }, (_, i) => check(row + i)));
        for (const { number, damage } of results) progress(number, damage);
      }
      return { blocks, damaged };
    },
  };
}
