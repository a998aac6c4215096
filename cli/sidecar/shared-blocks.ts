/**
 * Fetches and verifies each block once for all streams. A few *feeds* follow the chain where streams wait, and put their
 * blocks into a cache. A stream owns neither, so one that reads nothing holds nothing, and holds up no other.
 *
 * A block is found by the hash of the one before it, so every stream gets an unbroken chain.
 */
import type { KnownBlock } from '../../api/formats/positions.ts';
import type { Events } from '../../api/rest/chain-stream.ts';
import { ByteBudget } from '../../base/limits/byte-budget.ts';
import { waitFor } from '../../base/waits.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import type { FeedBlock, Link } from './feed.ts';

export type SharedBlock = {
  readonly block: FeedBlock;
  readonly verifiedAtMs: number;
  /** What streams have made of it, by their query and the first index. */
  readonly events: Map<string, Promise<Events>>;
  bytes: number;
};

/** Yields verified blocks from this one on, without end. `until`: the last one that is needed so far. */
export type Follow = (link: Link, until: number, signal: AbortSignal) => AsyncIterator<FeedBlock>;

type Feed = {
  readonly blocks: AsyncIterator<FeedBlock>;
  readonly closed: AbortController;
  readonly idleTimer: NodeJS.Timeout;
  next: Link;
  /** It pauses after this block, or after these bytes, until a stream waits for it again. */
  until: number;
  creditBytes: number;
  isReading: boolean;
};

type Outcome = { readonly shared: SharedBlock } | { readonly error: unknown };

/** The streams that wait for one block. */
type Demand = {
  readonly link: Link;
  readonly waiters: Set<(outcome: Outcome) => void>;
  until: number;
};

/** What a feed holds while it catches up: two pages of blocks. */
const feedBytes = 8 << 20;
/** A feed that was opened brings this much before another position can take it. */
const readAheadBytes = 3 << 20;
const feedIdleMs = 5_000;
/** An open stream of the client relies on a survey for as long. An older block may have been abandoned since. */
const blockAgeMsMax = 10_000;
/** The memory of a block besides its bytes. */
const headerBytes = 4 << 10;
const envelopeBytes = 128;

export class SharedBlocks {
  readonly #follow: Follow;
  readonly #feedsMax: number;
  readonly #sizes: ByteBudget<SharedBlock>;
  /** These three have a `previousHash` as their key. */
  readonly #blocks = new Map<string, SharedBlock>();
  readonly #feeds = new Map<string, Feed>();
  readonly #demands = new Map<string, Demand>();
  #highest: KnownBlock | undefined;

  /** The cache and the feeds each get half of the bytes. */
  constructor(follow: Follow, bytesMax: number) {
    this.#follow = follow;
    this.#feedsMax = Math.max(2, Math.floor(bytesMax / 2 / feedBytes));
    this.#sizes = new ByteBudget(bytesMax / 2, ({ block }) =>
      this.#blocks.delete(block.header.previousHash),
    );
  }

  /** If the chain still has this block, it has all that are shared. */
  get highest(): KnownBlock | undefined {
    return this.#highest;
  }

  find(previousHash: string): SharedBlock | undefined {
    const shared = this.#blocks.get(previousHash);
    return shared && performance.now() - shared.verifiedAtMs < blockAgeMsMax ? shared : undefined;
  }

  /** Undefined on timeout or abort. Throws the error of the feed. `until`: the last block that the stream needs. */
  async wait(link: Link, until: number, timeoutMs: number, signal: AbortSignal) {
    let outcome: Outcome | undefined;
    const subscribe = (onEvent: () => void) => {
      const key = link.previousHash;
      const demand = this.#demands.get(key) ?? { link, waiters: new Set(), until };
      const waiter = (result: Outcome): void => {
        outcome = result;
        onEvent();
      };
      demand.waiters.add(waiter);
      demand.until = Math.max(demand.until, until);
      this.#demands.set(key, demand);
      this.#serve(demand);
      return () => {
        demand.waiters.delete(waiter);
        if (demand.waiters.size === 0) this.#demands.delete(key);
      };
    };
    await waitFor(subscribe, timeoutMs, signal);
    if (outcome && 'error' in outcome) throw outcome.error;
    return outcome?.shared;
  }

  /** Calls `format` once for all streams that give the same key. */
  shareEvents(shared: SharedBlock, key: string, format: () => Promise<Events>): Promise<Events> {
    return shared.events.getOrInsertComputed(key, async () => {
      const events = await format().catch((error) => {
        shared.events.delete(key);
        throw error;
      });
      shared.bytes += key.length + 2 * events.chunk.length;
      if (this.#blocks.get(shared.block.header.previousHash) === shared)
        this.#sizes.set(shared, shared.bytes);
      return events;
    });
  }

  /** Forgets all blocks, and closes all feeds. Streams that wait get new ones. */
  clear(): void {
    for (const shared of this.#blocks.values()) this.#sizes.delete(shared);
    this.#blocks.clear();
    this.#highest = undefined;
    for (const feed of this.#feeds.values()) this.#close(feed);
    this.#serveAll();
  }

  /** In the order in which the streams began to wait. */
  #serveAll(): void {
    for (const demand of this.#demands.values()) if (!this.#serve(demand, true)) return;
  }

  /** False if the demand has to wait for a feed. */
  #serve({ link, until }: Demand, isRepeat = false): boolean {
    const open = this.#feeds.get(link.previousHash);
    if (isRepeat && open?.isReading) return true;
    const feed = open ?? this.#open(link, until);
    if (feed === undefined) return false;
    feed.until = Math.max(feed.until, until);
    feed.creditBytes = readAheadBytes;
    feed.idleTimer.refresh();
    if (!feed.isReading) void this.#read(feed);
    return true;
  }

  /** At the limit, it replaces a feed that pauses. The foremost one stays, so that catching up never delays the newest blocks. */
  #open(next: Link, until: number): Feed | undefined {
    if (this.#feeds.size >= this.#feedsMax) {
      const behind = [...this.#feeds.values()].sort((a, b) => b.next.number - a.next.number);
      const paused = behind.slice(1).findLast(({ isReading }) => !isReading);
      if (paused === undefined) return undefined;
      this.#close(paused);
    }
    const closed = new AbortController();
    const onIdle = (): void => {
      if (this.#demands.has(feed.next.previousHash)) return void feed.idleTimer.refresh();
      this.#close(feed);
      this.#serveAll();
    };
    const feed: Feed = {
      blocks: this.#follow(next, until, closed.signal),
      closed,
      idleTimer: setTimeout(onIdle, feedIdleMs).unref(),
      next,
      until,
      creditBytes: 0,
      isReading: false,
    };
    this.#feeds.set(next.previousHash, feed);
    return feed;
  }

  async #read(feed: Feed): Promise<void> {
    const { signal } = feed.closed;
    feed.isReading = true;
    try {
      while (feed.creditBytes > 0 && feed.next.number <= feed.until && !signal.aborted) {
        const { value } = await feed.blocks.next();
        if (!signal.aborted) this.#onBlock(feed, value);
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#close(feed);
      this.#settle(feed.next.previousHash, { error });
      if (error instanceof AbandonedBlockError) this.clear();
    }
    feed.isReading = false;
    this.#serveAll();
  }

  #onBlock(feed: Feed, block: FeedBlock): void {
    const { number, previousHash } = feed.next;
    const { hash } = block.header;
    const bytes = headerBytes + block.size + envelopeBytes * block.envelopes.length;
    const shared = { block, verifiedAtMs: performance.now(), events: new Map(), bytes };
    const outdated = this.#blocks.get(previousHash);
    if (outdated !== undefined) this.#sizes.delete(outdated);
    this.#blocks.set(previousHash, shared);
    this.#sizes.set(shared, bytes);
    if (number > (this.#highest?.number ?? -1)) this.#highest = { number, hash };
    this.#settle(previousHash, { shared });
    // From here on, another feed has been ahead.
    if (this.#feeds.has(hash) || this.find(hash)) {
      this.#close(feed);
      return;
    }
    this.#feeds.delete(previousHash);
    this.#feeds.set(hash, feed);
    feed.next = { number: number + 1, previousHash: hash };
    feed.creditBytes -= bytes;
    const demand = this.#demands.get(hash);
    if (demand !== undefined) this.#serve(demand);
  }

  #settle(previousHash: string, outcome: Outcome): void {
    for (const waiter of this.#demands.get(previousHash)?.waiters ?? []) waiter(outcome);
  }

  #close(feed: Feed): void {
    this.#feeds.delete(feed.next.previousHash);
    clearTimeout(feed.idleTimer);
    feed.closed.abort();
    // A generator that pauses has to run its `finally`. Its errors concern nobody now.
    feed.blocks.return?.().catch(() => {});
  }
}
