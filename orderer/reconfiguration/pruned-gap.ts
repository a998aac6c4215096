/**
 * Continues the ledger at the oldest block of other orderers, if they have pruned the next one that
 * this orderer needs (protocol.md §9). The chain follower then fetches all blocks from there on.
 */

import { verifyChainStart } from '../../client/light/chain-start.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { BlockSource } from '../catch-up/download.ts';
import type { Services } from '../services/services.ts';

export interface PrunedSource extends BlockSource {
  readonly name: string;
  /** First block that the source has not pruned, as claimed in the last poll. */
  readonly oldest?: BlockNumber;
  /** The next config blocks after a block. Undefined if the source cannot list them. */
  configs?(after: BlockNumber): Promise<readonly Uint8Array[] | undefined>;
}

export type PrunedGapDependencies = Pick<Services, 'crypto' | 'configs' | 'store' | 'log'> & {
  readonly port: { addressesOf(consenter: Consenter): readonly string[] };
  /** False for an orderer that keeps the whole chain: it waits for a source that has it. */
  readonly mayPrune?: boolean | undefined;
};

/** Pause after an attempt. Each consecutive failure doubles it. */
const pauseTicks = { first: 2, max: 128 };
/** After this time a slow attempt is abandoned. */
const timeoutTicks = 3_000;
/** Ticks to wait for further claims, before fewer than b+1 are believed or reported in the log. */
const fewClaimsTicksMin = 20;
/** For one block, under a config that is not known yet. */
const responseBytesMax = 64 << 20;

export class PrunedGap {
  readonly #dependencies: PrunedGapDependencies;
  readonly #onSkipped: () => void;
  /** The running attempt. */
  #attempt: { isAbandoned: boolean } | undefined;
  #attempts = 0;
  #failures = 0;
  #waitTicks = 0;
  #hasWarned = false;
  #fewClaimsTicks = 0;

  /** `onSkipped` is called when the ledger has its new height. */
  constructor(dependencies: PrunedGapDependencies, onSkipped: () => void) {
    this.#dependencies = dependencies;
    this.#onSkipped = onSkipped;
  }

  get isBusy(): boolean {
    return this.#attempt !== undefined;
  }

  /** `emptySources`: those that have answered that they have only block 0. */
  tick(sources: readonly PrunedSource[], emptySources: readonly PrunedSource[] = []): void {
    if (--this.#waitTicks > 0) return;
    this.close();
    const source = this.#selectSource(sources, emptySources);
    if (source === undefined) return;
    const attempt = { isAbandoned: false };
    this.#attempt = attempt;
    this.#waitTicks = timeoutTicks;
    void this.#skip(source, attempt)
      .catch((error: Error) => error.message)
      .then((why) => {
        if (attempt.isAbandoned) return;
        this.#attempt = undefined;
        this.#failures = why === undefined ? 0 : this.#failures + 1;
        this.#waitTicks = Math.min(pauseTicks.first * 2 ** this.#failures, pauseTicks.max);
        const message = 'chain follower: pruned blocks not skipped';
        if (why !== undefined)
          this.#dependencies.log({ level: 'warn', message, from: source.name, why });
      });
  }

  close(): void {
    if (this.#attempt !== undefined) this.#attempt.isAbandoned = true;
    this.#attempt = undefined;
  }

  /**
   * Selects the sources in turn, up to the (b+1)-th highest claim. Higher claims may be false, and
   * the ledger would then lack blocks of the duplicate window.
   */
  #selectSource(
    sources: readonly PrunedSource[],
    emptySources: readonly PrunedSource[],
  ): PrunedSource | undefined {
    const { store, configs, log, mayPrune, port } = this.#dependencies;
    const { consenters, faultModel } = configs.at(store.height);
    const pruned = sources
      .filter(({ oldest = 0 }) => oldest > store.height)
      .sort((a, b) => a.oldest! - b.oldest!);
    // An orderer may have several addresses. Its highest claim counts.
    const ordererAt = (address: string) =>
      consenters.find((consenter) => port.addressesOf(consenter).includes(address)) ?? address;
    const claims = new Map(pruned.map(({ name, oldest }) => [ordererAt(name), oldest!]));
    const descending = [...claims.values()].sort((a, b) => b - a);
    const areTooFew = claims.size > 0 && claims.size <= faultModel.b;
    this.#fewClaimsTicks = areTooFew ? this.#fewClaimsTicks + 1 : 0;
    let limit = descending[faultModel.b];
    if (this.#fewClaimsTicks >= fewClaimsTicksMin) {
      // After most orderers were replaced by new ones, only the few survivors can have the chain.
      const answered = new Set([...pruned, ...emptySources].map(({ name }) => ordererAt(name)));
      const haveAllAnswered =
        answered.size >= consenters.length - 1 &&
        sources.every(({ name }) => answered.has(ordererAt(name)));
      if (store.height === 1 && haveAllAnswered) limit = descending.at(-1);
      else if (this.#fewClaimsTicks === fewClaimsTicksMin) {
        const why = `${claims.size} of the other orderers claim to have pruned block ${store.height}, and ${faultModel.b + 1} must. Start those that are down`;
        log({ level: 'warn', message: 'chain follower: pruned blocks not skipped', why });
      }
    }
    if (limit === undefined) return undefined;
    const candidates = pruned.filter(({ oldest }) => oldest! <= limit);
    if (mayPrune) return candidates[this.#attempts++ % candidates.length];
    if (!this.#hasWarned) {
      const why = `they have pruned block ${store.height}. Unless one has the whole chain, set ledger.keepDays or ledger.keepGigabytes here, too`;
      log({ level: 'warn', message: 'chain follower: other orderers lack the next block', why });
    }
    this.#hasWarned = true;
    return undefined;
  }

  /** Returns why the ledger was not changed. */
  async #skip(
    source: PrunedSource,
    attempt: { readonly isAbandoned: boolean },
  ): Promise<string | undefined> {
    const { crypto, configs, store, log } = this.#dependencies;
    if (configs.unreadableBlocks.length > 0) return 'a config block in the ledger is damaged';
    const [from, oldest] = [store.height, source.oldest!];
    const context = await configs.contextAt(crypto, store, from);
    const start = await verifyChainStart(
      context,
      from,
      oldest,
      async (number) =>
        attempt.isAbandoned ? undefined : (await source.blocks(number, 1, responseBytesMax))[0],
      (after) => (attempt.isAbandoned ? undefined : source.configs?.(after)),
    );
    if (typeof start === 'string') return start;
    const own = await configs.readBlocksToKeep(crypto, store, from, start.configBlocks);
    if (own === undefined) return 'a block to keep is damaged in the ledger';
    if (attempt.isAbandoned || store.height >= oldest) return undefined;
    await store.prune({ ...start, kept: [...own, ...start.kept] });
    for (const config of start.configs) configs.add(config);
    log({ level: 'info', message: 'chain follower: skipped pruned blocks', from, oldest });
    this.#onSkipped();
    return undefined;
  }
}
