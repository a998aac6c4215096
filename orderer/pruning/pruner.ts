/**
 * Deletes the oldest blocks of the ledger by age or size. Whatever the limits are, it keeps:
 *
 * - block 0, the config blocks, and the block before each (`client/light/chain-start.ts`)
 * - the newest two windows of blocks, from which an orderer continues after a start or catches up (`blocks/horizon.ts`)
 * - the blocks from the newest summary on, which has the IDs of the earlier ones (`summary.ts`)
 *
 * The blocks with the remembered IDs stay whole in two cases: if the channel has no summaries, and if gateways of the
 * coordination service write to it, because these rely on finding their snapshots there.
 *
 * The channel must allow pruning, although each orderer has its own limits. All orderers must find the
 * same duplicates, so the window may not grow over blocks that some have deleted, and only a rule for
 * configs can ensure that. Allowing it cannot be undone.
 */
import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { headerViews, parseEnvelope } from '../../ledger/envelope.ts';
import { hasBytesAt } from '../../ledger/protobuf.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { TransparencyLog } from '../../proofs/log/transparency-log.ts';
import { findBlockBeforeWindow } from '../blocks/duplicate-window.ts';
import type { Services } from '../services/services.ts';
import type { Summaries } from './summaries.ts';

/** Blocks beyond either limit are deleted. `bytes`: those of the files of blocks. */
export type Retention = { readonly ageMs?: number; readonly bytes?: number };

/** Unless it is `pruned`, it says why nothing was deleted. */
export type PruningResult =
  | { readonly kind: 'pruned' | 'forbidden' | 'damaged' }
  | { readonly kind: 'unsigned'; readonly why: string }
  /** The channel needs this many newest blocks, and this many transactions before them. */
  | { readonly kind: 'needed'; readonly blocks: number; readonly transactions: number };

export type PrunerDependencies = Pick<
  Services,
  'crypto' | 'store' | 'configs' | 'clock' | 'log'
> & {
  readonly summaries: Pick<Summaries, 'current' | 'nextHeight' | 'isRequired' | 'request' | 'want'>;
  readonly transparencyLog?: Pick<TransparencyLog, 'beforePruning' | 'afterPruning'>;
};

const blocksPerRead = 256;
const searchesPerRange = 8;
const bytesPerRead = 1 << 20;
/** The data of each transaction of a gateway begins with this (`coordination/state/operations.ts`). */
const gatewayPrefix = Buffer.from('VZK1');

function isOfGateway(block: Uint8Array): boolean {
  if (!Buffer.from(block.buffer, block.byteOffset, block.length).includes(gatewayPrefix))
    return false;
  return parseBlock(block)!.data.some((bytes) => {
    const envelope = parseEnvelope(bytes);
    const headers = envelope && headerViews(envelope.payload);
    return headers !== undefined && hasBytesAt(headers.data, 0, gatewayPrefix);
  });
}

const newestBlocksNeeded = ({ strictBlocks, window }: ChannelSettings): number =>
  (strictBlocks ? 3 : 2) * window;

export class Pruner {
  readonly #dependencies: PrunerDependencies;
  /** The last search for the first block with a remembered ID. */
  #search = { firstNeeded: 0, configBlock: 0, nextHeight: 0 };
  /** No block from the result of that search up to this one has a transaction of a gateway. */
  #scannedHeight = 0;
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
    const oldest = await this.#selectOldest(due, settings);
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
    due: readonly BlockNumber[],
    settings: ChannelSettings,
  ): Promise<BlockNumber | PruningResult> {
    const { store, summaries } = this.#dependencies;
    const lastUpTo = (limit: BlockNumber) => due.findLast((number) => number <= limit);
    if (due.length > 0) await this.#searchIfDue();
    const { firstNeeded } = this.#search;
    const [whole, blocks] = [lastUpTo(firstNeeded), newestBlocksNeeded(settings)];
    const needsWhole = { kind: 'needed', blocks, transactions: settings.duplicateWindow } as const;
    if (!settings.hardened) return whole ?? needsWhole;

    const limit = Math.min(summaries.nextHeight - 1, store.durableHeight - 2 * settings.window);
    const hasGateways = whole !== due.at(-1) && (await this.#hasGateways(firstNeeded));
    const wanted = lastUpTo(hasGateways ? Math.min(firstNeeded, limit) : limit);
    if (wanted === undefined)
      return hasGateways
        ? needsWhole
        : { kind: 'needed', blocks: 2 * settings.window, transactions: 0 };
    const findCovered = () => lastUpTo(Math.min(wanted, (summaries.current?.height ?? 0) - 1));
    summaries.want(wanted + 1);
    if (!summaries.isRequired) return findCovered() ?? whole ?? needsWhole;
    const why = findCovered() === undefined ? await summaries.request(wanted + 1) : undefined;
    return findCovered() ?? { kind: 'unsigned', why: why ?? 'the config has changed' };
  }

  /** True if a block from this one on has a transaction of a gateway. It reads the other blocks only once. */
  async #hasGateways(from: BlockNumber): Promise<boolean> {
    const { store } = this.#dependencies;
    this.#scannedHeight = Math.max(this.#scannedHeight, from, store.oldest);
    for (const { height } = store; this.#scannedHeight < height; ) {
      const blocks = await store.blocks(this.#scannedHeight, blocksPerRead, bytesPerRead);
      const found = blocks.findIndex(isOfGateway);
      // A damaged block is passed over.
      this.#scannedHeight += found >= 0 ? found : Math.max(1, blocks.length);
      if (found >= 0) return true;
    }
    return false;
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
      const isDue = bytes >= bytesMax || (await this.#isExpired(number - 1, ageMs));
      if (isDue === false) break;
      if (isDue) due.push(number);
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
