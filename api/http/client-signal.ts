/**
 * Aborts when the client of a request disconnects, or the orderer stops. An AbortController for each
 * request would take a tenth of the CPU of submitting a transaction.
 */
import type { CancelSignal } from '../port.ts';

export class ClientSignal implements CancelSignal {
  aborted = false;
  readonly #listeners = new Set<() => void>();

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    for (const listener of [...this.#listeners]) listener();
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.delete(listener);
  }
}
