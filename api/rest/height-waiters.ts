/** Lets reads with `minHeight`, and streams, wait for the blocks of one channel. */
import type { CancelSignal, ChannelPort } from '../port.ts';

/** The waits of one request, one after another. They share a subscription and a timer. */
export type HeightWatch = {
  /** Resolves to true when the channel has `height` blocks, to false on timeout or abort. */
  waitFor(height: number): Promise<boolean> | boolean;
  close(): void;
};

export class HeightWaiters {
  /** Number of requests that wait. */
  count = 0;
  readonly #port: ChannelPort;

  constructor(port: ChannelPort) {
    this.#port = port;
  }

  /** For a request that waits once. */
  async waitFor(height: number, timeoutMs: number, signal: CancelSignal): Promise<boolean> {
    if (this.#port.height >= height) return true;
    const watch = this.watch(timeoutMs, signal);
    const hasHeight = await watch.waitFor(height);
    watch.close();
    return hasHeight;
  }

  /** `timeoutMs`: of each wait. */
  watch(timeoutMs: number, signal: CancelSignal): HeightWatch {
    let wait: { readonly height: number; resolve(hasHeight: boolean): void } | undefined;
    const settle = (hasHeight: boolean): void => {
      if (wait === undefined) return;
      this.count--;
      wait.resolve(hasHeight);
      wait = undefined;
    };
    const timer = setTimeout(settle, timeoutMs, false);
    const unsubscribe = this.#port.onHeight((height) => {
      if (wait !== undefined && height >= wait.height) settle(true);
    });
    const close = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', close);
      unsubscribe();
      settle(false);
    };
    signal.addEventListener('abort', close);
    const waitFor = (height: number): Promise<boolean> | boolean => {
      if (this.#port.height >= height) return true;
      if (signal.aborted) return false;
      this.count++;
      timer.refresh();
      return new Promise((resolve) => {
        wait = { height, resolve };
      });
    };
    return { waitFor, close };
  }
}
