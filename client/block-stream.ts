/**
 * Follows the chain over `/blocks/stream` or `/headers/stream`. When a stream ends, stalls or fails, it continues with
 * the next block at another orderer, or at the same one after a pause.
 */
import type { ChainJson, HeaderJson } from '../api/formats/json-types.ts';
import type { KnownBlock } from '../api/formats/positions.ts';
import { sleep } from '../base/waits.ts';
import { LastBlock } from './abandoned-blocks.ts';
import { type BlockName, encodeBlockName, isBlockNumber } from './arguments.ts';
import { readEvents } from './event-feed.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { type Fetch, fetchSmallJson, ResponseError, request } from './request.ts';
import { StreamAttempts } from './stream-attempts.ts';
import { type LagCheck, type StreamTimeouts, StreamWatch } from './stream-watch.ts';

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
   * Time without a single byte from an orderer, in ms, after which the next one is used. Default
   * 40,000. Orderers send a comment every 15 s, so a smaller value than that drops healthy streams.
   * It also limits the time for a block that another orderer has; that limit doubles when it is hit.
   */
  readonly stallMs?: number;
  /**
   * Time without a response from any orderer, in ms, after which the generator throws. Default
   * 600,000; until the first response, the `firstRetryMs` of the client.
   */
  readonly retryMs?: number;
  readonly signal?: AbortSignal;
};

type StreamSource = {
  readonly ranking: OrdererRanking;
  readonly fetch: Fetch;
  readonly firstRetryMs: number;
};

/** What a stream reads, and what it yields for each block. */
export type StreamRequest<Event, Item> = {
  readonly detail: NonNullable<StreamOptions['transactions']> | 'header';
  readonly first: number | Date | 'oldest';
  /** The last block, or Infinity. */
  readonly until: number;
  /** The block that the application has received last: the one before `first`, or a part of that. */
  readonly known: KnownBlock | undefined;
  /** If it throws, the stream continues with the same block at another orderer. */
  readonly accept: (event: Event, orderer: string) => Promise<Item>;
};

const eventStreamType = 'text/event-stream';
export const defaultStallMs = 40_000;
const defaultRetryMs = 600_000;

/**
 * Yields the blocks from `first` on. Throws an AggregateError when no orderer has responded for the
 * time limit, or when each fails for a reason that will not pass. Throws an AbandonedBlockError when
 * the chain no longer has the last block.
 */
export async function* followChain<Event extends HeaderJson, Item>(
  { ranking, fetch, firstRetryMs }: StreamSource,
  { detail, first, until, known, accept }: StreamRequest<Event, Item>,
  options: StreamOptions,
): AsyncGenerator<Item, void, void> {
  const { stallMs = defaultStallMs, signal } = options;
  const getRetryMs = (): number =>
    options.retryMs ?? (ranking.hasResponded ? defaultRetryMs : firstRetryMs);
  const attempts = new StreamAttempts(ranking, getRetryMs, signal);
  const pace = { blockMs: stallMs };
  /** The orderers for which the first block comes after `until`. */
  const emptyAt = new Set<string>();
  const failedAt = new Set<string>();
  const last = new LastBlock(ranking, fetch, known);
  if (typeof first === 'number' && first > until) {
    // The range may be empty because the chain has become shorter.
    await last.askAll(signal);
    last.throwIfAbandoned();
  }
  let next = first;
  /** True if enough orderers report an empty range, or all that respond. */
  const isEmpty = (): boolean =>
    typeof next !== 'number' &&
    emptyAt.size > 0 &&
    (emptyAt.size >= ranking.witnessCount ||
      ranking.orderers.every((each) => emptyAt.has(each) || failedAt.has(each)));
  while (typeof next !== 'number' || next <= until) {
    const orderer = await attempts.next();
    const path = detail === 'header' ? 'headers/stream?' : `blocks/stream?transactions=${detail}&`;
    const range = `from=${encodeBlockName(next)}${until === Infinity ? '' : `&until=${until}`}`;
    const isBehind = async (signal: AbortSignal): Promise<boolean> => {
      const awaited = next;
      const isLeft =
        (await isBlockElsewhere(ranking, fetch, orderer, awaited, signal)) ||
        (await last.isAbandonedElsewhere(orderer, signal));
      return isLeft && next === awaited;
    };
    const firstByteMs = Math.min(stallMs, attempts.firstByteTimeoutMs);
    const timeouts = { firstByteMs, silenceMs: ranking.defaultSilenceMs, stallMs, pace };
    const isTooSlow = watchPace(ranking, fetch, orderer);
    let waitingSince = performance.now();
    try {
      const url = `${orderer}/${path}${range}`;
      for await (const event of readStream(fetch, url, timeouts, isBehind, signal)) {
        if (event === 'open') {
          ranking.hasResponded = true;
          last.onOpen();
        } else if (event === 'end') {
          if (typeof next === 'number' || until === Infinity)
            throw new ResponseError('the stream ended before its last block');
          emptyAt.add(orderer);
          if (isEmpty()) return;
          break;
        } else if (event === 'idle') {
          attempts.onResponse(orderer);
          await last.onIdle(orderer, signal);
        } else {
          const waitMs = performance.now() - waitingSince;
          const following = followingNumber(event, next);
          last.checkLink(orderer, event);
          const item = await accept(event as Event, orderer);
          last.advance(event);
          next = following;
          attempts.onResponse(orderer);
          yield item;
          if (next > until) return;
          if (isTooSlow(next, waitMs)) break;
          waitingSince = performance.now();
        }
      }
    } catch (error) {
      signal?.throwIfAborted();
      last.throwIfAbandoned();
      failedAt.add(orderer);
      if (isEmpty()) return;
      attempts.onFailure(orderer, error);
    }
  }
}

/** The number after this block. Throws if the block is not the expected one. */
function followingNumber({ number }: HeaderJson, expected: BlockName): number {
  const isExpected =
    typeof expected === 'number' ? number === `${expected}` : isBlockNumber(number);
  if (isExpected) return Number(number) + 1;
  throw new ResponseError(`received block ${number} instead of ${expected}`);
}

/**
 * Yields `open` when the orderer responds, then blocks, `idle` when there is no new one, and `end`
 * after the last one. Returns when the orderer asks the client to continue elsewhere. Throws if the
 * stream is interrupted, or if `isBehind` resolves to true while there is no new block.
 */
async function* readStream(
  fetch: Fetch,
  url: string,
  timeouts: StreamTimeouts,
  isBehind: LagCheck,
  signal: AbortSignal | undefined,
): AsyncGenerator<HeaderJson | 'open' | 'idle' | 'end', void, void> {
  const watch = new StreamWatch(timeouts, isBehind, signal);
  try {
    const { body } = await watch.waitFor(
      request(url, { fetch, accept: eventStreamType, signal: watch.signal }),
    );
    if (body === null) throw new ResponseError('the response has no body');
    yield 'open';
    for await (const { event, data } of readEvents(body, (chunk) => watch.waitForChunk(chunk))) {
      if (event === 'block' || event === 'header') yield parseHeader(data);
      else if (event === 'end') yield 'end';
      else if (event === 'comment') {
        watch.onIdle();
        yield 'idle';
      } else {
        const { reason } = JSON.parse(data) as { readonly reason?: string };
        if (reason === 'restart' || reason === 'slow') return;
        throw new ResponseError(`the orderer ended the stream: ${reason}`, true);
      }
      watch.onEventHandled();
    }
    throw new ResponseError('the stream was interrupted', true);
  } finally {
    watch.close();
  }
}

function parseHeader(data: string): HeaderJson {
  const header = JSON.parse(data) as HeaderJson | null;
  if (typeof header?.number === 'string') return header;
  throw new ResponseError('an event has no block number');
}

/**
 * Detects an orderer that lags behind or is partitioned. True if another orderer has the block, and still is the only
 * one after a moment. The first other one that responds decides. False if the signal aborts.
 */
async function isBlockElsewhere(
  ranking: OrdererRanking,
  fetch: Fetch,
  orderer: string,
  block: number | Date | 'oldest',
  signal: AbortSignal,
): Promise<boolean> {
  const chain = await askAnother(ranking, fetch, orderer, signal);
  if (chain === undefined || !hasBlock(chain, block)) return false;
  await sleep(ranking.shortSilenceMs, signal);
  return !signal.aborted;
}

/**
 * Notices an orderer that sends each block of a stream just before the timeout. Call the result after each block, with
 * the time that the client has waited for it. Whenever these times add up to twice the time of silence, another
 * orderer is asked for its height. The result is true if the stream has not reached that height by the next time.
 */
function watchPace(ranking: OrdererRanking, fetch: Fetch, orderer: string) {
  let [waitedMs, offeredHeight] = [0, 0];
  return (height: number, waitMs: number): boolean => {
    waitedMs += waitMs;
    if (waitedMs < 2 * ranking.defaultSilenceMs) return false;
    if (height < offeredHeight) return true;
    waitedMs = 0;
    void askAnother(ranking, fetch, orderer).then((chain) => {
      offeredHeight = Number(chain?.height ?? 0);
    });
    return false;
  };
}

async function askAnother(
  ranking: OrdererRanking,
  fetch: Fetch,
  orderer: string,
  signal?: AbortSignal,
): Promise<ChainJson | undefined> {
  const others = ranking.orderers.filter((other) => other !== orderer);
  while (others.length > 0 && !signal?.aborted) {
    const [other] = others.splice(Math.floor(Math.random() * others.length), 1);
    const options = { fetch, timeoutMs: ranking.defaultSilenceMs, signal };
    const chain = await fetchSmallJson<ChainJson>(`${other}/chain`, options).catch(() => undefined);
    if (isBlockNumber(chain?.height) && typeof (chain?.time ?? '') === 'string') return chain;
  }
  return undefined;
}

function hasBlock({ height, time }: ChainJson, block: number | Date | 'oldest'): boolean {
  if (block instanceof Date) return Date.parse(time ?? '') >= block.getTime();
  return Number(height) > (block === 'oldest' ? 0 : block);
}
