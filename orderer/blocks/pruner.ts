/**
 * Deletes the oldest blocks of the ledger by age or size. Whatever the limits are, it keeps:
 *
 * - block 0, the config blocks, and the block before each (`orderer/epoch/chain-start.ts`)
 * - the blocks from the stable checkpoint on, and before that checkpoint the duplicate window and the blocks
 *   that `stale-batches.ts` searches. An orderer needs them to continue after a start, and so does one that
 *   catches up from this one.
 *
 * The channel must allow pruning, although each orderer has its own limits. All orderers must find the
 * same duplicates, so the window may not grow over blocks that some have deleted, and only a rule for
 * configs can ensure that. Allowing it cannot be undone.
 */
import { parseRawDataBlock, type RawDataBlock } from '../../ledger/block.ts';
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { Services } from '../services/services.ts';

/** Blocks beyond either limit are deleted. Infinity is no limit. */
export type Retention = { readonly ageMs: number; readonly bytes: number };

export type PrunerDependencies = Pick<Services, 'crypto' | 'store' | 'configs' | 'clock' | 'log'>;

const recordsPerRead = 256;
const searchesPerRange = 8;

export class Pruner {
  readonly #retention: Retention;
  readonly #dependencies: PrunerDependencies;
  /** The result of the last search. The blocks below it are never needed again. */
  #firstNeeded = 0;
  #nextSearchHeight = 0;
  #hasWarned = false;

  constructor(retention: Retention, dependencies: PrunerDependencies) {
    this.#retention = retention;
    this.#dependencies = dependencies;
  }

  /** Deletes what is due. While a block that it needs is damaged, it deletes nothing. */
  async prune(): Promise<void> {
    const { crypto, store, configs, log } = this.#dependencies;
    if (configs.unreadableBlocks.length > 0) return;
    const due = await this.#findDuePoints();
    if (due.length === 0 || !this.#isAllowed()) return;
    if (store.durableHeight >= this.#nextSearchHeight) {
      this.#firstNeeded = await this.#findFirstNeeded();
      // A search reads the record of every needed block, so the next one waits for new blocks.
      const needed = store.durableHeight - this.#firstNeeded;
      this.#nextSearchHeight = store.durableHeight + Math.floor(needed / searchesPerRange);
    }
    const oldest = due.findLast((number) => number <= this.#firstNeeded);
    const first = oldest === undefined ? undefined : await this.#read(oldest);
    if (oldest === undefined || first === undefined) return;
    const kept = await configs.readBlocksToKeep(crypto, store, oldest);
    if (kept === undefined) return;
    await store.prune({ oldest, previousHash: first.header.previousHash, kept });
    log({ level: 'info', message: 'old blocks pruned', oldest });
  }

  #isAllowed(): boolean {
    const { store, configs, log } = this.#dependencies;
    if (configs.at(store.durableHeight).settings.pruning === 'allowed') return true;
    if (!this.#hasWarned) {
      const why = 'the channel forbids it: run `verbatim network settings pruning=allowed`';
      log({ level: 'warn', message: 'old blocks are not pruned', why });
    }
    this.#hasWarned = true;
    return false;
  }

  /** The pruning points before which all blocks are beyond a limit, ascending. */
  async #findDuePoints(): Promise<BlockNumber[]> {
    const due: BlockNumber[] = [];
    for (const { number, bytes } of await this.#dependencies.store.pruningPoints()) {
      if (bytes < this.#retention.bytes && !(await this.#isExpired(number - 1))) break;
      due.push(number);
    }
    return due;
  }

  async #isExpired(number: BlockNumber): Promise<boolean> {
    const { ageMs } = this.#retention;
    const block = Number.isFinite(ageMs) ? await this.#read(number) : undefined;
    const certificate = block && parseCertificate(block.metadata);
    if (certificate === undefined) return false;
    // Block 0 has no agreed time.
    const timeMs = parseConsenterMetadata(certificate.consenterMetadata)?.timeMs ?? 0;
    return timeMs < this.#dependencies.clock() - ageMs;
  }

  /**
   * A sequence has at most one block, and is decided at most one window above a stable checkpoint.
   * The second window is a margin: the newest stable checkpoint may not be on disk yet.
   */
  async #findFirstNeeded(): Promise<BlockNumber> {
    const { store, configs } = this.#dependencies;
    const { window, duplicateWindow, strictBlocks } = configs.at(store.durableHeight).settings;
    const horizon = store.durableHeight - (strictBlocks ? 3 : 2) * window;
    let envelopes = 0;
    for (let to = store.durableHeight - 2 * window; to > store.oldest; to -= recordsPerRead) {
      const from = Math.max(store.oldest, to - recordsPerRead);
      const records = await store.records(from, to - from);
      for (let number = to - 1; number >= from; number--) {
        envelopes += records[number - from]?.count ?? 0;
        if (envelopes > duplicateWindow) return Math.max(store.oldest, Math.min(number, horizon));
      }
    }
    return store.oldest;
  }

  async #read(number: BlockNumber): Promise<RawDataBlock | undefined> {
    const found = await this.#dependencies.store.block(number);
    return found.kind === 'block' ? parseRawDataBlock(found.bytes) : undefined;
  }
}
