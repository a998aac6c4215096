/**
 * Continues the ledger at the oldest block of another orderer, if that one has pruned the next block that this orderer
 * needs (protocol.md §9). The chain follower then fetches all blocks from there on.
 *
 * A liar could claim an oldest block so high that this orderer would lack the envelope IDs with which it finds duplicates.
 * So the source must prove that the skip is safe (`pruning/proven-start.ts`). It would not suffice to count claims,
 * because the config in this ledger may be so old that it allows for no liar.
 *
 * A skip also deletes the own blocks. So it happens at once only if b+1 orderers have pruned as far, and otherwise if the
 * others do not close the gap in time. Each source has its own attempt, so a slow one delays no other.
 */

import type { VerifiedChainStart } from '../../client/light/chain-start.ts';
import { witnessCount } from '../../client/light/witnesses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import {
  fetchSummaryFor,
  type PrunedSource,
  proveStart,
  readStart,
} from '../pruning/proven-start.ts';
import type { Summaries } from '../pruning/summaries.ts';
import type { Services } from '../services/services.ts';
import { readHeaders } from './anchor-search.ts';

export type PrunedGapDependencies = Pick<Services, 'crypto' | 'configs' | 'store' | 'log'> & {
  readonly summaries: Pick<Summaries, 'keep' | 'want'>;
  readonly port: { addressesOf(consenter: Consenter): readonly string[] };
  /** See `FetchGuard`. */
  readonly confirm?: (
    blocks: readonly Pick<NewBlock, 'number' | 'headerHash'>[],
    configs: readonly ChannelConfig[],
  ) => Promise<number>;
  /** False for an orderer that keeps the whole chain: it waits for a source that has it. */
  readonly mayPrune?: boolean | undefined;
};

/** A source claims to have the blocks from its `oldest` up to, and without, `height`. */
export type Offer = {
  readonly chain: PrunedSource;
  readonly height: number;
  /** True if that height is above the ledger's, and the source has not refused the next block. */
  readonly hasNext: boolean;
};

/** The blocks between the ledger and the oldest block of one source. */
type Gap = {
  /** The height of the ledger when the source first claimed a gap, and the ticks since then. */
  readonly from: BlockNumber;
  ticks: number;
  /** The next attempt may begin when `ticks` has reached this. */
  dueTicks: number;
  failures: number;
};

/** Other sources have this time to close a gap. After `firstTicks` they must keep the pace for that. */
const closing = { firstTicks: 100, ticksMax: 1_000 };
/** Pause after an attempt. Each consecutive failure doubles it. */
const pauseTicks = { first: 2, max: 128 };

export class PrunedGap {
  readonly #dependencies: PrunedGapDependencies;
  readonly #onSkipped: () => void;
  readonly #gaps = new Map<PrunedSource, Gap>();
  /** The sources with a running attempt. */
  readonly #attempts = new Set<PrunedSource>();
  #isConfirmed = false;
  /** The skip that is being written. It waits only for the disk, and for no source. */
  #writing: Promise<void> | undefined;
  #isClosed = false;
  #hasWarned = false;

  /** `onSkipped` is called when the ledger has its new height. */
  constructor(dependencies: PrunedGapDependencies, onSkipped: () => void) {
    this.#dependencies = dependencies;
    this.#onSkipped = onSkipped;
  }

  /** True during a skip, and while so many orderers have pruned the next block that one of them is correct. */
  get isBusy(): boolean {
    return this.isSkipping || this.#isConfirmed;
  }

  /** True while the ledger may have its new height, and the configs of the skipped blocks are not in force yet. */
  get isSkipping(): boolean {
    return this.#writing !== undefined;
  }

  /** True while the pace of the other sources is measured in ticks. */
  get isMeasuring(): boolean {
    return [...this.#gaps.values()].some(({ ticks }) => ticks < closing.ticksMax);
  }

  tick(offers: readonly Offer[]): void {
    const { store, configs, mayPrune = false } = this.#dependencies;
    const pruned = offers.filter(({ chain: { oldest = 0 } }) => oldest > store.height);
    for (const source of this.#gaps.keys())
      if (source.oldest! <= store.height) this.#gaps.delete(source);
    for (const gap of this.#gaps.values()) gap.ticks++;
    this.#isConfirmed = false;
    if (pruned.length === 0) return;
    const needed = witnessCount(configs.at(store.height), this.#countOrderers(offers));
    this.#isConfirmed = mayPrune && this.#countOrderers(pruned) >= needed;
    const complete = offers.filter((offer) => offer.hasNext && !pruned.includes(offer));
    const isOffered = this.#countOrderers(complete) >= needed;
    for (const offer of pruned) {
      const { chain } = offer;
      const gap = this.#gaps.get(chain) ?? {
        from: store.height,
        ticks: 0,
        dueTicks: 0,
        failures: 0,
      };
      this.#gaps.set(chain, gap);
      if (this.#attempts.has(chain) || gap.ticks < gap.dueTicks) continue;
      const claimants = this.#countOrderers(
        pruned.filter((other) => other.chain.oldest! >= chain.oldest!),
      );
      const isConfirmed = claimants >= needed;
      const closedShare = (store.height - gap.from) / (chain.oldest! - gap.from);
      const isSlow = closedShare < (gap.ticks - closing.firstTicks) / closing.ticksMax;
      if (!isConfirmed && (isOffered || !isSlow)) continue;
      if (mayPrune) void this.#attempt(offer, gap, isConfirmed ? claimants : 0);
      else if (isConfirmed || closedShare === 0) this.#warnOnce();
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  /** An orderer may have several addresses. Each comes from a config or from the own settings, and none from a source. */
  #countOrderers(offers: readonly Offer[]): number {
    const { store, configs, port } = this.#dependencies;
    const { consenters } = configs.at(store.height);
    const orderers = offers.map(
      ({ chain: { name } }) =>
        consenters.find((consenter) => port.addressesOf(consenter).includes(name)) ?? name,
    );
    return new Set(orderers).size;
  }

  #warnOnce(): void {
    const { store, log } = this.#dependencies;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const why = `they have pruned block ${store.height}. Unless one has the whole chain, set ledger.keepDays or ledger.keepGigabytes here, too`;
    log({ level: 'warn', message: 'chain follower: other orderers lack the next block', why });
  }

  async #attempt({ chain, height }: Offer, gap: Gap, claimants: number): Promise<void> {
    this.#attempts.add(chain);
    const why = await this.#skip(chain, height, claimants).catch((error: Error) => error.message);
    this.#attempts.delete(chain);
    gap.failures = why === undefined ? 0 : gap.failures + 1;
    gap.dueTicks = gap.ticks + Math.min(pauseTicks.first * 2 ** gap.failures, pauseTicks.max);
    // The first failures are no fault: the source has often pruned further since its claim.
    if (gap.failures < 4 || !Number.isInteger(Math.log2(gap.failures)) || this.#isClosed) return;
    const message = 'chain follower: pruned blocks not skipped';
    this.#dependencies.log({ level: 'warn', message, from: chain.name, why });
  }

  /** False if a restart may have abandoned the chain that begins there. */
  async #isCurrent(
    source: PrunedSource,
    { oldest, previousHash, configs }: VerifiedChainStart,
  ): Promise<boolean> {
    const { crypto, confirm } = this.#dependencies;
    if (confirm === undefined) return true;
    const [first] = await readHeaders(crypto, source, oldest, 1);
    if (first === undefined || !equalBytes(first.previousHash, previousHash)) return false;
    return (await confirm([{ number: oldest, headerHash: first.hash }], configs)) > 0;
  }

  /** Returns why the source could not be used. */
  async #skip(
    source: PrunedSource,
    height: number,
    claimants: number,
  ): Promise<string | undefined> {
    const { crypto, configs, store, summaries, confirm, log } = this.#dependencies;
    if (configs.unreadableBlocks.length > 0) return 'a config block in the ledger is damaged';
    const [from, oldest] = [store.height, source.oldest!];
    const start = await readStart(
      source,
      await configs.contextAt(crypto, store, from),
      from,
      oldest,
    );
    if (typeof start === 'string') return start;
    if (!(await this.#isCurrent(source, start))) return `too few orderers confirm block ${oldest}`;
    const summary = await fetchSummaryFor(crypto, source, start);
    const hasSummary = typeof summary !== 'string';
    if (hasSummary && confirm !== undefined) {
      // With the summary of abandoned blocks, a liar could prove a start that no summary of the present chain covers.
      const last = { number: summary.height - 1, headerHash: summary.tip };
      if ((await confirm([last], start.configs)) === 0)
        return `too few orderers confirm block ${last.number}`;
    }
    const claim = { height, hasSummary, claimants };
    const doubt = await proveStart(this.#dependencies, source, start, claim);
    if (doubt !== undefined) return doubt;
    const own = await configs.readBlocksToKeep(crypto, store, from, start.configBlocks);
    if (own === undefined) return 'a block to keep is damaged in the ledger';
    // If this attempt ended instead, a liar could void it again and again by skips of one block.
    while (this.isSkipping) await this.#writing;
    if (this.#isClosed || store.height >= oldest) return undefined;
    const write = async (): Promise<void> => {
      if (hasSummary) await summaries.keep(summary);
      await store.prune({ ...start, kept: [...own, ...start.kept] });
      for (const config of start.configs) configs.add(config);
    };
    this.#writing = write().finally(() => {
      this.#writing = undefined;
    });
    await this.#writing;
    // A liar may have withheld the summary that the correct orderers have.
    summaries.want(oldest + 1);
    log({ level: 'info', message: 'chain follower: skipped pruned blocks', from, oldest });
    this.#onSkipped();
    return undefined;
  }
}
