/**
 * Makes sure that no block repeats a transaction that has left the duplicate window (protocol.md §4). This is a rule
 * of the channel setting `strictBlocks`, and all replicas reach the same result.
 *
 * A decided batch is *stale* if the ledger has one of its envelopes below the window. It then takes effect without
 * any of its envelopes, and a correct origin admits them again. The filters of the ledger rule out nearly all
 * envelopes without a read. To bound the reads that a faulty origin can cause, the search ends at its first stale batch
 * in a proposal, and its further batches there count as stale, too.
 *
 * If the channel allows pruning, only the blocks from the horizon on are searched (`horizon.ts`), or their IDs in the summary.
 * For the older ones a batch names the height up to which its origin has searched its own ledger, and is stale if
 * that is below the horizon. A faulty origin can name any height. So it can repeat what lies below the horizon.
 */

import type { EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { unknownIndex } from '../../ledger/types.ts';
import type { Digest, Reference, ReplicaId, Sequence } from '../consensus/types.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Batch as WholeBatch } from '../payload/batch.ts';
import type { RememberedIds, Services } from '../services/services.ts';
import { type DuplicateWindow, indexSummary } from './duplicate-window.ts';
import { horizonOf } from './horizon.ts';

type StaleBatchesOptions = Pick<ChannelSettings, 'pruning'> & {
  readonly n: number;
};

export type StaleBatchesDependencies = Pick<
  Services,
  'onFatal' | 'trace' | 'bulk' | 'summaries'
> & {
  readonly epoch: Pick<Epoch, 'config'>;
  readonly configs: Pick<Services['configs'], 'at'>;
  readonly store: Pick<
    Services['store'],
    'height' | 'oldest' | 'mayHave' | 'transaction' | 'unindexedBlocks'
  >;
  readonly port: { scheduleTurn(): void };
};

/** Blocks from `from` up to, and without, `to`. */
type BlockRange = {
  readonly from: number;
  readonly to: number;
  /** The ledger is searched from this block on, and `summarized` has the IDs of the earlier ones. */
  readonly storedFrom: number;
  readonly summarized: EnvelopeIdTable | undefined;
};

/** What the search reads of a batch, of its decision and of the chain before it. */
type Batch = Pick<WholeBatch, 'envelopeIds' | 'searchedHeight'> & {
  readonly reference: Pick<Reference, 'origin' | 'digest' | 'count'>;
};
type Decision = { readonly sequence: Sequence };
export type SearchedTip = { readonly height: number; readonly lastConfigBlock: number };

/** A batch, and those of its envelope IDs that the filters of the ledger do not rule out. */
type Suspect = { readonly batch: Batch; readonly envelopeIds: readonly Uint8Array[] };

/** Lookups that run at a time, after the first one of a batch. */
const concurrentLookupsMax = 16;

const none: ReadonlySet<Digest> = new Set();

const digestsOf = (batches: readonly Batch[]): ReadonlySet<Digest> =>
  new Set(batches.map(({ reference }) => reference.digest));

export class StaleBatches {
  readonly #options: StaleBatchesOptions;
  readonly #dependencies: StaleBatchesDependencies;
  readonly #duplicates: DuplicateWindow;
  /** The search for the next decision. `stale` is undefined while it reads the ledger. */
  #search: { readonly decision: Decision; stale: ReadonlySet<Digest> | undefined } | undefined;
  /** Only while the horizon lies in pruned blocks, as after a start or a state transfer. */
  #index: { readonly summary: RememberedIds; readonly table: EnvelopeIdTable } | undefined;
  #marks = new Uint8Array(0);

  constructor(
    options: StaleBatchesOptions,
    dependencies: StaleBatchesDependencies,
    duplicates: DuplicateWindow,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#duplicates = duplicates;
  }

  /** True if blocks have left the duplicate window that are not certified yet, so that no search can begin. */
  awaitsCertificates({ height }: SearchedTip): boolean {
    return this.#dependencies.store.height < height - this.#duplicates.blockCount;
  }

  /** Why no search can begin for the next decision now, if that is so. */
  obstacleAt(chain: SearchedTip): string | undefined {
    const range = this.#rangeBelowWindow(chain);
    return typeof range === 'string' ? range : undefined;
  }

  /**
   * The digests of the stale ones among the batches of the next decision. Undefined if that is not known yet: call
   * again in a later turn.
   */
  find(
    decision: Decision,
    batches: readonly Batch[],
    chain: SearchedTip,
  ): ReadonlySet<Digest> | undefined {
    if (this.#search?.decision === decision) return this.#search.stale;
    const range = this.#rangeBelowWindow(chain);
    if (typeof range === 'string') {
      const { sequence } = decision;
      this.#dependencies.trace?.('decision not assembled', { reason: range, sequence });
      return undefined;
    }
    const isPruned = this.#options.pruning === 'allowed';
    const expired = batches.filter(({ searchedHeight }) => isPruned && searchedHeight < range.from);
    const suspects =
      range.from < range.to ? batches.flatMap((batch) => this.#filter(batch, range) ?? []) : [];
    if (suspects.length === 0) return expired.length === 0 ? none : digestsOf(expired);

    const { store, port, onFatal } = this.#dependencies;
    const search = { decision, stale: undefined as ReadonlySet<Digest> | undefined };
    this.#search = search;
    this.#searchLedger(batches, suspects, range).then((repeating) => {
      // The next turn searches again. A damaged block is being repaired, and a ledger that was pruned meanwhile has
      // a summary, or is so far ahead that a state transfer will skip this decision.
      if (repeating === undefined || store.oldest > range.storedFrom) {
        if (this.#search === search) this.#search = undefined;
        return;
      }
      search.stale = digestsOf([...expired, ...repeating]);
      port.scheduleTurn();
    }, onFatal);
    return undefined;
  }

  /** The blocks to search, or why that is not possible now. */
  #rangeBelowWindow({ height, lastConfigBlock }: SearchedTip): BlockRange | string {
    const { epoch, configs, store, bulk, summaries } = this.#dependencies;
    const horizon =
      this.#options.pruning === 'forbidden' ? 1 : horizonOf(height, epoch.config, configs);
    if (horizon === undefined && this.#canBeRepaired) return 'a config block is not repaired yet';
    const to = height - this.#duplicates.blockCount;
    const from = Math.min(to, horizon ?? lastConfigBlock);
    const summary = from < to && from < store.oldest ? summaries.current : undefined;
    // A summary above this height has forgotten some of these blocks.
    if (summary === undefined || summary.height > height) this.#index = undefined;
    else if (this.#index?.summary !== summary)
      this.#index = { summary, table: indexSummary(bulk, summary, from) };
    const range = {
      from,
      to,
      storedFrom: this.#index?.summary.height ?? from,
      summarized: this.#index?.table,
    };
    return this.#findObstacle(range) ?? range;
  }

  /** Why the ledger cannot answer for these blocks now. */
  #findObstacle({ storedFrom: from, to }: BlockRange): string | undefined {
    const { store } = this.#dependencies;
    if (from >= to) return undefined;
    if (store.height < to) return 'blocks below the duplicate window are not certified';
    if (store.oldest > from) return 'blocks below the duplicate window were pruned';
    for (const number of this.#canBeRepaired ? store.unindexedBlocks() : [])
      if (number >= from && number < to) return 'a damaged block is not repaired yet';
    return undefined;
  }

  /** Undefined if the ledger certainly has none of the envelopes, or only within the duplicate window. */
  #filter(batch: Batch, { summarized }: BlockRange): Suspect | undefined {
    const { count } = batch.reference;
    if (this.#marks.length < count) this.#marks = new Uint8Array(count);
    if (
      this.#dependencies.store.mayHave(batch.envelopeIds, count, this.#marks) === 0 &&
      summarized === undefined
    )
      return undefined;
    const envelopeIds: Uint8Array[] = [];
    for (let row = 0; row < count; row++) {
      const isMarked = this.#marks[row] !== 0;
      if (!isMarked && summarized === undefined) continue;
      const envelopeId = batch.envelopeIds.slice(32 * row, 32 * (row + 1));
      if (!isMarked && summarized?.find(envelopeId) === undefined) continue;
      if (this.#duplicates.table.find(envelopeId) === undefined) envelopeIds.push(envelopeId);
    }
    return envelopeIds.length === 0 ? undefined : { batch, envelopeIds };
  }

  /** Undefined if that depends on a damaged block. */
  async #searchLedger(
    batches: readonly Batch[],
    suspects: readonly Suspect[],
    range: BlockRange,
  ): Promise<Batch[] | undefined> {
    const staleOrigins = new Set<ReplicaId>();
    const stale: Batch[] = [];
    for (const batch of batches) {
      const { origin } = batch.reference;
      const suspect = suspects.find((each) => each.batch === batch);
      if (suspect !== undefined && !staleOrigins.has(origin)) {
        const hasAny = await this.#hasAny(suspect.envelopeIds, range);
        if (hasAny === undefined) return undefined;
        if (hasAny) staleOrigins.add(origin);
      }
      if (staleOrigins.has(origin)) stale.push(batch);
    }
    return stale;
  }

  /** The ledger may be ahead of the decisions after a restart, so what it has from `to` on does not count. */
  async #hasAny(
    envelopeIds: readonly Uint8Array[],
    { from, to, storedFrom, summarized }: BlockRange,
  ): Promise<boolean | undefined> {
    const { store } = this.#dependencies;
    if (envelopeIds.some((id) => (summarized?.find(id)?.high ?? -1) >= from)) return true;
    for (
      let at = 0, count = 1;
      at < envelopeIds.length;
      at += count, count = concurrentLookupsMax
    ) {
      const group = envelopeIds.slice(at, at + count);
      const places = await Promise.all(
        group.map((envelopeId) => store.transaction(envelopeId, storedFrom, to)),
      );
      const found = places.filter((place) => place !== undefined);
      if (found.some(({ index }) => index !== unknownIndex)) return true;
      if (found.length > 0 && this.#canBeRepaired) return undefined;
    }
    return false;
  }

  /** A single orderer has no peer that could repair a block, and none with which it has to agree. */
  get #canBeRepaired(): boolean {
    return this.#options.n > 1;
  }
}
