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

  /**
   * Returns the function that takes the requests of peers. Until the epoch ends, `serve` gets those of each peer one at a
   * time. Only the newest request of a peer waits for that, so a liar cannot fill a queue.
   */
  serveEachPeer<Request>(serve: (peer: number, request: Request) => Promise<void>) {
    /** By peer that is being served: its next request. */
    const waiting = new Map<number, Request | undefined>();
    const serveAll = async (peer: number): Promise<void> => {
      for (let next = waiting.get(peer); next && !this.#isClosed; next = waiting.get(peer)) {
        waiting.set(peer, undefined);
        await serve(peer, next);
      }
      waiting.delete(peer);
    };
    return (peer: number, request: Request): void => {
      const isServed = waiting.has(peer);
      waiting.set(peer, request);
      if (!isServed) void serveAll(peer);
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const end of this.#pending) end();
  }
}
