/** Logs when the sidecar begins to fail its applications, why, and when that ends. There is no line for each request. */
import type { Problem } from '../../api/http/errors.ts';

export type Log = (level: 'info' | 'error', message: string, fields?: object) => void;

/** An outage ends only when no request has failed for this time, because a check does not see every cause. */
const calmMs = 5_000;

export class OutageLog {
  readonly #log: Log;
  #outage:
    | { readonly startMs: number; readonly codes: Set<string>; failedCount: number }
    | undefined;
  #lastFailureMs = -Infinity;

  constructor(log: Log) {
    this.#log = log;
  }

  get isOutage(): boolean {
    return this.#outage !== undefined;
  }

  onFailedRequest(problem: Problem): void {
    this.#note(problem).failedCount++;
    this.#lastFailureMs = performance.now();
  }

  /** Without a problem, the check has passed. */
  onCheck(problem: Problem | undefined): void {
    if (problem !== undefined) return void this.#note(problem);
    const nowMs = performance.now();
    if (this.#outage === undefined || nowMs < this.#lastFailureMs + calmMs) return;
    const seconds = Math.round((nowMs - this.#outage.startMs) / 1000);
    this.#log('info', 'outage ended', { seconds, failedRequests: this.#outage.failedCount });
    this.#outage = undefined;
  }

  /** Each code gets one line in an outage. */
  #note({ code, detail }: Problem) {
    this.#outage ??= { startMs: performance.now(), codes: new Set(), failedCount: 0 };
    const { codes } = this.#outage;
    if (!codes.has(code))
      this.#log('error', codes.size === 0 ? 'outage began' : 'outage has another cause', {
        code,
        cause: detail,
      });
    codes.add(code);
    return this.#outage;
  }
}
