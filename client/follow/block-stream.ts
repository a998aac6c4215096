/**
 * Follows the chain over `/blocks/stream` or `/headers/stream`.
 *
 * Each block is one question to the scheduler. The orderer of the open stream is asked first. Silence there proves
 * nothing, because a chain without transactions has no new blocks either. So after the time of silence the other orderers
 * are asked to report that block, and one that has it opens a stream of its own. The first valid block wins.
 */
import type { ChainJson, HeaderEventJson, HeaderJson } from '../../api/formats/json-types.ts';
import type { KnownBlock } from '../../api/formats/positions.ts';
import { anySignal } from '../../base/signals.ts';
import { encodeBlockName } from '../arguments.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { witnessedNumber } from '../light/witnesses.ts';
import { blockNumberOf } from '../read/transaction-json.ts';
import {
  type Claimed,
  onProblem,
  parseClaim,
  ResponseError,
  smallBytesMax,
  UnsettledError,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import { AbandonedBlockError } from './abandoned-blocks.ts';
import { EventFeed } from './event-feed.ts';

export type StreamOptions = {
  /** The first block, by number or time. Default: `latest`, the newest one. */
  readonly from?: number | Date | 'oldest' | 'latest';
  /**
   * The hash of the block before `from`, which must be a number. With it, an application that continues
   * where it has stopped learns if the chain was restored to an earlier block meanwhile.
   */
  readonly previousHash?: string;
  /** The last block; `latest` is the newest one at the start. Without it, the generator follows the chain without end. */
  readonly until?: number | 'latest';
  readonly transactions?: 'ids' | 'full' | 'none';
  /**
   * Time without a single byte from an orderer, in ms, after which its stream is closed. Default 40,000. Orderers send a
   * comment every 15 s, so a smaller value than that drops healthy streams. It is also the time for which an orderer may
   * keep sending a block that another one has, before that one sends it as well.
   */
  readonly stallMs?: number;
  /**
   * Time, in ms, for which the orderers are asked again while none sends a block or reports that there is no new one.
   * Default 600,000; until the first response, the `firstRetryMs` of the client.
   */
  readonly retryMs?: number;
  readonly signal?: AbortSignal;
};

/** What a stream reads, and what it yields for each block. */
export type StreamRequest<Item> = {
  /** The route, up to the parameters of the range. */
  readonly path: string;
  readonly first: number | Date;
  /** The last block, or Infinity. */
  readonly until: number;
  /** The block that the application has received last: the one before `first`, or a part of that. */
  readonly known: KnownBlock | undefined;
  /** Rejects unless the event is a valid block. `isNewStream`: it is the first event of its stream. */
  readonly accept: (
    event: Claimed<HeaderEventJson>,
    turn: OrdererTurn,
    isNewStream: boolean,
  ) => Promise<{ readonly header: HeaderJson; readonly item: Item }>;
};

export const streamRetryMs =
  (reader: Reader, { retryMs }: StreamOptions) =>
  () =>
    retryMs ?? reader.findRetryMs(600_000);

/** An orderer without the awaited block responds after this time. */
const longPollSeconds = 15;

/** `end`: the orderer says that the first block of the range comes after its last one. */
type Answer<Item> =
  { readonly feed: EventFeed; readonly header: HeaderJson; readonly item: Item } | 'end';

/** The state of the question for one block. */
type Wait = {
  readonly feeds: Set<EventFeed>;
  /** The orderers that have said that there is no new block, since enough of them last did. */
  readonly idle: Set<string>;
  /** The orderers whose chain lacks the last block. */
  readonly denying: Set<string>;
  /** When an orderer without a stream first had the block. */
  offeredAtMs?: number;
  /** How many of its events are being verified. */
  verifyingCount: number;
};

export class BlockStream<Item> {
  readonly #reader: Reader;
  readonly #request: StreamRequest<Item>;
  readonly #options: StreamOptions;
  readonly #closed = new AbortController();
  readonly #signal: AbortSignal;
  readonly #stallMs: number;
  #next: StreamRequest<Item>['first'];
  #last: KnownBlock | undefined;
  /** The stream that has brought the last block. */
  #feed: EventFeed | undefined;
  #pace = { waitedMs: 0, offeredHeight: 0 };

  constructor(reader: Reader, request: StreamRequest<Item>, options: StreamOptions) {
    this.#reader = reader.root;
    this.#request = request;
    this.#options = options;
    this.#signal = anySignal(options.signal, reader.signal, this.#closed.signal);
    this.#stallMs = options.stallMs ?? 40_000;
    [this.#next, this.#last] = [request.first, request.known];
  }

  /** Throws like `Reader.ask`, or an AbandonedBlockError when the chain no longer has the last block. */
  async *read(): AsyncGenerator<Item, void, void> {
    try {
      // The range may be empty because the chain has become shorter.
      if (this.#isPastEnd && this.#last) await this.#ask();
      while (!this.#isPastEnd) {
        const startMs = systemRuntime.now();
        const answer = await this.#ask();
        if (answer === 'end') return;
        const { number, hash } = answer.header;
        this.#next = Number(number) + 1;
        this.#last = { number: Number(number), hash };
        this.#watchPace(answer.feed, this.#next, systemRuntime.now() - startMs);
        yield answer.item;
      }
    } finally {
      this.#closed.abort();
    }
  }

  get #isPastEnd(): boolean {
    return typeof this.#next === 'number' && this.#next > this.#request.until;
  }

  async #ask(): Promise<Answer<Item>> {
    const reader = this.#reader;
    const wait: Wait = {
      feeds: new Set(this.#feed && [this.#feed]),
      idle: new Set(),
      denying: new Set(),
      verifyingCount: 0,
    };
    const isAbandoned = (): boolean => wait.denying.size >= reader.witnessCount;
    const isSettled = (answers: readonly Answer<Item>[], endCount: number): boolean =>
      isAbandoned() || answers.length >= endCount || answers.some((each) => each !== 'end');
    const answers = await reader.ask((turn) => this.#attempt(turn, wait), {
      first: this.#feed?.orderer,
      signal: this.#signal,
      retryMs: streamRetryMs(reader, this.#options),
      waitMs: this.#stallMs,
      findArrivalMs: () =>
        Math.min(this.#findArrivalMs(wait), (wait.offeredAtMs ?? Infinity) + this.#stallMs),
      isEnough: (answers) => isSettled(answers, reader.neededCount),
      isComplete: (answers) => isSettled(answers, reader.witnessCount),
    });
    const answer = answers.find((each) => each !== 'end');
    this.#feed = answer?.feed;
    for (const feed of wait.feeds) if (feed !== this.#feed) feed.close();
    if (answer === undefined && isAbandoned()) throw new AbandonedBlockError(this.#last!.number);
    return answer ?? 'end';
  }

  /** A comment is no part of a block. */
  #findArrivalMs({ feeds, verifyingCount }: Wait): number {
    if (verifyingCount > 0) return systemRuntime.now();
    return Math.max(...feeds.values().map(({ partAtMs }) => partAtMs));
  }

  async #attempt(turn: OrdererTurn, wait: Wait): Promise<Answer<Item>> {
    const open = [...wait.feeds].find(({ orderer }) => orderer === turn.source);
    if (open === undefined) await this.#checkLastBlock(turn, wait);
    if (this.#isPastEnd) return 'end';
    if (open === undefined && wait.feeds.size > 0) await this.#awaitOffer(turn, wait);
    turn.signal.throwIfAborted();
    const { path, until, accept } = this.#request;
    const [next, last] = [this.#next, this.#last];
    const range = `from=${encodeBlockName(next)}${until === Infinity ? '' : `&until=${until}`}`;
    const options = { fetch: this.#reader.fetch, stallMs: this.#stallMs, signal: this.#signal };
    const feed = open ?? new EventFeed(turn.source, `${path}${range}`, options);
    wait.feeds.add(feed);
    try {
      let event = await feed.next();
      for (; event === 'idle'; event = await feed.next()) this.#onIdle(turn, wait);
      if (event === 'end' && typeof next !== 'number' && until < Infinity) return event;
      if (event === 'end') throw new ResponseError('the stream ended before its last block');
      const number = blockNumberOf(event);
      if (typeof next === 'number' ? number !== next : number > until)
        throw new ResponseError(`received block ${number} instead of ${next}`);
      wait.verifyingCount++;
      const { header, item } = await accept(event, turn, open === undefined).finally(
        () => wait.verifyingCount--,
      );
      // A stream that continues within a block receives that block again.
      if (
        last === undefined ||
        last.hash === (number === last.number ? header.hash : header.previousHash)
      )
        return { feed, header, item };
      wait.denying.add(turn.source);
      throw new ResponseError(
        `block ${number} does not follow the blocks that were received before`,
      );
    } catch (error) {
      wait.feeds.delete(feed);
      feed.close();
      throw error;
    }
  }

  /** An orderer that was restored to a shorter chain would wait in silence for the next block. */
  async #checkLastBlock(turn: OrdererTurn, { denying }: Wait): Promise<void> {
    if (this.#last === undefined) return;
    const { number, hash } = this.#last;
    const isThere = await this.#reader.get(turn, `blocks/${number}/header`).then(
      (response) => parseClaim<HeaderJson>(response).hash === hash,
      // The link of the next block shows whether a pruned one was the same.
      onProblem({ pruned: true, 'no-such-block': false }),
    );
    if (isThere) return void denying.delete(turn.source);
    denying.add(turn.source);
    throw new ResponseError(`the orderer lacks block ${number} that was received before`, true);
  }

  /** Resolves when this orderer has the next block, and the open streams have had their time to bring it. */
  async #awaitOffer(turn: OrdererTurn, wait: Wait): Promise<void> {
    const { scheduler } = this.#reader;
    const next = this.#next;
    if (typeof next !== 'number') return;
    // It is not aborted with the turn, which would close its connection. The same block ends it a moment later.
    const limits = {
      signal: this.#signal,
      waitMs: 1000 * longPollSeconds,
      bytesMax: smallBytesMax,
    };
    const height = await this.#reader
      .get(turn, `chain?minHeight=${next + 1}&timeout=${longPollSeconds}`, limits)
      .then(
        (response) => Number(parseClaim<ChainJson>(response).height),
        onProblem({ 'no-such-block': 0, 'catching-up': 0 }),
      );
    if (!(height > next)) {
      this.#onIdle(turn, wait);
      throw new UnsettledError('the orderer has no new block');
    }
    wait.offeredAtMs ??= systemRuntime.now();
    // A second copy of a large block would only slow down the first one.
    const isArriving = (): boolean =>
      systemRuntime.now() < wait.offeredAtMs! + this.#stallMs &&
      [...wait.feeds].some((feed) => systemRuntime.now() < feed.partAtMs + scheduler.silenceMs);
    while (wait.feeds.size > 0) {
      await scheduler.pause(scheduler.shortSilenceMs, turn.signal);
      if (!isArriving()) return;
    }
  }

  /** The stream may wait for ever as long as a correct orderer says that there is nothing to send. */
  #onIdle(turn: OrdererTurn, { idle }: Wait): void {
    this.#reader.hasResponded = true;
    if (idle.add(turn.source).size < this.#reader.neededCount) return;
    idle.clear();
    turn.onProgress();
  }

  /**
   * Notices an orderer that sends each block just before another one would. Whenever the waits add up to twice the time of
   * silence, the others are asked for their heights. The stream is closed if it has not reached them by the next time.
   */
  #watchPace(feed: EventFeed, height: number, waitMs: number): void {
    const reader = this.#reader;
    this.#pace.waitedMs += waitMs;
    if (this.#pace.waitedMs < 2 * reader.scheduler.silenceMs) return;
    const isBehind = height < this.#pace.offeredHeight;
    const pace = { waitedMs: 0, offeredHeight: 0 };
    this.#pace = pace;
    if (isBehind) {
      feed.close();
      this.#feed = undefined;
      reader.scheduler.demote(feed.orderer);
      return;
    }
    const sources = reader.orderers.filter((other) => other !== feed.orderer);
    const attempt = async (turn: OrdererTurn) =>
      Number(parseClaim<ChainJson>(await reader.get(turn, 'chain')).height);
    const isComplete = ({ length }: readonly number[]) => length === sources.length;
    reader.ask(attempt, { sources, isComplete, retryMs: () => 0, signal: this.#signal }).then(
      (heights) => (pace.offeredHeight = witnessedNumber(heights, reader.liarsMax)),
      () => {}, // Without the others, this stream is the best there is.
    );
  }
}
