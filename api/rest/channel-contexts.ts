/** The state that the requests of a channel share, from its first request until it stops. */

import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { ClientSignal } from '../http/client-signal.ts';
import type { CancelSignal, ChannelPort, Port } from '../port.ts';
import {
  type BlockCache,
  createBlockCache,
  createSharedCache,
  type SharedCache,
} from './block-cache.ts';

export type ChannelContext = {
  readonly port: ChannelPort;
  readonly heightWaiters: HeightWaiters;
  readonly blockCache: BlockCache;
};

export class ChannelContexts {
  readonly #port: Port;
  readonly #sha256: Crypto['sha256'];
  readonly #cache: SharedCache;
  readonly #contexts = new Map<ChannelPort, ChannelContext>();
  /** One for each request that waits for a block or a transaction. */
  readonly #waits = new Map<ClientSignal, ChannelPort>();
  #isStopping = false;

  constructor(port: Port, sha256: Crypto['sha256'], cachedBytesMax: number) {
    this.#port = port;
    this.#sha256 = sha256;
    this.#cache = createSharedCache(cachedBytesMax);
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Without a name, the default channel. Undefined if the channel does not run. */
  find(name = this.#port.defaultChannel): ChannelContext | undefined {
    const port = name === undefined ? undefined : this.#port.channel(name);
    if (port === undefined || port.stopped.aborted) return undefined;
    return this.#contexts.get(port) ?? this.#create(port);
  }

  /** Aborts the signal when the channel or the orderer stops, unless `endWait` is called before. */
  beginWait(signal: ClientSignal, port: ChannelPort): void {
    if (this.#isStopping || port.stopped.aborted) signal.abort();
    this.#waits.set(signal, port);
  }

  endWait(signal: ClientSignal): void {
    this.#waits.delete(signal);
  }

  /** Ends all waits: submissions respond with the stage reached, streams with the next block number. */
  stop(): void {
    this.#isStopping = true;
    for (const signal of [...this.#waits.keys()]) signal.abort();
  }

  #create(port: ChannelPort): ChannelContext {
    const blockCache = createBlockCache(port, this.#sha256, this.#cache);
    const context = { port, heightWaiters: new HeightWaiters(port), blockCache };
    this.#contexts.set(port, context);
    port.stopped.addEventListener('abort', () => {
      this.#contexts.delete(port);
      blockCache.clear();
      for (const [signal, awaited] of [...this.#waits]) if (awaited === port) signal.abort();
    });
    return context;
  }
}

/** Lets reads with `minHeight`, and streams, wait for the blocks of one channel. */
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

  /** For a request that waits again and again. Its waits share a subscription and a timer. `timeoutMs`: of each wait. */
  watch(timeoutMs: number, signal: CancelSignal) {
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
    /** Resolves to true when the channel has `height` blocks, to false on timeout or abort. */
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
