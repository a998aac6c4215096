/**
 * Streams of server-sent events over the chain. A stream is a cursor: it reads stored blocks, then
 * waits for new ones. No events are queued: the next ones are made when the previous ones have been
 * sent, so a slow client uses no memory, and a stream can be resumed anywhere.
 */

import type { FastifyRequest } from 'fastify';
import { pollUntil } from '../../base/waits.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { isProblem, type Problem, schemaProblem } from '../http/errors.ts';
import { formatEvent, formatPosition, parseCursor, retryText } from '../http/event-stream.ts';
import type { Limits } from '../http/limits.ts';
import { type HandlerResult, noContent } from '../http/responses.ts';
import type { CancelSignal, ChannelPort } from '../port.ts';
import type { BlockCache } from './block-cache.ts';
import { isTime, resolveStart } from './block-names.ts';
import type { ChannelContext } from './channel-contexts.ts';

/** `index`: of the first transaction in block `from`. `until`: the last block. */
export type StreamRange = {
  readonly from: BlockNumber | 'latest';
  readonly index: number;
  readonly until: BlockNumber | undefined;
};

/** `next`: the index at which the block continues; absent if the chunk completes it. */
export type Events = { readonly chunk: string | Uint8Array; readonly next?: number };

/** What a stream reads of each block, and what it sends of that. */
export type EventFormat<Read extends object> = {
  /** True if ids may name a transaction within a block. */
  readonly hasIndexes: boolean;
  /** Returns the first block from `from` on that may have events, or the height. */
  readonly skipBlocks?: (from: BlockNumber) => Promise<BlockNumber>;
  readonly read: (blockCache: BlockCache, number: BlockNumber) => Promise<Read | Problem>;
  /** The chunk that completes a block has the number of the block as its last id. */
  readonly events: (block: Read, index: number) => Events | Promise<Events>;
};

/** `Last-Event-ID` replaces the start of the range. */
export async function openStream<Read extends object>(
  {
    server,
    channel,
    headers,
    getSignal,
  }: Pick<FastifyRequest, 'server' | 'channel' | 'headers' | 'getSignal'>,
  query: { readonly from: string; readonly index?: number; readonly until: string | undefined },
  format: EventFormat<Read>,
): Promise<HandlerResult> {
  const { port } = channel;
  // Some clients send an empty one at first.
  const lastEventId = headers['last-event-id'] || undefined;
  const cursor = typeof lastEventId === 'string' ? parseCursor(lastEventId) : undefined;
  const isValid = cursor !== undefined && (format.hasIndexes || cursor.index === 0);
  if (lastEventId !== undefined && !isValid) {
    const expected = format.hasIndexes ? 'an id of this stream' : 'a block number';
    return schemaProblem('Last-Event-ID', `must be ${expected}`);
  }
  const until = query.until === undefined ? undefined : Number(query.until);
  if (cursor !== undefined && until !== undefined && cursor.block > until) return noContent;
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
  const range: StreamRange = { from, index: cursor?.index ?? query.index ?? 0, until };
  const timed = isTime(query.from) ? notBefore(port, Date.parse(query.from), format) : format;
  const chunks = streamChain(channel, range, timed, server.api.limits, getSignal());
  return { kind: 'stream', chunks };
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

const heartbeat = ': heartbeat\n\n';

/** Yields the events as text. Each `yield` returns true if the client read the chunk in time. */
export async function* streamChain<Read extends object>(
  { port, heightWaiters, blockCache }: ChannelContext,
  { from, index: firstIndex, until }: StreamRange,
  format: EventFormat<Read>,
  { heartbeatIntervalMs }: Limits,
  signal: CancelSignal,
): AsyncGenerator<string | Uint8Array, void, boolean> {
  let inTime = yield retryText;
  while (from === 'latest' && inTime && !signal.aborted) {
    if (await pollUntil(() => !port.isCatchingUp, heartbeatIntervalMs, signal)) break;
    inTime = yield heartbeat;
  }
  const first = from === 'latest' ? Math.max(0, port.height - 1) : from;
  // `latest` will be another block when a client reconnects that has received none.
  if (from === 'latest' && inTime) {
    inTime = yield firstIndex === 0
      ? formatPosition(first - 1)
      : `id: ${first}:${firstIndex - 1}\n\n`;
  }
  let [next, index] = [first, firstIndex];
  const resume = (reason: string): string =>
    formatEvent('resume', { from: String(next), ...(index > 0 && { index }), reason });
  const heights = heightWaiters.watch(heartbeatIntervalMs, signal);
  try {
    while (inTime && !signal.aborted) {
      if (until !== undefined && next > until) {
        // An EventSource reconnects after the end. With this position, that request gets 204.
        yield (next === first ? formatPosition(next - 1) : '') + formatEvent('end', {});
        return;
      }
      if (next >= port.height) {
        const hasBlock = await heights.waitFor(next + 1);
        if (!hasBlock && !signal.aborted) inTime = yield heartbeat;
        continue;
      }
      const wanted = Math.min((await format.skipBlocks?.(next)) ?? next, (until ?? Infinity) + 1);
      if (wanted > next) {
        [next, index] = [wanted, 0];
        inTime = yield formatPosition(next - 1);
        continue;
      }
      const block = await format.read(blockCache, next);
      if (isProblem(block)) {
        yield resume(block.code);
        return;
      }
      do {
        const events = await format.events(block, index);
        if (events.chunk.length > 0) inTime = yield events.chunk;
        index = events.next ?? 0;
      } while (index > 0 && inTime && !signal.aborted);
      if (index === 0) next++;
    }
  } finally {
    heights.close();
  }
  yield resume(inTime ? 'restart' : 'slow');
}
