/**
 * Lets clients that were answered together be ordered together again. A sequence costs as much as
 * dozens of requests. If each batch were sealed and proposed at the first opportunity, a few busy
 * clients would split into three groups, and each request would wait for the sequences of the others.
 *
 * So after a decision an orderer waits until as many of its clients have returned as usually do, and
 * the primary until as many envelopes are ready as were just ordered or waiting. Neither waits longer
 * than three times the duration of the last sequence. A single client never waits.
 */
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
  #isOpen = false;
  #cancelTimer: (() => void) | undefined;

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

  /** True while the primary may still wait, so that a further batch would join the next sequence. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** True if an open batch with this many envelopes is to wait for more. */
  holds(count: number): boolean {
    return count < this.#awaitedCount;
  }

  onSealed(): void {
    this.#awaitedCount = 0;
  }

  /** Notes when a sequence began. Call it with the highest accepted one while that is in flight. */
  onSequence(sequence: number): void {
    if (sequence === this.#sequence) return;
    this.#sequence = sequence;
    this.#sequenceStartMs = this.#timers.nowMs();
    this.close();
  }

  onAssembled({ effective, open, hasWaitingBatches, primary }: AfterAssembly): void {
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
    const isPrimary = primary === this.#self;
    const sequenceMs = startMs === undefined ? 0 : this.#timers.nowMs() - startMs;
    const waitMs = Math.floor(Math.min(waitSequencesMax * sequenceMs, this.#waitMsMax));
    if (waitMs < timerStepMs) {
      if (isPrimary) this.#port.onProposalDue();
      return;
    }
    this.#isOpen = true;
    this.#awaitedCount = open + returning;
    this.#cancelTimer = this.#timers.after(waitMs, () => this.#onBatchDue(isPrimary));
  }

  #onBatchDue(isPrimary: boolean): void {
    this.#awaitedCount = 0;
    this.#cancelTimer = this.#timers.after(timerStepMs, () => {
      this.close();
      if (isPrimary) this.#port.onProposalDue();
    });
    this.#port.onBatchDue();
  }

  close(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#awaitedCount = 0;
    this.#isOpen = false;
  }
}
