import { msUntilMultiple } from './aligned-timers.ts';

/** A component driven by ticks. */
type TickTarget = {
  /** True while it needs the short interval. */
  readonly isBusy: boolean;
  /**
   * `missedTicks`: ticks by which this call is late, because the process was busy or suspended.
   */
  tick(missedTicks: number): void;
};

/** Interval while the target is idle. */
const idleIntervalTicks = 25;

/** Calls `tick` in every tick while the target is busy, else every 25 ticks to save wake-ups. */
export class Ticker {
  readonly #tickMs: number;
  readonly #onFatal: (error: Error) => void;
  #target: TickTarget | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isFast = false;
  #isStopped = false;

  /** `onFatal` gets the errors that a tick throws. */
  constructor(tickMs: number, onFatal: (error: Error) => void) {
    this.#tickMs = tickMs;
    this.#onFatal = onFatal;
  }

  start(target: TickTarget): void {
    if (this.#isStopped) return;
    this.#target = target;
    this.#schedule();
  }

  /** Call after each event: the target may have become busy. */
  onTurnEnd(): void {
    if (this.#isFast || !this.#target?.isBusy) return;
    clearTimeout(this.#timer);
    this.#schedule();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#target = undefined;
    this.#isStopped = true;
  }

  #schedule(): void {
    const target = this.#target;
    this.#isFast = target?.isBusy === true;
    const ms = msUntilMultiple((this.#isFast ? 1 : idleIntervalTicks) * this.#tickMs);
    const dueAt = performance.now() + ms;
    this.#timer = setTimeout(() => {
      const missedTicks = Math.floor((performance.now() - dueAt) / this.#tickMs);
      // Prevents `onTurnEnd` from rescheduling when `tick` ends a turn.
      this.#isFast = true;
      try {
        target?.tick(Math.max(0, missedTicks));
        if (!this.#isStopped) this.#schedule();
      } catch (error) {
        this.#onFatal(error as Error);
      }
    }, ms);
  }
}
