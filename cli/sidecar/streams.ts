/** The handlers that stream verified blocks as the server-sent events of an orderer. A stream holds only its place. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { formatPosition } from '../../api/formats/positions.ts';
import {
  isProblem,
  type Problem,
  problem,
  problems,
  schemaProblem,
} from '../../api/http/errors.ts';
import { formatId } from '../../api/http/event-stream.ts';
import { noContent } from '../../api/http/responses.ts';
import { type TransactionDetail, viewOf } from '../../api/rest/block-cache.ts';
import { isTime } from '../../api/rest/block-names.ts';
import {
  type Chunks,
  type EventFormat,
  type Events,
  heartbeat,
  movePast,
  type PositionOf,
  positionsWith,
  readCursor,
  type StreamPlace,
  type StreamQuery,
  sendEvents,
} from '../../api/rest/chain-stream.ts';
import { blockEvents, headerEvents, transactionEvents } from '../../api/rest/routes/stream.ts';
import { type ScanOptions, TransactionScan } from '../../api/rest/transaction-scan.ts';
import { anySignal } from '../../base/signals.ts';
import { type Client, readerOf } from '../../client/client.ts';
import { describeHeaderEvent } from '../../client/read/transaction-json.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { Budget } from './budget.ts';
import { type FeedBlock, followFrom, type Link } from './feed.ts';
import { type Handler, problemOf, toParsedBlock } from './handler.ts';
import type { OutageLog } from './outage-log.ts';
import { type Follow, type SharedBlock, SharedBlocks } from './shared-blocks.ts';
import { findStart, isInChain, type Start } from './stream-start.ts';

/** How a stream makes its events. Streams with the same `key` make the same ones. */
type Form = {
  readonly key: string;
  readonly hasIndexes: boolean;
  format(block: FeedBlock, index: number, positionOf: PositionOf): Promise<Events>;
};

const formOf = <Read extends object>(
  key: readonly unknown[],
  { hasIndexes, events }: EventFormat<Read>,
  read: (block: FeedBlock) => Read | Promise<Read>,
): Form => ({
  key: JSON.stringify(key),
  hasIndexes,
  format: async (block, index, positionOf) => events(await read(block), index, positionOf),
});

type Range = {
  readonly start: Start;
  readonly place: StreamPlace;
  /** Earlier blocks are passed over. NaN if the stream does not begin at a time. */
  readonly fromMs: number;
  readonly until: number;
  readonly hasHashes: boolean;
  /** True if the stream begins with a position, by the rule of an orderer. */
  readonly needsId: boolean;
};

/** The events of small blocks are joined up to this size, because each write has a cost. */
const joinedBytesMax = 64 << 10;

export class Streams {
  readonly #budget: Budget;
  readonly #shared: SharedBlocks;
  readonly #outages: OutageLog;
  readonly #getClient: () => Client;
  /** The client with which the feeds were opened. */
  #client: Client;
  readonly #stopped = new AbortController();
  /** The number of open streams, by the key of their form. */
  readonly #counts = new Map<string, number>();

  readonly handlers: Readonly<Record<string, Handler<never>>> = {
    streamBlocks: this.#handler(({ transactions }: { transactions: TransactionDetail }) =>
      formOf(['blocks', transactions], blockEvents(transactions), async (block) =>
        viewOf(toParsedBlock(await block.certify()), transactions),
      ),
    ),
    streamHeaders: this.#handler(() =>
      formOf(['headers'], headerEvents, async (block) =>
        describeHeaderEvent(await block.certify()),
      ),
    ),
    streamTransactions: this.#handler(({ creator, type, decode }: ScanOptions) => {
      const options = { creator, type, decode, hasPlace: true };
      const scan = new TransactionScan(fastestCrypto.sha256, options);
      return formOf(
        ['transactions', options],
        transactionEvents(scan),
        ({ header, envelopes }) => ({ head: { header }, envelopes }),
      );
    }),
  };

  constructor(getClient: () => Client, budget: Budget, outages: OutageLog) {
    const follow: Follow = (...range) => followFrom(readerOf(this.#client), ...range);
    this.#budget = budget;
    this.#shared = new SharedBlocks(follow, budget.streamsBytes);
    this.#outages = outages;
    this.#getClient = getClient;
    this.#client = getClient();
  }

  /** A feed would go on asking at the former addresses of the orderers. */
  #renewFeeds(): void {
    const client = this.#getClient();
    if (client === this.#client) return;
    this.#client = client;
    this.#shared.clear();
  }

  /** Tells the clients of all streams where to resume. */
  stop(): void {
    this.#stopped.abort();
  }

  #handler<Query>(createForm: (query: Query) => Form): Handler<Query & StreamQuery> {
    return async ({ query, headers, server, response }, { client, signal }) => {
      const form = createForm(query);
      const cursor = readCursor(headers['last-event-id'], query.after, form.hasIndexes);
      if (isProblem(cursor)) return cursor;
      const from = cursor?.block ?? (/^\d+$/.test(query.from) ? Number(query.from) : query.from);
      if (typeof from === 'number' && !Number.isSafeInteger(from))
        return schemaProblem('from', `must be at most ${Number.MAX_SAFE_INTEGER}`);
      const start = await findStart(client, from as never, cursor?.known);
      if (isProblem(start)) return start;
      const until = Number(query.until ?? Infinity);
      if (cursor !== undefined && cursor.block > until) return noContent;
      // A restore may have abandoned what other streams have fetched a moment ago.
      const { highest } = this.#shared;
      const isConfirmed = [start.hash, start.link.previousHash].includes(highest?.hash);
      if (highest && !isConfirmed && !(await isInChain(client, highest))) this.#shared.clear();

      const hasHashes = query.positions === 'hashed' || cursor?.known !== undefined;
      const key = `${form.key} ${hasHashes}`;
      signal.throwIfAborted();
      const refusal = this.#enter(key);
      if (refusal !== undefined) return refusal;
      response.once('close', () => this.#leave(key));
      const block = typeof from === 'number' ? from : start.link.number;
      const place = { block, index: cursor?.index ?? query.index ?? 0 };
      const fromMs = isTime(query.from) ? Date.parse(query.from) : Number.NaN;
      const ended = anySignal(signal, this.#stopped.signal);
      const chunks = this.#read(
        { start, place, fromMs, until, hasHashes, needsId: hasHashes || from === 'latest' },
        { ...form, key },
        server.api.limits.heartbeatIntervalMs,
        ended,
      );
      return { kind: 'stream', chunks: sendEvents(place, chunks, ended) };
    };
  }

  /** What the streams share counts against the budget while any of them is open. */
  #enter(key: string): Problem | undefined {
    const refusal =
      this.#counts.size > 0 ? undefined : this.#budget.hold(this, this.#budget.streamsBytes);
    if (refusal === undefined) this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
    return refusal;
  }

  #leave(key: string): void {
    const count = this.#counts.get(key)! - 1;
    if (count > 0) this.#counts.set(key, count);
    else this.#counts.delete(key);
    if (this.#counts.size > 0) return;
    this.#shared.clear();
    this.#budget.release(this);
  }

  async *#read(
    { start, place, fromMs, until, hasHashes, needsId }: Range,
    form: Form,
    heartbeatIntervalMs: number,
    signal: AbortSignal,
  ): Chunks {
    const positionOf = positionsWith(hasHashes);
    let link: Link = start.link;
    /** The block of which a part was sent. A stream does not keep it alive, but spares fetching it again if it is. */
    let begun: { readonly hash: string; readonly shared?: WeakRef<SharedBlock> } | undefined =
      place.index > 0 && start.hash !== undefined ? { hash: start.hash } : undefined;
    const find = () => begun?.shared?.deref() ?? this.#shared.find(link.previousHash);

    /** Moves past a part of this block, and returns its events. */
    const take = async (shared: SharedBlock): Promise<Events['chunk'] | Problem> => {
      const { block } = shared;
      const { hash, time } = block.header;
      if (begun !== undefined && begun.hash !== hash)
        return problem('history-replaced', `Block ${link.number} was replaced.`);
      const { index } = place;
      const format = () => form.format(block, index, positionOf);
      let events: Events = { chunk: '' };
      if (link.number === place.block) {
        if (!(Date.parse(time ?? '') < fromMs))
          events = await (this.#counts.get(form.key) === 1
            ? format()
            : this.#shared.shareEvents(shared, `${form.key} ${index}`, format));
        movePast(place, events);
      }
      begun = events.next ? { hash, shared: new WeakRef(shared) } : undefined;
      if (begun === undefined) link = { number: link.number + 1, previousHash: hash };
      return events.chunk;
    };

    /** The events that can be sent next. It is a function of its own, so that the generator never refers to a block. */
    const readChunk = async (): Promise<Events['chunk'] | Problem> => {
      const parts: Events['chunk'][] = [];
      const heartbeatAtMs = performance.now() + heartbeatIntervalMs;
      let [shared, length] = [find(), 0];
      while (place.block <= until) {
        if (shared === undefined) {
          this.#renewFeeds();
          const leftMs = heartbeatAtMs - performance.now();
          shared = await this.#shared.wait(link, until, Math.max(0, leftMs), signal);
          if (shared === undefined) return signal.aborted ? '' : heartbeat;
          // The blocks that have arrived with this one are verified first.
          await nextTurn();
        }
        const part = await take(shared);
        if (!isChunk(part)) return part;
        if (part.length > 0) parts.push(part);
        length += part.length;
        shared = find();
        if (length > 0 && length + (shared?.block.size ?? Infinity) > joinedBytesMax) break;
      }
      return parts.length === 1 ? parts[0]! : Buffer.concat(parts.map((part) => Buffer.from(part)));
    };

    const id = needsId ? idBefore(start, place, positionOf) : undefined;
    if (id !== undefined) yield formatId(id);
    // An EventSource reconnects after the end. With a position, that request gets 204.
    else if (place.block > until) yield formatId(formatPosition(place.block - 1));
    while (place.block <= until) {
      const chunk = await readChunk().catch(problemOf);
      if (isChunk(chunk)) yield chunk;
      else {
        if (problems[chunk.code].status === 503) this.#outages.onFailedRequest(chunk);
        return chunk.code;
      }
    }
    return 'end';
  }
}

const isChunk = (value: Events['chunk'] | Problem): value is Events['chunk'] =>
  typeof value === 'string' || value instanceof Uint8Array;

/** The position just before the first event. Undefined while the chain lacks the block for its hash. */
function idBefore({ link, hash }: Start, { block, index }: StreamPlace, positionOf: PositionOf) {
  if (block !== link.number) return undefined;
  if (index > 0) return hash && positionOf({ number: block, hash }, index - 1);
  return block === 0
    ? formatPosition(-1)
    : positionOf({ number: block - 1, hash: link.previousHash });
}
