/** Counts the requests that wait for a height of one channel: reads with `minHeight`, and streams. */
import type { CancelSignal, ChannelPort } from '../port.ts';
import { waitFor } from '../waits.ts';

export class HeightWaiters {
  count = 0;
  readonly #port: ChannelPort;

  constructor(port: ChannelPort) {
    this.#port = port;
  }

  /** Resolves to true when the channel has `height` blocks, to false on timeout or abort. */
  async waitFor(height: number, timeoutMs: number, signal: CancelSignal): Promise<boolean> {
    if (this.#port.height >= height) return true;
    const subscribe = (onReached: () => void) =>
      this.#port.onHeight((newHeight) => newHeight >= height && onReached());
    this.count++;
    return waitFor(subscribe, timeoutMs, signal).finally(() => this.count--);
  }
}
