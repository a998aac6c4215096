/**
 * Serves certified blocks to readers and notifies them of new ones. Each reader keeps its own
 * position in the chain and reads from the ledger, so the service buffers nothing and never waits
 * for a reader.
 */
import { waitFor } from '../../base/waits.ts';
import { parseBlock } from '../../ledger/block.ts';
import type { Store } from '../../ledger/store-interface.ts';

export class DeliverService {
  readonly #store: Store;
  readonly #subscribers = new Set<(height: number) => void>();
  #announcedHeight: number;
  /** Called when a reader begins to wait. Set by the stages of each epoch. */
  onReader: (() => void) | undefined;

  constructor(store: Store) {
    this.#store = store;
    this.#announcedHeight = store.height;
  }

  /** Number of certified blocks: 0 … height−1. */
  get height(): number {
    return this.#store.height;
  }

  get hasReaders(): boolean {
    return this.#subscribers.size > 0;
  }

  /**
   * Resolves to the envelopes of a block once it is certified; to undefined after the time-out, or
   * if the block cannot be read.
   */
  async envelopes(number: number, timeoutMs: number): Promise<readonly Uint8Array[] | undefined> {
    if (!(await this.waitForHeight(number + 1, timeoutMs))) return undefined;
    const found = await this.#store.block(number);
    return found.kind === 'block' ? parseBlock(found.bytes)?.data : undefined;
  }

  /** Resolves to false after the time-out. */
  waitForHeight(height: number, timeoutMs: number): Promise<boolean> {
    // Without a time-out, set no timer: in a simulation it would expire by the real clock.
    if (this.height >= height || timeoutMs === 0) return Promise.resolve(this.height >= height);
    return waitFor(
      (onEvent) => this.subscribe((newHeight) => newHeight >= height && onEvent()),
      timeoutMs,
    );
  }

  /** Calls back after new blocks, with the new height. Returns a function that unsubscribes. */
  subscribe(callback: (height: number) => void): () => void {
    this.#subscribers.add(callback);
    this.onReader?.();
    return () => this.#subscribers.delete(callback);
  }

  /** Notifies subscribers if there are new blocks. */
  notifySubscribers(): void {
    const { height } = this.#store;
    if (height === this.#announcedHeight) return;
    this.#announcedHeight = height;
    for (const subscriber of this.#subscribers) subscriber(height);
  }
}
