/** A time limit for the silence within a request. */
import { anySignal } from '../base/signals.ts';

const doubledTimeoutMsMax = 120_000;

/**
 * The limit doubles with each failed attempt, because the network may be slow. But attempts fail at once while an orderer is
 * down. Without a bound, the limit would soon exceed what `setTimeout` takes, and every later attempt would end after 1 ms.
 */
export function doubledTimeoutMs(firstMs: number, failedAttempts: number): number {
  return Math.max(firstMs, Math.min(doubledTimeoutMsMax, firstMs * 2 ** failedAttempts));
}

/**
 * Aborts a request when no data arrives for some time. The time that the caller spends on received
 * data does not count.
 */
export class StallTimer {
  readonly #stalled = new AbortController();
  /** For the request. Aborted by the caller's own signal, too. */
  readonly signal: AbortSignal;

  constructor(signal?: AbortSignal) {
    this.signal = anySignal(signal, this.#stalled.signal);
  }

  async waitFor<T>(data: Promise<T>, timeoutMs: number): Promise<T> {
    const timer = setTimeout(() => this.abort(`no data received for ${timeoutMs} ms`), timeoutMs);
    try {
      return await data;
    } finally {
      clearTimeout(timer);
    }
  }

  abort(reason: string): void {
    this.#stalled.abort(new DOMException(reason, 'TimeoutError'));
  }
}
