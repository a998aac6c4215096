/**
 * Streams of server-sent events over the chain. A stream is a cursor: it reads stored blocks, then
 * waits for new ones. No events are queued: the next ones are made when the previous ones have been
 * sent, so a slow client uses no memory, and a stream can be resumed anywhere.
 */

import type { FastifyRequest } from 'fastify';
import { pollUntil } from '../../base/waits.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import {
  type Cursor,
  formatPosition,
  type KnownBlock,
  parsePosition,
} from '../formats/positions.ts';
import {
  isProblem,
  type Problem,
  type ProblemCode,
  problem,
  schemaProblem,
} from '../http/errors.ts';
import { formatEvent, formatId, retryText } from '../http/event-stream.ts';
import type { Limits } from '../http/limits.ts';
import { type HandlerResult, noContent, type StreamResponse } from '../http/responses.ts';
import type { CancelSignal, ChannelPort } from '../port.ts';
import { confirmNewestBlocks } from '../waits.ts';
import type { BlockCache } from './block-cache.ts';
import { isTime, resolveStart } from './block-names.ts';
import type { ChannelContext } from './channel-contexts.ts';
import { formatNumber } from './text.ts';

/** `index`: of the first transaction in block `from`. `until`: the last block. */
type StreamRange = {
  readonly from: BlockNumber | 'latest';
  readonly index: number;
  readonly until: BlockNumber | undefined;
  /** True if the ids have hashes. */
  readonly hasHashes?: boolean;
  /** The block of the client's position, if this orderer did not have that many at the request. */
  readonly unchecked?: KnownBlock | undefined;
};

export type StreamQuery = {
  readonly from: string;
  readonly index?: number;
  readonly until: string | undefined;
  readonly after: string | undefined;
  readonly positions: 'plain' | 'hashed';
};

/** Returns the id for a whole block, or for its transaction with this index. */
export type PositionOf = (block: KnownBlock, index?: number) => string;

/** `next`: the index at which the block continues; absent if the chunk completes it. */
export type Events = { readonly chunk: string | Uint8Array; readonly next?: number };

/** What a stream reads of each block, and what it sends of that. */
export type EventFormat<Read extends object> = {
  /** True if ids may name a transaction within a block. */
  readonly hasIndexes: boolean;
  /** Returns the first block from `from` on that may have events, or the height. */
  readonly skipBlocks?: (from: BlockNumber) => Promise<BlockNumber>;
  readonly read: (blockCache: BlockCache, number: BlockNumber) => Promise<Read | Problem>;
  /** The chunk that completes a block has the position of the whole block as its last id. */
  readonly events: (block: Read, index: number, positionOf: PositionOf) => Events | Promise<Events>;
};

/** A position replaces the start of the range. */
export async function openStream<Read extends object>(
  { server, channel, headers, getSignal }: FastifyRequest,
  query: StreamQuery,
  format: EventFormat<Read>,
): Promise<HandlerResult> {
  const { port } = channel;
  const cursor = readCursor(headers['last-event-id'], query.after, format.hasIndexes);
  if (isProblem(cursor)) return cursor;
  const known = cursor?.known;
  const check = known && (await checkKnownBlock(channel, known, getSignal()));
  if (typeof check === 'object') return check;
  const unchecked = check === 'unknown' ? known : undefined;
  const until = query.until === undefined ? undefined : Number(query.until);
  const hasAll = cursor !== undefined && until !== undefined && cursor.block > until;
  if (hasAll && unchecked === undefined) return noContent;
  const { height } = port;
  const start =
    cursor?.block ?? (query.from === 'latest' ? 'latest' : await resolveStart(port, query.from));
  if (typeof start === 'object') return start;
  const from = start ?? height;
  if (typeof from === 'number' && !Number.isSafeInteger(from)) {
    return schemaProblem('from', `must be at most ${Number.MAX_SAFE_INTEGER}`);
  }
  if (typeof from === 'number' && from < port.chain().oldest) {
    const head = await channel.blockCache.readHead(from);
    if (isProblem(head)) return head;
  }
  const index = cursor?.index ?? query.index ?? 0;
  const hasHashes = query.positions === 'hashed' || known !== undefined;
  const range: StreamRange = { from, index, until, hasHashes, unchecked };
  const timed = isTime(query.from) ? notBefore(port, Date.parse(query.from), format) : format;
  const chunks = streamChain(channel, range, timed, server.api.limits, getSignal());
  return { kind: 'stream', chunks };
}

/**
 * What follows the client's position, if it has one. The header counts before the parameter, because an
 * EventSource reconnects with its first URL. Some clients send an empty position at first.
 */
export function readCursor(
  lastEventId: string | string[] | undefined,
  after: string | undefined,
  hasIndexes: boolean,
): Cursor | Problem | undefined {
  const position = lastEventId || after;
  if (!position) return undefined;
  const cursor = parsePosition(String(position));
  if (cursor !== undefined && (hasIndexes || cursor.index === 0)) return cursor;
  const expected = hasIndexes
    ? 'an id of this stream'
    : 'a block number, or a number, @ and a hash';
  return schemaProblem(lastEventId ? 'Last-Event-ID' : 'after', `must be ${expected}`);
}

/**
 * Compares the hash in a follower's position with the chain of this orderer.
 * `present`: the chain has this block. `unknown`: this orderer has too few blocks, and may only be
 * behind the others. A problem: the chain lacks the block, or its hash cannot be read.
 */
export async function checkKnownBlock(
  { port, blockCache }: ChannelContext,
  { number, hash }: KnownBlock,
  signal: CancelSignal,
): Promise<'present' | 'unknown' | Problem> {
  const hasNewestBlocks = number >= port.height && (await confirmNewestBlocks(port, signal));
  const { height } = port;
  const historyReplaced = (finding: string): Problem =>
    problem(
      'history-replaced',
      `${finding}: the orderers were restored from a backup, the channel was created again, or the position is of another channel.`,
      { height: String(height) },
    );
  if (number >= height) {
    if (!hasNewestBlocks) return 'unknown';
    return historyReplaced(
      `The position is in block ${formatNumber(number)}, but the chain ends with block ${height - 1}`,
    );
  }
  const actual = await blockCache.readHash(number);
  if (typeof actual !== 'string') return actual;
  if (actual === hash) return 'present';
  return historyReplaced(`Block ${number} has the hash ${actual}, and not that of the position`);
}

/** Skips the blocks before a time that the chain may not have reached yet. */
function notBefore<Read extends object>(
  port: ChannelPort,
  timeMs: number,
  format: EventFormat<Read>,
): EventFormat<Read> {
  let first: BlockNumber | undefined;
  const skipBlocks = async (from: BlockNumber): Promise<BlockNumber> => {
    const { height, time } = port.chain();
    if (time < timeMs) return Math.max(from, height);
    first ??= await port.ledger.findBlockByTime(timeMs);
    // Pruned blocks are not skipped: their reader gets the problem.
    const next = first === port.chain().oldest ? from : Math.max(from, first ?? from);
    return format.skipBlocks?.(next) ?? next;
  };
  return { ...format, skipBlocks };
}

export const heartbeat = ': heartbeat\n\n';

/** The next transaction of a stream. Whoever makes the chunks moves it past each one, before yielding that. */
export type StreamPlace = { block: BlockNumber; index: number };

/** Returns `end` after the last block, or else the reason why the client has to resume. */
export type Chunks = AsyncGenerator<string | Uint8Array, 'end' | 'restart' | ProblemCode, void>;

/** Begins and ends a stream, at an orderer and at the sidecar. Each `yield` returns true if the client read the chunk in time. */
export async function* sendEvents(
  place: StreamPlace,
  chunks: Chunks,
  signal: CancelSignal,
): StreamResponse['chunks'] {
  let reason: string | undefined;
  try {
    for (let inTime = yield retryText; reason === undefined;) {
      const step = inTime && !signal.aborted ? await chunks.next() : undefined;
      if (step === undefined) reason = inTime ? 'restart' : 'slow';
      else if (step.done) reason = step.value;
      else inTime = yield step.value;
    }
  } finally {
    await chunks.return('restart');
  }
  const { block, index } = place;
  yield reason === 'end'
    ? formatEvent('end', {})
    : formatEvent('resume', { from: String(block), ...(index > 0 && { index }), reason });
}

/** The stream of an orderer. */
export function streamChain<Read extends object>(
  channel: ChannelContext,
  { from, index, until, hasHashes = false, unchecked }: StreamRange,
  format: EventFormat<Read>,
  { heartbeatIntervalMs }: Limits,
  signal: CancelSignal,
): StreamResponse['chunks'] {
  const { port, heightWaiters, blockCache } = channel;
  const positionOf = positionsWith(hasHashes);
  const findFirst = (): BlockNumber => (from === 'latest' ? Math.max(0, port.height - 1) : from);
  const place = { block: findFirst(), index };

  async function* read(): Chunks {
    const isCaughtUp = (): boolean => !port.isCatchingUp;
    while (from === 'latest' && !(await pollUntil(isCaughtUp, heartbeatIntervalMs, signal)))
      yield heartbeat;
    const first = findFirst();
    place.block = first;
    // `latest` will be another block when a client reconnects that has received none. With hashes, such
    // a client must also learn if the blocks before its first one were replaced meanwhile.
    const needsId = (from === 'latest' || hasHashes) && unchecked === undefined;
    const firstId = needsId ? await idBefore(blockCache, first, index, hasHashes) : undefined;
    if (firstId !== undefined) yield firstId;
    const heights = heightWaiters.watch(heartbeatIntervalMs, signal);
    try {
      while (unchecked !== undefined) {
        await heights.waitFor(unchecked.number + 1);
        const check = await checkKnownBlock(channel, unchecked, signal);
        if (typeof check === 'object') return check.code;
        if (check === 'present') break;
        yield heartbeat;
      }
      while (!signal.aborted) {
        const next = place.block;
        if (until !== undefined && next > until) {
          // An EventSource reconnects after the end. With this position, that request gets 204.
          if (next === first && firstId === undefined)
            yield (await idBefore(blockCache, next, 0, hasHashes)) ??
              formatId(formatPosition(next - 1));
          return 'end';
        }
        if (next >= port.height) {
          const hasBlock = await heights.waitFor(next + 1);
          if (!hasBlock && !signal.aborted) yield heartbeat;
          continue;
        }
        const wanted = Math.min((await format.skipBlocks?.(next)) ?? next, (until ?? Infinity) + 1);
        if (wanted > next) {
          [place.block, place.index] = [wanted, 0];
          const id = await idBefore(blockCache, wanted, 0, hasHashes);
          if (id !== undefined) yield id;
          continue;
        }
        const block = await format.read(blockCache, next);
        if (isProblem(block)) return block.code;
        do {
          const events = await format.events(block, place.index, positionOf);
          movePast(place, events);
          if (events.chunk.length > 0) yield events.chunk;
        } while (place.index > 0 && !signal.aborted);
      }
      return 'restart';
    } finally {
      heights.close();
    }
  }
  return sendEvents(place, read(), signal);
}

export function movePast(place: StreamPlace, { next = 0 }: Events): void {
  place.index = next;
  if (next === 0) place.block++;
}

export const positionsWith =
  (hasHashes: boolean): PositionOf =>
  ({ number, hash }, index) =>
    formatPosition(number, hasHashes ? hash : undefined, index);

/**
 * Sets the client's position to just before this transaction. Undefined if the hash for it cannot be
 * read: the client then keeps its earlier position, which is safer than one without a hash.
 */
async function idBefore(
  blockCache: BlockCache,
  block: BlockNumber,
  index: number,
  hasHashes: boolean,
): Promise<string | undefined> {
  const number = index === 0 ? block - 1 : block;
  const hash = hasHashes && number >= 0 ? await blockCache.readHash(number) : undefined;
  if (typeof hash === 'object') return undefined;
  return formatId(formatPosition(number, hash, index === 0 ? undefined : index - 1));
}
