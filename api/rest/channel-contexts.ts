/** The state that the requests of a channel share, from its first request until it stops. */

import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { ClientSignal } from '../http/client-signal.ts';
import type { ChannelPort, Port } from '../port.ts';
import { BlockCache, createSharedCache, type SharedCache } from './block-cache.ts';
import { HeightWaiters } from './height-waiters.ts';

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
    const blockCache = new BlockCache(port, this.#sha256, this.#cache);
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
