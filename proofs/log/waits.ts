/** Waits on the timers that the orderer provides. All of them end when the epoch does. */
import type { Timers } from './services.ts';

export class Waits {
  readonly #timers: Timers;
  readonly #pending = new Set<() => void>();
  #isClosed = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Resolves after this time, or when `subscribe` calls back. That returns the unsubscribe function. */
  wait(ms: number, subscribe?: (end: () => void) => () => void): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        this.#pending.delete(end);
        cancel();
        unsubscribe?.();
        resolve();
      };
      const cancel = this.#timers.after(ms, end);
      const unsubscribe = subscribe?.(end);
      this.#pending.add(end);
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const end of this.#pending) end();
  }
}
