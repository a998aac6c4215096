/** A time limit for the silence within a request. */
import { anySignal } from '../base/signals.ts';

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
