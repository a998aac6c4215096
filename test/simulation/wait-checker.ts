/**
 * How long a liar that floods the order may keep an admitted envelope out of the chain (docs/security.md, promises 5
 * and 6). It shares no code with the product, and follows envelopes, whatever becomes of their batches.
 *
 * A view may keep an envelope waiting for 200 ms for each share of a block at its orderer. A flood gains the time in which
 * it keeps an orderer from judging the primary, and the time in which it turns the duplicate window over. It gains
 * neither once two windows of sequences have passed the envelope. The speed limit makes that turn slow, so the time in which it
 * holds the order back has a bound of its own.
 */
import type { ChannelSettings } from '../../ledger/config/settings.ts';

/** The state of the correct orderers at one time. */
export type OrderObservation = {
  readonly nowMs: number;
  readonly view: number;
  /** The longest view timeout, as a multiple of the default. */
  readonly timeoutFactor: number;
  /** The highest decided sequence, and the number of envelopes in the chain. */
  readonly sequence: number;
  readonly envelopes: number;
  /** True if one of them lags with its decisions or signatures, or has no room for a further sequence. */
  readonly isBlocked: boolean;
  readonly isAtSpeedLimit: boolean;
};

type Wait = {
  readonly ordererId: number;
  readonly admittedMs: number;
  readonly shares: number;
  /** The same with those that were admitted soon after it, because a stale batch goes to the end of the queue. */
  queueShares: number;
  /** The observation from which the present view is judged. */
  start: OrderObservation;
  countedMs: number;
  limitedMs: number;
  timeoutFactor: number;
  /** The last time at which the flood could gain anything. */
  floodUntilMs: number;
};

export type WaitCheckerOptions = {
  readonly n: number;
  readonly settings: ChannelSettings;
  /** For each share. */
  readonly waitMsMax: number;
  isOrdered(envelopeId: string): boolean;
  reportViolation(problem: string): void;
};

/** An orderer notices within this time that its batches keep turning stale. */
const noticeMs = 400;
/** For each share: two lifetimes of a batch, of three view timeouts each. */
const limitedMsMax = 900;

export class WaitChecker {
  readonly #options: WaitCheckerOptions;
  /** By envelope ID. */
  readonly #waits = new Map<string, Wait>();
  #last: OrderObservation;

  constructor(options: WaitCheckerOptions, first: OrderObservation) {
    this.#options = options;
    this.#last = first;
  }

  get waitingCount(): number {
    return this.#waits.size;
  }

  onAdmitted(ordererId: number, envelopeId: string): void {
    const { n, settings } = this.#options;
    const ahead = [...this.#waits.values()].filter((wait) => wait.ordererId === ordererId);
    const share = Math.min(settings.blockEnvelopesMax / n, settings.referencesMax, 32);
    const [start, shares] = [this.#last, 1 + Math.floor(ahead.length / share)];
    for (const wait of ahead)
      if (start.nowMs <= wait.floodUntilMs + noticeMs)
        wait.queueShares = Math.max(wait.queueShares, shares);
    this.#waits.set(envelopeId, {
      ordererId,
      admittedMs: start.nowMs,
      shares,
      queueShares: shares,
      start,
      countedMs: 0,
      limitedMs: 0,
      timeoutFactor: start.timeoutFactor,
      floodUntilMs: start.nowMs,
    });
  }

  observe(now: OrderObservation): void {
    for (const [envelopeId, wait] of this.#waits) {
      if (this.#options.isOrdered(envelopeId)) {
        this.#waits.delete(envelopeId);
        this.#onOrdered(wait);
      } else this.#advance(wait, now);
    }
    this.#last = now;
  }

  #advance(wait: Wait, now: OrderObservation): void {
    const { n, settings, waitMsMax, reportViolation } = this.#options;
    const { window, depth, duplicateWindow, blockEnvelopesMax } = settings;
    if (now.view !== wait.start.view)
      Object.assign(wait, { start: now, countedMs: 0, limitedMs: 0 });
    wait.timeoutFactor = Math.max(wait.timeoutFactor, now.timeoutFactor);
    const mayGain = now.sequence - wait.start.sequence <= 2 * window + depth + 2 * n;
    const mayBeStale = now.envelopes - wait.start.envelopes > duplicateWindow - blockEnvelopesMax;
    if (mayGain) wait.floodUntilMs = now.nowMs;
    const passedMs = now.nowMs - this.#last.nowMs;
    const mayBeLimited = wait.limitedMs < wait.queueShares * wait.timeoutFactor * limitedMsMax;
    if (mayGain && mayBeStale) wait.countedMs = 0;
    else if (now.isAtSpeedLimit && mayBeLimited) wait.limitedMs += passedMs;
    else if (!mayGain || !now.isBlocked) wait.countedMs += passedMs;
    if (wait.countedMs <= wait.shares * wait.timeoutFactor * waitMsMax) return;
    const waitedMs = (now.nowMs - wait.admittedMs).toFixed(0);
    reportViolation(
      `orderer ${wait.ordererId}: an envelope of ${wait.admittedMs.toFixed(0)} ms is in no block after ${waitedMs} ms, and the view goes on`,
    );
  }

  /**
   * A duplicate window of a few blocks turns over faster than any timer. There a primary can serve an orderer envelope by
   * envelope, but that orderer must stop adding new ones.
   */
  #onOrdered({ ordererId, admittedMs }: Wait): void {
    const { duplicateWindow, blockEnvelopesMax } = this.#options.settings;
    if (duplicateWindow >= 16 * blockEnvelopesMax) return;
    for (const wait of this.#waits.values())
      if (wait.ordererId === ordererId && admittedMs <= wait.floodUntilMs + noticeMs)
        wait.countedMs = wait.limitedMs = 0;
  }
}
