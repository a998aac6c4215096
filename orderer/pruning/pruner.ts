/**
 * Deletes the oldest blocks of the ledger by age or size. Whatever the limits are, it keeps:
 *
 * - block 0, the config blocks, and the block before each (`client/light/chain-start.ts`)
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
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { TransparencyLog } from '../../proofs/log/transparency-log.ts';
import type { Services } from '../services/services.ts';

/** Blocks beyond either limit are deleted. `bytes`: those of the files of blocks. */
export type Retention = { readonly ageMs?: number; readonly bytes?: number };

/** Unless it is `pruned`, it says why nothing was deleted. */
export type PruningResult =
  | { readonly kind: 'pruned' | 'forbidden' | 'damaged' }
  /** The channel needs this many newest blocks, and this many transactions before them. */
  | { readonly kind: 'needed'; readonly blocks: number; readonly transactions: number };

export type PrunerDependencies = Pick<
  Services,
  'crypto' | 'store' | 'configs' | 'clock' | 'log'
> & {
  readonly transparencyLog?: Pick<TransparencyLog, 'beforePruning' | 'afterPruning'>;
};

const recordsPerRead = 256;
const searchesPerRange = 8;

const newestBlocksNeeded = ({ strictBlocks, window }: ChannelSettings): number =>
  (strictBlocks ? 3 : 2) * window;

export class Pruner {
  readonly #dependencies: PrunerDependencies;
  /** The last search. The blocks below its result are never needed again. */
  #search = { firstNeeded: 0, configBlock: 0, nextHeight: 0 };
  #hasWarned = false;

  constructor(dependencies: PrunerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Deletes the oldest file of blocks, and further ones of up to `bytes` together, as `prune` does. */
  async pruneOldest(bytes: number): Promise<PruningResult> {
    const [first] = await this.#dependencies.store.pruningPoints();
    return this.prune({ bytes: (first?.bytes ?? Number.POSITIVE_INFINITY) - bytes });
  }

  /** Deletes what is due. While a block that it needs is damaged, it deletes nothing. One call at a time. */
  async prune(retention: Retention): Promise<PruningResult> {
    const { crypto, store, configs, transparencyLog, log } = this.#dependencies;
    if (configs.unreadableBlocks.length > 0) return { kind: 'damaged' };
    const due = await this.#findDuePoints(retention);
    const { settings } = configs.at(store.durableHeight);
    if (settings.pruning === 'forbidden') {
      if (due.length > 0) this.#warnOnce();
      return { kind: 'forbidden' };
    }
    if (due.length > 0) await this.#searchIfDue();
    const oldest = due.findLast((number) => number <= this.#search.firstNeeded);
    if (oldest === undefined) {
      const blocks = newestBlocksNeeded(settings);
      return { kind: 'needed', blocks, transactions: settings.duplicateWindow };
    }
    const first = await this.#read(oldest);
    const kept = first && (await configs.readBlocksToKeep(crypto, store, oldest));
    if (first === undefined || kept === undefined) return { kind: 'damaged' };
    await transparencyLog?.beforePruning(oldest);
    await store.prune({ oldest, previousHash: first.header.previousHash, kept });
    if (retention.bytes !== undefined) await transparencyLog?.afterPruning(retention.bytes);
    log({ level: 'info', message: 'old blocks pruned', oldest });
    return { kind: 'pruned' };
  }

  #warnOnce(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const why = 'the channel forbids it: run `verbatim network settings pruning=allowed`';
    this.#dependencies.log({ level: 'warn', message: 'old blocks are not pruned', why });
  }

  /** A search reads the record of every needed block, so the next one waits for new blocks or settings. */
  async #searchIfDue(): Promise<void> {
    const { store, configs } = this.#dependencies;
    const configBlock = configs.at(store.durableHeight).block;
    if (store.durableHeight < this.#search.nextHeight && configBlock === this.#search.configBlock)
      return;
    const firstNeeded = await this.#findFirstNeeded();
    const needed = store.durableHeight - firstNeeded;
    const nextHeight = store.durableHeight + Math.floor(needed / searchesPerRange);
    this.#search = { firstNeeded, configBlock, nextHeight };
  }

  /** The pruning points before which all blocks are beyond a limit, ascending. */
  async #findDuePoints(retention: Retention): Promise<BlockNumber[]> {
    const { bytes: bytesMax = Number.POSITIVE_INFINITY, ageMs } = retention;
    const due: BlockNumber[] = [];
    for (const { number, bytes } of await this.#dependencies.store.pruningPoints()) {
      if (bytes < bytesMax && !(await this.#isExpired(number - 1, ageMs))) break;
      due.push(number);
    }
    return due;
  }

  async #isExpired(number: BlockNumber, ageMs = Number.POSITIVE_INFINITY): Promise<boolean> {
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
    const { settings } = configs.at(store.durableHeight);
    const { window, duplicateWindow } = settings;
    const horizon = store.durableHeight - newestBlocksNeeded(settings);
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
