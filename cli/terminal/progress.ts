/** Waits that last as long as something grows, and show it. */

/** Interval between two lines on standard error. */
const reportIntervalMs = 5_000;

/** Times out after `timeoutMs` in which the observed value did not grow. */
export class Progress {
  readonly #timeoutMs: number;
  #highest: number | undefined;
  #lastGrowth = performance.now();
  #lastReport = performance.now();

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** `report` is printed every few seconds while `value` grows. */
  update(value: number | undefined, report: string): void {
    if (value === undefined) return;
    const hasGrown = value > (this.#highest ?? value);
    this.#highest = Math.max(value, this.#highest ?? value);
    if (!hasGrown) return;
    const now = performance.now();
    this.#lastGrowth = now;
    if (now - this.#lastReport < reportIntervalMs) return;
    this.#lastReport = now;
    console.error(report);
  }

  get hasTimedOut(): boolean {
    return performance.now() - this.#lastGrowth >= this.#timeoutMs;
  }
}
