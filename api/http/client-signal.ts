/**
 * Aborts when the client of a request disconnects, or the orderer stops. An AbortController for each
 * request would take a tenth of the CPU of submitting a transaction.
 */
import type { CancelSignal } from '../port.ts';

export class ClientSignal implements CancelSignal {
  aborted = false;
  #listeners: readonly (() => void)[] = [];

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    for (const listener of this.#listeners) listener();
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners = [...this.#listeners, listener];
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners = this.#listeners.filter((other) => other !== listener);
  }
}
