/**
 * Deletes the oldest blocks of the ledger by age or size. Whatever the limits are, it keeps:
 *
 * - block 0, the config blocks, and the block before each (`client/light/chain-start.ts`)
 * - the newest two windows of blocks, from which an orderer continues after a start or catches up (`blocks/horizon.ts`)
 * - the blocks from the newest summary on, which has the IDs of the earlier ones (`summary.ts`)
 * - the blocks since this orderer admitted envelopes that still wait for their decision
 * - the snapshots of the coordination service, and the blocks after them (`gateway-blocks.ts`)
 *
 * If the channel has no summaries, the blocks with the remembered IDs stay whole.
 *
 * The channel must allow pruning, although each orderer has its own limits. All orderers must find the
 * same duplicates, so the window may not grow over blocks that some have deleted, and only a rule for
 * configs can ensure that. Allowing it cannot be undone.
 */
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { PruningPoint } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { TransparencyLog } from '../../proofs/log/transparency-log.ts';
import { findBlockBeforeWindow } from '../blocks/duplicate-window.ts';
import type { Services } from '../services/services.ts';
import type { Sizing } from './disk-budget.ts';
import { GatewayBlocks } from './gateway-blocks.ts';
import type { Summaries } from './summaries.ts';

/** Blocks beyond either limit are deleted. `bytes`: those of the files of blocks. */
export type Retention = { readonly ageMs?: number; readonly bytes?: number };

/** Unless it is `pruned`, it says why nothing was deleted. */
export type PruningResult =
  | { readonly kind: 'pruned' | 'forbidden' | 'damaged' }
  | { readonly kind: 'unsigned'; readonly why: string }
  | NeededBlocks;

/** The channel needs this many newest blocks, and this many transactions before them. */
export type NeededBlocks = Sizing & {
  readonly kind: 'needed';
  readonly blocks: number;
  readonly transactions: number;
  /** True if older blocks stay only for the coordination service. */
  readonly isForGateways: boolean;
};

type PrunerDependencies = Pick<Services, 'crypto' | 'store' | 'configs' | 'clock' | 'log'> & {
  readonly summaries: Pick<Summaries, 'current' | 'nextHeight' | 'isRequired' | 'request' | 'want'>;
  readonly transparencyLog?: Pick<TransparencyLog, 'beforePruning' | 'afterPruning'>;
  /** See `Channel.firstBlockToSearch`. */
  readonly firstBlockToSearch?: () => BlockNumber;
};

const searchesPerRange = 8;

const newestBlocksNeeded = ({ strictBlocks, window }: ChannelSettings): number =>
  (strictBlocks ? 3 : 2) * window;

export class Pruner {
  readonly #dependencies: PrunerDependencies;
  /** The last search for the first block with a remembered ID. */
  #search = { firstNeeded: 0, configBlock: 0, nextHeight: 0 };
  readonly #gatewayBlocks: GatewayBlocks;
  #hasWarned = false;

  constructor(dependencies: PrunerDependencies) {
    this.#dependencies = dependencies;
    this.#gatewayBlocks = new GatewayBlocks(dependencies.store);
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
    const config = configs.at(store.durableHeight);
    if (config.settings.pruning === 'forbidden') {
      if (due.length > 0) this.#warnOnce();
      return { kind: 'forbidden' };
    }
    const oldest = await this.#selectOldest(due, config, Number.isFinite(retention.bytes));
    if (typeof oldest !== 'number') return oldest;
    // The record of a block outlasts its damage.
    const [first] = await store.records(oldest, 1);
    const kept = first && (await configs.readBlocksToKeep(crypto, store, oldest));
    if (first === undefined || kept === undefined) return { kind: 'damaged' };
    await transparencyLog?.beforePruning(oldest);
    await store.prune({ oldest, previousHash: first.header.previousHash, kept });
    if (retention.bytes !== undefined) await transparencyLog?.afterPruning(retention.bytes);
    log({ level: 'info', message: 'old blocks pruned', oldest });
    return { kind: 'pruned' };
  }

  /** The last of these points up to which blocks may go, or why there is none. */
  async #selectOldest(
    due: readonly PruningPoint[],
    { settings, consenters }: ChannelConfig,
    isForDisk: boolean,
  ): Promise<BlockNumber | PruningResult> {
    const { store, summaries } = this.#dependencies;
    const lastUpTo = (limit: BlockNumber) => due.findLast(({ number }) => number <= limit)?.number;
    if (due.length > 0) await this.#searchIfDue();
    const { firstNeeded } = this.#search;
    const needsWhole = {
      kind: 'needed',
      blocks: newestBlocksNeeded(settings),
      transactions: settings.duplicateWindow,
      isForGateways: false,
      settings,
      ordererCount: consenters.length,
    } as const;
    if (!settings.hardened) return lastUpTo(firstNeeded) ?? needsWhole;

    const limit = Math.min(summaries.nextHeight - 1, store.durableHeight - 2 * settings.window);
    const settled = due.filter(({ number }) => number <= limit);
    const wanted =
      (await this.#gatewayBlocks.selectOldest(settled, firstNeeded, settings)) ??
      (isForDisk ? await this.#gatewayBlocks.selectForDiskLimit(settled, settings) : undefined);
    if (wanted === undefined) {
      const isForGateways = settled.length > 0;
      return { ...needsWhole, blocks: 2 * settings.window, transactions: 0, isForGateways };
    }
    const findCovered = () => lastUpTo(Math.min(wanted, (summaries.current?.height ?? 0) - 1));
    summaries.want(wanted + 1);
    if (!summaries.isRequired)
      return findCovered() ?? lastUpTo(Math.min(wanted, firstNeeded)) ?? needsWhole;
    const why = findCovered() === undefined ? await summaries.request(wanted + 1) : undefined;
    return findCovered() ?? { kind: 'unsigned', why: why ?? 'the config has changed' };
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
  async #findDuePoints(retention: Retention): Promise<PruningPoint[]> {
    const { bytes: bytesMax = Number.POSITIVE_INFINITY, ageMs } = retention;
    const { store, firstBlockToSearch } = this.#dependencies;
    const last = firstBlockToSearch?.() ?? Number.POSITIVE_INFINITY;
    const due: PruningPoint[] = [];
    for (const { number, bytes } of await store.pruningPoints()) {
      if (number > last) break;
      const isDue = bytes >= bytesMax || (await this.#isExpired(number - 1, ageMs));
      if (isDue === false) break;
      if (isDue) due.push({ number, bytes });
    }
    return due;
  }

  /** Undefined if the block and its record are lost. A later block then decides. */
  async #isExpired(
    number: BlockNumber,
    ageMs = Number.POSITIVE_INFINITY,
  ): Promise<boolean | undefined> {
    if (!Number.isFinite(ageMs)) return false;
    const [record] = await this.#dependencies.store.records(number, 1);
    const certificate = record && parseCertificate(record.metadata);
    if (certificate === undefined) return undefined;
    // Block 0 has no agreed time.
    const timeMs = parseConsenterMetadata(certificate.consenterMetadata)?.timeMs ?? 0;
    return timeMs < this.#dependencies.clock() - ageMs;
  }

  /** The first block that is read for the IDs that are remembered two windows before the end. */
  async #findFirstNeeded(): Promise<BlockNumber> {
    const { store, configs } = this.#dependencies;
    const { settings } = configs.at(store.durableHeight);
    const { window, duplicateWindow } = settings;
    const horizon = store.durableHeight - newestBlocksNeeded(settings);
    const first = await findBlockBeforeWindow(
      store,
      store.durableHeight - 2 * window,
      duplicateWindow,
    );
    return Math.max(store.oldest, Math.min(first ?? 0, horizon));
  }
}
