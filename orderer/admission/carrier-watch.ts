/**
 * Tells whether another orderer *carries* an envelope: whether a batch of that orderer with the same
 * bytes takes effect within the view timeout. A client that sends each envelope to all orderers needs
 * only one carrier, so the others wait here before they admit their copies
 * (`fabric/channels/spare-copies.ts`). A faulty carrier can delay an envelope by that wait, and no longer.
 *
 * Orderers are *ranked* from the primary on, in the order of the config. Each begins to rely only on
 * those before it, so that no two wait for each other.
 *
 * An envelope that the chain has already, with the same bytes, counts as carried as well. On long streams the
 * carrier runs ahead of the others, so that most copies arrive after their decision.
 */
import { validationCodes } from '../../ledger/envelope-rule.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Place } from '../../ledger/types.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { readU32 } from '../encoding/bytes.ts';
import type { Batch } from '../payload/batch.ts';
import type { Services } from '../services/services.ts';
import { type ChainLookup, findConflicts, findPlace } from './chain-lookup.ts';

/** Which orderers count as carriers: those ranked before this one, or all others. */
type Carriers = 'earlier' | 'all';

type Dependencies = Pick<Services, 'scanner' | 'rows' | 'transport' | 'metrics'> & {
  readonly consensus: ConsensusStatus;
  readonly chain: Pick<ChainLookup, 'recentEnvelopeIds' | 'envelopes' | 'isPruned'>;
  /** A wait has begun, and needs ticks. */
  readonly onBusy: () => void;
};

/** The envelopes of one call of `watch`. */
type Wait = {
  readonly carriers: Carriers;
  readonly isCarried: boolean[];
  readonly keys: number[];
  readonly resolve: () => void;
  remaining: number;
  ageTicks: number;
};

type Watched = { readonly wait: Wait; readonly row: number; readonly envelope: Uint8Array };

/** A small integer from an envelope ID. Of two envelopes with the same key, only the first is watched. */
const keyOf = (envelopeIds: Uint8Array, row: number): number => readU32(envelopeIds, 32 * row) >> 2;

/** The longest wait for the certificate of a decided block, before which its envelopes cannot be read. */
const certificateTimeoutMs = 1_000;

export class CarrierWatch {
  readonly #dependencies: Dependencies;
  readonly #waits = new Set<Wait>();
  readonly #watched = new Map<number, Watched>();
  #isInChain = new Uint8Array(0);
  #isClosed = false;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  get isBusy(): boolean {
    return this.#waits.size > 0;
  }

  /**
   * Resolves to true for each envelope of the list that is carried. It does not wait for those that are
   * invalid. The caller must limit the total size of the watched lists, and must not change a list until
   * its promise resolves.
   */
  async watch(list: Uint8Array, carriers: Carriers): Promise<readonly boolean[]> {
    const { scanner, rows, chain, onBusy } = this.#dependencies;
    const count = Math.max(0, scanner.scanList(list, rows));
    const isCarried = new Array<boolean>(count).fill(false);
    if (!this.#canHaveCarrier()) return isCarried;
    if (this.#isInChain.length < count) this.#isInChain = new Uint8Array(rows.rowsMax);
    chain.recentEnvelopeIds.has(rows.envelopeId, 0, count, this.#isInChain);
    const places: [row: number, place: Place][] = [];
    const waited = new Promise<void>((resolve) => {
      const wait: Wait = { carriers, isCarried, keys: [], resolve, remaining: 0, ageTicks: 0 };
      for (let row = 0; row < count; row++) {
        const key = keyOf(rows.envelopeId, row);
        if (rows.code[row] !== validationCodes.valid || this.#watched.has(key)) continue;
        if (this.#isInChain[row] === 1) {
          const envelopeId = rows.envelopeId.subarray(32 * row, 32 * (row + 1));
          places.push([row, findPlace(chain.recentEnvelopeIds, envelopeId)!]);
          continue;
        }
        const envelope = list.subarray(rows.offset[row], rows.offset[row]! + rows.length[row]!);
        this.#watched.set(key, { wait, row, envelope });
        wait.remaining = wait.keys.push(key);
      }
      if (wait.remaining === 0) resolve();
      else if (this.#waits.add(wait).size === 1) onBusy();
    });
    await Promise.all([waited, this.#compareWithChain(list, places, isCarried)]);
    return isCarried;
  }

  /** Marks the rows as carried that have the same bytes as the envelopes at their places. */
  async #compareWithChain(
    list: Uint8Array,
    places: readonly (readonly [row: number, place: Place])[],
    isCarried: boolean[],
  ): Promise<void> {
    const { chain, metrics } = this.#dependencies;
    const conflicts = await findConflicts(chain, list, places, certificateTimeoutMs);
    for (const [row] of places) isCarried[row] = true;
    for (const { row } of conflicts) isCarried[row] = false;
    metrics.count('carriedByOthers', places.length - conflicts.length);
  }

  /** This batch has taken effect in a decided sequence. */
  onDecided({ reference: { origin, count }, lengths, envelopes, envelopeIds }: Batch): void {
    const { consensus, metrics } = this.#dependencies;
    if (origin === consensus.self) return;
    const isEarlier = this.#rankOf(origin) < this.#rankOf(consensus.self);
    for (let row = 0, end = 0; row < count; row++) {
      const start = end;
      end += readU32(lengths, 4 * row);
      const key = keyOf(envelopeIds, row);
      const watched = this.#watched.get(key);
      if (watched === undefined || (watched.wait.carriers === 'earlier' && !isEarlier)) continue;
      // The signature of the watched envelope is not verified, so an equal ID would prove nothing.
      if (!equalBytes(watched.envelope, envelopes.subarray(start, end))) continue;
      const { wait } = watched;
      this.#watched.delete(key);
      wait.isCarried[watched.row] = true;
      metrics.count('carriedByOthers');
      if (--wait.remaining === 0) this.#end(wait);
    }
  }

  tick(): void {
    if (!this.isBusy) return;
    const ticksMax = this.#canHaveCarrier() ? this.#dependencies.consensus.timeoutTicks : 0;
    for (const wait of this.#waits) if (++wait.ageTicks > ticksMax) this.#end(wait);
  }

  close(): void {
    this.#isClosed = true;
    for (const wait of this.#waits) this.#end(wait);
  }

  /** A lost primary is replaced soon only if batches wait for it, so no envelope is held back then. */
  #canHaveCarrier(): boolean {
    const { consensus, transport } = this.#dependencies;
    const { self, primary } = consensus;
    return !this.#isClosed && self >= 0 && self !== primary && transport.isConnected(primary);
  }

  #rankOf(replica: ReplicaId): number {
    const { primary, faultModel } = this.#dependencies.consensus;
    return (replica - primary + faultModel.n) % faultModel.n;
  }

  #end(wait: Wait): void {
    this.#waits.delete(wait);
    for (const key of wait.keys)
      if (this.#watched.get(key)?.wait === wait) this.#watched.delete(key);
    wait.resolve();
  }
}
