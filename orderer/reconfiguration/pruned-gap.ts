/**
 * Handles the case that another orderer has pruned the next block that this one needs (protocol.md §9). The ledger
 * then *skips* the gap: it deletes its blocks except for the configs, and continues at the oldest block of that
 * source.
 *
 * A skip loses blocks, so it should happen only if it is needed. That is certain if b+1 orderers have pruned as far.
 * If fewer claim that, the remaining orderers first get some time to deliver the missing blocks.
 *
 * A skip must also not go too far, or this orderer would lack the envelope IDs with which it finds duplicates. The
 * source has to prove that (`pruning/proven-start.ts`), even if b+1 agree: b comes from the config in this ledger,
 * which may be outdated. The sources are tried in parallel, so a slow one delays no other.
 *
 * The exact conditions follow. In them, *enough* orderers are b+1, and at least half of those that this one reaches.
 *
 * - Enough have pruned as far. Or not enough offer the next block, and their pace would not close the gap in ten
 *   seconds.
 * - The channel allows pruning, the oldest block is not above the horizon, and the source shows a summary above it.
 *   If enough have pruned as far, or the channel allowed pruning without `hardened`, the source may instead show the
 *   certified blocks that are remembered at the settled height. If both hold, it need show neither.
 *
 * A summary counts only once the ledger has its last block. An orderer that does not vote needs that block, and the
 * oldest one, confirmed like any fetched block (`fetch-guard.ts`), because a restart may have abandoned them.
 */

import type { VerifiedChainStart } from '../../client/light/chain-start.ts';
import { witnessCount } from '../../client/light/witnesses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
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
  /** Returns how many of these blocks are known not to be abandoned by a restart (`fetch-guard.ts`). */
  readonly confirm?: (
    blocks: readonly Pick<NewBlock, 'number' | 'headerHash'>[],
    configs: readonly ChannelConfig[],
  ) => Promise<number>;
  /** False for an orderer that keeps the whole chain: it waits for a source that has it. */
  readonly mayPrune?: (() => boolean) | undefined;
};

/** A source claims to have the blocks from `chain.oldest` to `height`, exclusive. */
type Offer = {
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

/**
 * The other sources get `firstTicks` to begin delivering the blocks of a gap, and `ticksMax` more to deliver all. They
 * are too slow as soon as they fall behind that pace.
 */
const closing = { firstTicks: 100, ticksMax: 1_000 };
/** Pause after an attempt. Each consecutive failure doubles it. */
const pauseTicks = { first: 2, max: 128 };

export class PrunedGap {
  readonly #dependencies: PrunedGapDependencies;
  readonly #onSkipped: () => void;
  readonly #gaps = new Map<PrunedSource, Gap>();
  /** The sources with a running attempt. */
  readonly #attempts = new Set<PrunedSource>();
  /** True if so many orderers have pruned the next block that one of them is correct. */
  #isConfirmed = false;
  /** The skip that is being written to the disk. No source can delay it, so other attempts may wait for it. */
  #writing: Promise<void> | undefined;
  #isClosed = false;
  #hasWarned = false;

  /** `onSkipped` is called when the ledger has its new height. */
  constructor(dependencies: PrunedGapDependencies, onSkipped: () => void) {
    this.#dependencies = dependencies;
    this.#onSkipped = onSkipped;
  }

  /** True while a skip is being written, or is certainly needed. */
  get isBusy(): boolean {
    return this.isSkipping || this.#isConfirmed;
  }

  /** True while a skip is being written. */
  get isSkipping(): boolean {
    return this.#writing !== undefined;
  }

  /** True while the other sources still have time to close a gap. That time passes only with calls of `tick`. */
  get isMeasuring(): boolean {
    return [...this.#gaps.values()].some(({ ticks }) => ticks < closing.ticksMax);
  }

  tick(offers: readonly Offer[]): void {
    const { store, configs } = this.#dependencies;
    const pruned = offers.filter(({ chain: { oldest = 0 } }) => oldest > store.height);
    for (const source of this.#gaps.keys())
      if (source.oldest! <= store.height) this.#gaps.delete(source);
    for (const gap of this.#gaps.values()) gap.ticks++;
    this.#isConfirmed = false;
    if (pruned.length === 0) return;
    const mayPrune = this.#dependencies.mayPrune?.() ?? false;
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

  /**
   * Counts several addresses of one consenter once. A liar cannot add addresses, because they come only from the
   * config and from the settings of this orderer.
   */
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
    // Only failures 4, 8, 16 and so on are logged. A few are normal, because the source goes on pruning.
    if (gap.failures < 4 || !Number.isInteger(Math.log2(gap.failures)) || this.#isClosed) return;
    const message = 'chain follower: pruned blocks not skipped';
    this.#dependencies.log({ level: 'warn', message, from: chain.name, why });
  }

  /** False if a restart may have abandoned the oldest block of this source. */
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

  /** Verifies the claim of this source, and skips to its oldest block. Returns the reason if that is refused. */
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
      // The summary of an abandoned chain has valid signatures, too, but lacks the envelope IDs of the present one.
      const last = { number: summary.height - 1, headerHash: summary.tip };
      if ((await confirm([last], start.configs)) === 0)
        return `too few orderers confirm block ${last.number}`;
    }
    const claim = { height, hasSummary, claimants };
    const doubt = await proveStart(this.#dependencies, source, start, claim);
    if (doubt !== undefined) return doubt;
    const own = await configs.readBlocksToKeep(crypto, store, from, start.configBlocks);
    if (own === undefined) return 'a block to keep is damaged in the ledger';
    // This attempt waits for another skip. If it gave up, a liar could defeat each one by a skip of a single block.
    while (this.isSkipping) await this.#writing;
    if (this.#isClosed || store.height >= oldest) return undefined;
    const write = async (): Promise<void> => {
      if (hasSummary) await summaries.keep(summary);
      // The ledger has its new height before `prune` resolves, and any download may then verify the next block.
      for (const config of start.configs) configs.add(config);
      await store.prune({ ...start, kept: [...own, ...start.kept] });
    };
    this.#writing = write().finally(() => {
      this.#writing = undefined;
    });
    await this.#writing;
    // If this source has sent no summary, the other orderers are asked for one.
    summaries.want(oldest + 1);
    log({ level: 'info', message: 'chain follower: skipped pruned blocks', from, oldest });
    this.#onSkipped();
    return undefined;
  }
}
