/** Waits that print their progress. They time out after a fixed time, or after a time without progress. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';

/** Interval between two lines on standard error. */
const reportIntervalMs = 5_000;
/** The same, for a wait in which nothing grows. */
const standstillIntervalMs = 15_000;

/**
 * The pause between two polls of a wait that began at `startMs`. Polls take CPU time from the orderers that they wait for,
 * which a busy machine lacks most. So the pause is a tenth of the wait so far, and at most a second.
 */
export const pauseAfterPoll = (startMs: number, pauseMsMin: number): Promise<void> =>
  sleep(Math.max(pauseMsMin, Math.min(1_000, (performance.now() - startMs) / 10)));

/** Times out after `timeoutMs` in which the observed value did not grow. */
export class Progress {
  readonly #timeoutMs: number;
  #highest: number | undefined;
  #lastGrowth = performance.now();
  #lastReport = performance.now();

  constructor(timeoutMs = Number.POSITIVE_INFINITY) {
    this.#timeoutMs = timeoutMs;
  }

  /** `report` is printed every few seconds while `value` grows. */
  update(value: number | undefined, report: string): void {
    if (value === undefined) return;
    const hasGrown = value > (this.#highest ?? value);
    this.#highest = Math.max(value, this.#highest ?? value);
    if (hasGrown) this.advance(report);
  }

  /** Restarts the timeout, for progress that has no number. */
  advance(report?: string): void {
    this.#lastGrowth = performance.now();
    if (report !== undefined) this.#print(report, reportIntervalMs);
  }

  /** `report` is printed now and then while nothing grows, so that no wait is silent. */
  showStandstill(report: string): void {
    if (performance.now() - this.#lastGrowth >= standstillIntervalMs)
      this.#print(report, standstillIntervalMs);
  }

  #print(report: string, intervalMs: number): void {
    if (performance.now() - this.#lastReport < intervalMs) return;
    this.#lastReport = performance.now();
    console.error(report);
  }

  get hasTimedOut(): boolean {
    return performance.now() - this.#lastGrowth >= this.#timeoutMs;
  }
}

type WaitOptions = {
  /** True if each new problem is printed while the wait goes on. */
  readonly isShown?: boolean;
  /** Called after each problem. Whenever it resolves to true, the timeout starts again. */
  readonly isStarting?: () => Promise<boolean>;
};

/**
 * Calls `findProblem` until it finds none, or the time is over. Returns the problem that remains. The last call begins
 * after the timeout: one orderer that answers slowly can make a call take all the time, and its result is then outdated.
 */
export async function waitOut(
  timeoutMs: number,
  findProblem: () => Promise<string | undefined>,
  { isShown = false, isStarting }: WaitOptions = {},
): Promise<string | undefined> {
  const progress = new Progress(timeoutMs);
  for (let previous: string | undefined; ; await sleep(200)) {
    const isLast = progress.hasTimedOut;
    const problem = await findProblem();
    if (problem === undefined) return undefined;
    if (await isStarting?.()) {
      progress.advance();
      continue;
    }
    if (isLast) return problem;
    if (isShown && problem !== previous)
      console.error(`${problem} Waiting up to ${timeoutMs / 1000} s.`);
    previous = problem;
  }
}

/** Repeats an action that an orderer rejects. */
export async function repeatUntil<Result>(
  deadlineMs: number,
  action: () => Promise<Result>,
): Promise<Result> {
  for (; ; await sleep(100)) {
    try {
      return await action();
    } catch (error) {
      const isRejected = error instanceof Failure && error.kind === 'rejected';
      if (!isRejected || performance.now() >= deadlineMs) throw error;
    }
  }
}
