/** The feeds of all channels that are served, and the cache that they share. */
import { LRUCache } from 'lru-cache';
import { type Channel, isServed, type Registrar } from '../channels/channel.ts';
import { BlockFeed, type ResponseCache } from './block-feed.ts';

export class BlockFeeds {
  readonly #registrar: Registrar;
  readonly #feeds = new Map<Channel, BlockFeed>();
  readonly #unsubscribe: () => void;
  readonly #cache: ResponseCache;
  /** A name would not do as an ID: a channel that is joined again can have other blocks. */
  #nextId = 0;

  constructor(registrar: Registrar, cachedBytesMax: number) {
    this.#registrar = registrar;
    this.#cache = new LRUCache({
      maxSize: cachedBytesMax,
      sizeCalculation: ({ full }) => full.length,
    });
    this.#unsubscribe = registrar.onChange(() => this.#update());
  }

  /** Undefined if there is no such channel, or it is not served. */
  find(name: string): BlockFeed | undefined {
    const channel = this.#registrar.find(name);
    if (channel === undefined || !isServed(channel)) return undefined;
    let feed = this.#feeds.get(channel);
    if (feed === undefined) {
      feed = new BlockFeed(channel, this.#cache, this.#nextId++);
      this.#feeds.set(channel, feed);
    }
    return feed;
  }

  /** Ends all streams with SERVICE_UNAVAILABLE. */
  close(): void {
    this.#unsubscribe();
    for (const feed of this.#feeds.values()) feed.close();
    this.#feeds.clear();
  }

  /** Streams check for themselves what has changed. */
  #update(): void {
    for (const [channel, feed] of this.#feeds) {
      if (this.#registrar.find(channel.name) === channel) feed.wake();
      else {
        this.#feeds.delete(channel);
        feed.close();
      }
    }
  }
}
