/**
 * Lets clients that were answered together be ordered together again. A sequence costs as much as
 * dozens of requests. If each batch were sealed and proposed at the first opportunity, a few busy
 * clients would split into three groups, and each request would wait for the sequences of the others.
 *
 * So after a decision an orderer waits until as many of its clients have returned as usually do, and
 * the primary until as many envelopes are ready as were just ordered or waiting. Neither waits longer
 * than three times the duration of the last sequence, except that the open batch may always wait 3 ms.
 * Clients return together, so an orderer also stops waiting when most are back and no more follow: the
 * others have gone elsewhere. A single client waits only if its list is shorter than its last one.
 */
import { isLimited, recordShortfall, type TurnoutLimit } from '../consensus/turnout.ts';
import type { Reference, ReplicaId } from '../consensus/types.ts';
import type { Services } from '../services/services.ts';

export type GatheringPort = {
  /** The time of the open batch is up: call `holds` again. */
  onBatchDue(): void;
  /** The primary is to wait for no further batches. */
  onProposalDue(): void;
};

/** The state at the moment at which a sequence is assembled, and no other one is in flight. */
type AfterAssembly = {
  readonly sequence: number;
  /** The batches of that sequence. */
  readonly effective: readonly Reference[];
  /** Envelopes in the open batch. */
  readonly open: number;
  /** True if sealed batches of any orderer wait. */
  readonly hasWaitingBatches: boolean;
  readonly primary: ReplicaId;
};

export type GatheringOptions = { readonly self: ReplicaId; readonly gatheringMsMax?: number };

/** The longest wait, in durations of the last sequence. A client's next request takes one or two. */
const waitSequencesMax = 3;
/** The longest wait for a further client once most have returned, in the same unit. */
const gapSequencesMax = 0.5;
/**
 * For the open batch, a sequence counts as at least this long. A fast disk does not make clients return
 * sooner, and a backup sees only the end of a sequence. If the wait ends before they are back, each gets
 * a batch of its own, which every orderer has to check and journal.
 */
const sequenceMsMin = 1;
const mostClientsShare = 0.75;
/** Timers are no finer than this. The primary waits that much longer, for the batches sealed last. */
const timerStepMs = 1;

export class Gathering {
  readonly #self: ReplicaId;
  readonly #waitMsMax: number;
  readonly #timers: Services['timers'];
  readonly #port: GatheringPort;
  /** The newest sequence, and when it was first seen. The time is undefined once it is assembled. */
  #sequence = 0;
  #sequenceStartMs: number | undefined;
  #lastOwnOrdered = 0;
  /** The open batch waits until it has this many envelopes. */
  #awaitedCount = 0;
  readonly #turnout: TurnoutLimit = { limitedTo: 0 };
  /** Envelopes in the open batch when it was last seen. */
  #seenCount = 0;
  /** When the wait of the open batch ends at the latest. Undefined while no clients are awaited. */
  #endMs: number | undefined;
  #gapMsMax = 0;
  #cancelBatchTimer: (() => void) | undefined;
  #cancelProposalTimer: (() => void) | undefined;

  constructor(
    { self, gatheringMsMax = 0 }: GatheringOptions,
    timers: Services['timers'],
    port: GatheringPort,
  ) {
    this.#self = self;
    this.#waitMsMax = gatheringMsMax;
    this.#timers = timers;
    this.#port = port;
  }

  /**
   * True while the primary may still wait, so that a further batch would join the next sequence. Its
   * timer may be longer than that of this orderer, so this holds until that sequence begins, or until
   * no primary can be waiting any more.
   */
  get isOpen(): boolean {
    return this.#endMs !== undefined && this.#timers.nowMs() < this.#endMs + this.#waitMsMax;
  }

  /** True if an open batch with this many envelopes is to wait for more. `onBatchDue` ends that. */
  holds(count: number): boolean {
    if (count >= this.#awaitedCount || this.#endMs === undefined) return false;
    const isNearlyComplete =
      count > this.#seenCount && count >= Math.floor(mostClientsShare * this.#awaitedCount);
    this.#seenCount = count;
    if (!isNearlyComplete && this.#cancelBatchTimer !== undefined) return true;
    const leftMs = Math.floor(this.#endMs - this.#timers.nowMs());
    if (leftMs < timerStepMs) return false;
    this.#cancelBatchTimer?.();
    const waitMs = isNearlyComplete ? Math.min(leftMs, this.#gapMsMax) : leftMs;
    this.#cancelBatchTimer = this.#timers.after(waitMs, this.#onBatchDue);
    return true;
  }

  readonly #onBatchDue = (): void => {
    recordShortfall(this.#turnout, this.#sequence);
    this.endHold();
    this.#port.onBatchDue();
  };

  /** The open batch waits no longer. Call it when that is sealed. */
  endHold(): void {
    this.#cancelBatchTimer?.();
    this.#cancelBatchTimer = undefined;
    this.#awaitedCount = 0;
  }

  /** Notes when a sequence began. Call it with the highest accepted one while that is in flight. */
  onSequence(sequence: number): void {
    if (sequence === this.#sequence) return;
    this.#sequence = sequence;
    this.#sequenceStartMs = this.#timers.nowMs();
    this.close();
  }

  onAssembled({ sequence, effective, open, hasWaitingBatches, primary }: AfterAssembly): void {
    let ordered = 0;
    let ownOrdered = 0;
    for (const { origin, count } of effective) {
      ordered += count;
      if (origin === this.#self) ownOrdered += count;
    }
    const startMs = this.#sequenceStartMs;
    this.#sequenceStartMs = undefined;
    // Clients may choose another orderer for each request: expect the smaller of the last two counts.
    const returning = Math.min(ownOrdered, this.#lastOwnOrdered);
    this.#lastOwnOrdered = ownOrdered;
    this.close();
    if (ordered + open <= 1 && !hasWaitingBatches) return;
    const nowMs = this.#timers.nowMs();
    const sequenceMs = nowMs - (startMs ?? nowMs);
    // Clients in the open batch may be some of those that were just ordered (`consensus/turnout.ts`).
    this.#awaitedCount = isLimited(this.#turnout, sequence) ? returning : open + returning;
    this.#seenCount = open;
    this.#limitBatchWait(nowMs, Math.max(sequenceMs, sequenceMsMin));
    if (primary === this.#self) this.#limitProposalWait(sequenceMs);
  }

  #limitBatchWait(nowMs: number, sequenceMs: number): void {
    this.#endMs = nowMs + this.#waitMsAfter(sequenceMs);
    this.#gapMsMax = Math.ceil(gapSequencesMax * sequenceMs);
  }

  #limitProposalWait(sequenceMs: number): void {
    const waitMs = this.#waitMsAfter(sequenceMs);
    if (waitMs < timerStepMs) this.#port.onProposalDue();
    else this.#cancelProposalTimer = this.#timers.after(waitMs + timerStepMs, this.#onProposalDue);
  }

  #waitMsAfter(sequenceMs: number): number {
    return Math.floor(Math.min(waitSequencesMax * sequenceMs, this.#waitMsMax));
  }

  readonly #onProposalDue = (): void => {
    this.close();
    this.#port.onProposalDue();
  };

  close(): void {
    this.endHold();
    this.#cancelProposalTimer?.();
    this.#cancelProposalTimer = undefined;
    this.#endMs = undefined;
  }
}
