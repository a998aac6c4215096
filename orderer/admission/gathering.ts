/**
 * Lets clients that were answered together be ordered together again. Most clients submit their next transaction as
 * soon as they have the answer to the last one. If the first of them got a sequence of its own, the others would have
 * to wait for that sequence, and the clients would split into ever smaller groups.
 *
 * So two short waits follow each decision:
 *
 * - Each orderer keeps its batch open until its own clients have returned (`seal-rule.ts`).
 * - The primary proposes only when the clients of all orderers have returned. The core counts those
 *   (`consensus/turnout.ts`). It has no fine clock, so this file tells it when the time is up.
 *
 * A single client never causes a wait. With 16 clients in the default network, the rate is 30 % lower without both
 * waits, and 7 % lower without the first. The cost falls on clients that send at fixed times and never return: an
 * orderer cannot tell them from those that do, so their median latency is about a fifth longer.
 */
import { countEnvelopes } from '../consensus/references.ts';
import type { Reference, ReplicaId, Sequence } from '../consensus/types.ts';
import type { Services } from '../services/services.ts';
import { largeBatchEnvelopes } from './envelope-pool.ts';

type GatheringPort = {
  /** The open batch waits no longer. */
  onBatchDue(): void;
  /** The primary is to wait no longer. */
  onProposalDue(): void;
};

type GatheringOptions = {
  readonly self: ReplicaId;
  readonly n: number;
  readonly gatheringMsMax?: number;
};

type AssembledSequence = {
  /** The batches that took effect in it. */
  readonly effective: readonly Reference[];
  /** True if further batches of any orderer wait for a proposal. */
  readonly hasWaitingBatches: boolean;
  /** The requests that wait for their answer at this orderer. */
  readonly waiters: number;
  readonly primary: ReplicaId;
};

/**
 * A wait may last this many times as long as the recent sequences. Before a client returns, its block is certified,
 * and the clients before it are answered. A wait that ends earlier splits the clients into small batches, whose cost
 * delays the next clients further.
 */
const waitSequences = 4;
/**
 * Many clients take longer to return than few, so a wait lasts up to one sequence more for each group of this many
 * requests that wait at this orderer. Without that, 256 clients in the default network get a rate that is about an
 * eighth lower, unless the machine is so slow that `gatheringMsMax` ends the wait first.
 *
 * The wait grows only if no batch has arrived during the sequence. Otherwise some clients may be sending without
 * waiting for their answers. A longer wait would collect more of their requests, which would prolong the next wait.
 */
const waitersPerFurtherSequence = 8;
/**
 * The share of the newest sequence in the mean duration. One sequence alone says little: an orderer that was busy
 * meanwhile reads the proposal and its votes in the same turn.
 */
const newestWeight = 1 / 8;
/** A sequence counts as at least this long, because a fast disk does not make clients return sooner. */
const sequenceMsMin = 1;
/** The primary waits this much longer than the others, for the batches that they seal at the end of their wait. */
const proposalExtraMs = 1;

export class Gathering {
  readonly #self: ReplicaId;
  readonly #n: number;
  readonly #waitMsMax: number;
  readonly #timers: Services['timers'];
  readonly #port: GatheringPort;
  /** The newest sequence that was seen in flight, and since when. */
  #sequence = 0;
  #sequenceStartMs: number | undefined;
  #meanSequenceMs = sequenceMsMin;
  /** Own envelopes in the sequence that was assembled last. */
  #lastOwnCount = 0;
  /** The open batch waits until it has this many envelopes. */
  #awaitedCount = 0;
  /** After this time no primary can be waiting any more. */
  #primaryDeadlineMs = 0;
  #cancelBatchTimer: (() => void) | undefined;
  #cancelProposalTimer: (() => void) | undefined;

  constructor(options: GatheringOptions, timers: Services['timers'], port: GatheringPort) {
    this.#self = options.self;
    this.#n = options.n;
    this.#waitMsMax = options.gatheringMsMax ?? 0;
    this.#timers = timers;
    this.#port = port;
  }

  /** True if an open batch with this many envelopes is to wait for more. */
  expectsMore(count: number): boolean {
    return count < this.#awaitedCount;
  }

  /** True from a decision until the next sequence begins, or until every primary's wait would be over. */
  get isPrimaryWaiting(): boolean {
    return this.#timers.nowMs() < this.#primaryDeadlineMs;
  }

  /** Begins the waits. Call it when a sequence is assembled and no other one is in flight. */
  begin({ effective, hasWaitingBatches, waiters, primary }: AssembledSequence): void {
    const nowMs = this.#timers.nowMs();
    const further = hasWaitingBatches ? 0 : Math.floor(waiters / waitersPerFurtherSequence);
    const waitMs = this.#measureWait(nowMs, waitSequences + further);
    const ownCount = countEnvelopes(effective.filter(({ origin }) => origin === this.#self));
    const count = countEnvelopes(effective);
    // Clients that stay with one orderer bring it the same count each time. Those that take the orderers in turns bring each
    // an even share, whatever it had before. The median of the three suits both. With only the smaller of the own counts,
    // 256 clients that take turns cause twice as many batches, and get a rate that is a tenth lower. A faulty origin can
    // inflate the share, but the median never exceeds the larger of the own counts.
    const estimates = [ownCount, this.#lastOwnCount, Math.floor(count / this.#n)];
    const returningCount = Math.min(estimates.sort((a, b) => a - b)[1]!, largeBatchEnvelopes);
    this.#lastOwnCount = ownCount;
    this.#sequenceStartMs = undefined;
    this.end();

    const isSingleClient = count <= 1 && !hasWaitingBatches;
    if (isSingleClient || waitMs === 0) return;
    this.#primaryDeadlineMs = nowMs + waitMs + this.#waitMsMax;
    if (returningCount > 1) {
      this.#awaitedCount = returningCount;
      this.#cancelBatchTimer = this.#timers.after(waitMs, () => {
        this.endBatchWait();
        this.#port.onBatchDue();
      });
    }
    if (primary === this.#self) {
      this.#cancelProposalTimer = this.#timers.after(waitMs + proposalExtraMs, () => {
        this.end();
        this.#port.onProposalDue();
      });
    }
  }

  /**
   * Adds the sequence that ends now to the mean duration. Returns how long the waits after it may last: `sequences`
   * times that mean, and at most `gatheringMsMax`.
   */
  #measureWait(nowMs: number, sequences: number): number {
    const durationMs = nowMs - (this.#sequenceStartMs ?? nowMs);
    // The upper bound keeps a single pause, such as a view change, from prolonging many waits.
    const sequenceMs = Math.max(sequenceMsMin, Math.min(durationMs, this.#waitMsMax));
    this.#meanSequenceMs += newestWeight * (sequenceMs - this.#meanSequenceMs);
    return Math.floor(Math.min(sequences * this.#meanSequenceMs, this.#waitMsMax));
  }

  /** Ends the waits if this sequence is new. Call it in each turn with the highest sequence in flight. */
  onSequenceInFlight(sequence: Sequence): void {
    if (sequence === this.#sequence) return;
    this.#sequence = sequence;
    this.#sequenceStartMs = this.#timers.nowMs();
    this.end();
  }

  /** Call it when the open batch is sealed: the next one does not wait. */
  endBatchWait(): void {
    this.#cancelBatchTimer?.();
    this.#cancelBatchTimer = undefined;
    this.#awaitedCount = 0;
  }

  end(): void {
    this.endBatchWait();
    this.#cancelProposalTimer?.();
    this.#cancelProposalTimer = undefined;
    this.#primaryDeadlineMs = 0;
  }
}
