/**
 * The blocks of each channel as encoded responses, for all its Deliver streams: most of them request
 * the same newest blocks at the same time.
 */
import { LRUCache } from 'lru-cache';
import pLimit from 'p-limit';
import { headerTypes } from '../../ledger/envelope.ts';
import { FieldReader, getBytes, messageField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { type Channel, isServed, type Registrar } from '../channels/channel.ts';
import { readHeaders } from '../channels/envelope-headers.ts';
import { encodeDeliverBlock } from './responses.ts';

/** Blocks that one read of the channel requests, for clients that read the chain in order. */
const readBlocksMax = 64;
const readBytesMax = 262_144;
/** Reads under way. Others wait. */
const readsMax = 16;

export class BlockResponse {
  /** With all envelopes. */
  readonly full: Buffer;
  #headersOnly: Buffer | undefined;
  readonly #block: Uint8Array;

  constructor(block: Uint8Array) {
    this.full = encodeDeliverBlock(block);
    this.#block = this.full.subarray(-block.length);
  }

  /** Without envelopes, except for a config block. */
  get headersOnly(): Buffer {
    this.#headersOnly ??= isConfigBlock(this.#block)
      ? this.full
      : encodeDeliverBlock(
          messageField(proto.Block.header, getBytes(this.#block, proto.Block.header)),
          messageField(proto.Block.metadata, getBytes(this.#block, proto.Block.metadata)),
        );
    return this.#headersOnly;
  }
}

/** True if the only envelope has a type that Fabric's peers take for a config. */
function isConfigBlock(block: Uint8Array): boolean {
  const data = new FieldReader(getBytes(block, proto.Block.data));
  const envelope = data.message(proto.BlockData.data);
  if (envelope === undefined || !data.isFinished) return false;
  const headers = readHeaders(getBytes(envelope, proto.Envelope.payload));
  return (
    typeof headers !== 'string' &&
    (headers.type === headerTypes.config || headers.type === headerTypes.ordererTransaction)
  );
}

/** Of all feeds, by the ID of the feed and the number of the block. */
type ResponseCache = LRUCache<`${number}/${number}`, BlockResponse>;

export class BlockFeed {
  readonly channel: Channel;
  /** True after the channel was removed. */
  isClosed = false;
  /** Called at the next block, or change of the channel. The callback removes itself. */
  readonly waiting = new Set<() => void>();
  readonly #unsubscribe: () => void;
  readonly #cache: ResponseCache;
  readonly #id: number;
  readonly #reads = new Map<number, Promise<readonly BlockResponse[]>>();
  readonly #limit = pLimit(readsMax);

  constructor(channel: Channel, cache: ResponseCache, id: number) {
    this.channel = channel;
    this.#cache = cache;
    this.#id = id;
    this.#unsubscribe = channel.onHeight(() => this.wake());
  }

  wake(): void {
    for (const callback of [...this.waiting]) callback();
  }

  close(): void {
    this.isClosed = true;
    this.#unsubscribe();
    this.wake();
  }

  /** This block and possibly some that follow it. Empty if the channel cannot read the block. */
  async read(number: number): Promise<readonly BlockResponse[]> {
    const cached = this.#cache.get(`${this.#id}/${number}`);
    if (cached !== undefined) return [cached];
    let read = this.#reads.get(number);
    if (read === undefined) {
      read = this.#limit(() => this.#load(number)).finally(() => this.#reads.delete(number));
      this.#reads.set(number, read);
    }
    return read;
  }

  async #load(from: number): Promise<readonly BlockResponse[]> {
    const blocks = await this.channel.blocks(from, readBlocksMax, readBytesMax);
    const responses = blocks.map((block) => new BlockResponse(block));
    for (const [index, response] of responses.entries())
      this.#cache.set(`${this.#id}/${from + index}`, response);
    return responses;
  }
}

/** The feeds of all channels that are served, and the cache that they share. */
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
