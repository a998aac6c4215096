/** Replaces the clock of the client by one that jumps to the next timer whenever nothing else is left to do. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { toHex } from '../../../base/text.ts';
import { systemRuntime } from '../../../client/transport/system-runtime.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';

type Timer = { readonly atMs: number; readonly onTime: () => void };

export class VirtualTime {
  nowMs = 0;
  readonly #timers = new Set<Timer>();
  readonly #real = { ...systemRuntime };

  constructor(random: SeededRandom) {
    Object.assign(systemRuntime, {
      soon: (onIdle: () => void) => systemRuntime.after(0, onIdle),
      now: () => this.nowMs,
      nonce: () => toHex(random.bytes(32)),
      after: (ms: number, onTime: () => void) => {
        const timer = { atMs: this.nowMs + ms, onTime };
        this.#timers.add(timer);
        return () => void this.#timers.delete(timer);
      },
    });
  }

  /** Rejects when the signal aborts. */
  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const onAbort = (): void => {
        cancel();
        reject(signal!.reason);
      };
      const cancel = systemRuntime.after(ms, () => {
        signal?.removeEventListener('abort', onAbort);
        resolve();
      });
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** Lets time pass until the call has ended. Undefined if it has not ended within the time. */
  async run<T>(call: Promise<T>, ms: number): Promise<PromiseSettledResult<T> | undefined> {
    let result: PromiseSettledResult<T> | undefined;
    void Promise.allSettled([call]).then(([settled]) => (result = settled));
    for (const endMs = this.nowMs + ms; ;) {
      await nextTurn();
      const [next] = [...this.#timers].sort((a, b) => a.atMs - b.atMs);
      if (result !== undefined || next === undefined || next.atMs > endMs) return result;
      this.#timers.delete(next);
      this.nowMs = next.atMs;
      next.onTime();
    }
  }

  /** Requests that are still under way must not begin real timers. */
  async close(): Promise<void> {
    await nextTurn();
    Object.assign(systemRuntime, this.#real);
  }
}
