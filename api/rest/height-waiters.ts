/**
 * Requests that wait for a height of one channel: reads with `minHeight`, and streams. They share
 * one subscription, so the orderer makes one callback per block, however many requests wait.
 */
import type { CancelSignal, ChannelPort } from '../port.ts';

const pollIntervalMsMax = 50;

/** Resolves to true when the condition holds; to false on timeout or abort. */
export async function pollUntil(
  isDone: () => boolean,
  timeoutMs: number,
  signal: CancelSignal,
): Promise<boolean> {
  for (let waitedMs = 0; !isDone(); ) {
    if (signal.aborted || waitedMs >= timeoutMs) return false;
    const pauseMs = Math.min(waitedMs + 2, pollIntervalMsMax);
    await sleep(pauseMs, signal);
    waitedMs += pauseMs;
  }
  return true;
}

/** Resolves after `ms`, or on abort. */
function sleep(ms: number, signal: CancelSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', finish);
      resolve();
    };
    const timer = setTimeout(finish, ms);
    signal.addEventListener('abort', finish);
  });
}

type Waiter = { readonly height: number; readonly settle: (reached: boolean) => void };

export class HeightWaiters {
  readonly #port: ChannelPort;
  readonly #waiters = new Set<Waiter>();
  #unsubscribe: (() => void) | undefined;

  constructor(port: ChannelPort) {
    this.#port = port;
  }

  get count(): number {
    return this.#waiters.size;
  }

  /** Resolves to true when the channel has `height` blocks, to false on timeout or abort. */
  waitFor(height: number, timeoutMs: number, signal: CancelSignal): Promise<boolean> {
    if (this.#port.height >= height) return Promise.resolve(true);
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const expire = (): void => waiter.settle(false);
      const timer = setTimeout(expire, timeoutMs);
      const settle = (reached: boolean): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', expire);
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0) this.#stopListening();
        resolve(reached);
      };
      const waiter = { height, settle };
      signal.addEventListener('abort', expire);
      this.#waiters.add(waiter);
      this.#unsubscribe ??= this.#port.onHeight((height) => this.#onHeight(height));
    });
  }

  #onHeight(height: number): void {
    for (const waiter of this.#waiters) if (waiter.height <= height) waiter.settle(true);
  }

  #stopListening(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }
}
