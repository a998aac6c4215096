/**
 * Streams of server-sent events over the chain. A stream is a cursor: it reads stored blocks, then
 * waits for new ones. No events are queued: the next ones are made when the previous ones have been
 * sent, so a slow client uses no memory, and a stream can be resumed anywhere.
 */
import type { BlockNumber } from '../../ledger/types.ts';
import { isProblem, schemaProblem } from '../http/errors.ts';
import { formatEvent, formatPosition, parseCursor, retryText } from '../http/event-stream.ts';
import type { Limits } from '../http/limits.ts';
import { textType } from '../http/media-types.ts';
import type { CancelSignal } from '../port.ts';
import type { ParsedBlock } from './block-cache.ts';
import { pollUntil } from './height-waiters.ts';
import {
  type ChannelContext,
  type ChannelRequest,
  type HandlerResult,
  httpResponse,
  noStore,
} from './route.ts';
import { resolveBlockNumber } from './routes/blocks.ts';
import type { BlockStart, QueryParameters } from './schemas/parameters.ts';

/** `index`: of the first transaction in block `from`. `until`: the last block. */
export type StreamRange = {
  readonly from: BlockStart;
  readonly index: number;
  readonly until: BlockNumber | undefined;
};

/** `next`: the index at which the block continues; absent if the chunk completes it. */
export type Events = { readonly chunk: string | Uint8Array; readonly next?: number };

/** What a stream sends of each block. */
export type EventFormat = {
  /** True if ids may name a transaction within a block. */
  readonly hasIndexes: boolean;
  /** The chunk that completes a block has the number of the block as its last id. */
  readonly events: (block: ParsedBlock, index: number) => Events | Promise<Events>;
};

/** `Last-Event-ID` replaces the start of the range. */
export async function openStream(
  request: Pick<ChannelRequest<QueryParameters>, 'channel' | 'limits' | 'headers' | 'getSignal'>,
  requested: StreamRange,
  format: EventFormat,
): Promise<HandlerResult> {
  const { channel, limits, headers, getSignal } = request;
  // Some clients send an empty one at first.
  const lastEventId = headers['last-event-id'] || undefined;
  const cursor = typeof lastEventId === 'string' ? parseCursor(lastEventId) : undefined;
  const isValid = cursor !== undefined && (format.hasIndexes || cursor.index === 0);
  if (lastEventId !== undefined && !isValid) {
    const expected = format.hasIndexes ? 'an id of this stream' : 'a block number';
    return schemaProblem('Last-Event-ID', `must be ${expected}`);
  }
  const { until } = requested;
  if (cursor !== undefined && until !== undefined && cursor.block > until) {
    return httpResponse(textType, '', noStore, 204);
  }
  const range =
    cursor === undefined ? requested : { from: cursor.block, index: cursor.index, until };
  const { from } = range;
  if (typeof from === 'number' && !Number.isSafeInteger(from)) {
    return schemaProblem('from', `must be at most ${Number.MAX_SAFE_INTEGER}`);
  }
  if (typeof from === 'number' && from < channel.port.chain().oldest) {
    const block = await channel.blockCache.read(from);
    if (isProblem(block)) return block;
  }
  return { kind: 'stream', chunks: streamChain(channel, range, format, limits, getSignal()) };
}

const heartbeat = ': heartbeat\n\n';

/** Yields the events as text. Each `yield` returns true if the client read the chunk in time. */
export async function* streamChain(
  { port, heightWaiters, blockCache }: ChannelContext,
  { from, index: firstIndex, until }: StreamRange,
  format: EventFormat,
  { heartbeatIntervalMs }: Limits,
  signal: CancelSignal,
): AsyncGenerator<string | Uint8Array, void, boolean> {
  let inTime = yield retryText;
  while (from === 'latest' && inTime && !signal.aborted) {
    if (await pollUntil(() => !port.isCatchingUp, heartbeatIntervalMs, signal)) break;
    inTime = yield heartbeat;
  }
  const first = resolveBlockNumber({ port }, from);
  // `latest` will be another block when a client reconnects that has received none.
  if (from === 'latest' && inTime) {
    inTime = yield firstIndex === 0
      ? formatPosition(first - 1)
      : `id: ${first}:${firstIndex - 1}\n\n`;
  }
  let [next, index] = [first, firstIndex];
  const resume = (reason: string): string =>
    formatEvent('resume', { from: String(next), ...(index > 0 && { index }), reason });
  while (inTime && !signal.aborted) {
    if (until !== undefined && next > until) {
      // An EventSource reconnects after the end. With this position, that request gets 204.
      yield (next === first ? formatPosition(next - 1) : '') + formatEvent('end', {});
      return;
    }
    if (next >= port.height) {
      const hasBlock = await heightWaiters.waitFor(next + 1, heartbeatIntervalMs, signal);
      if (!hasBlock && !signal.aborted) inTime = yield heartbeat;
      continue;
    }
    const block = await blockCache.read(next);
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
  yield resume(inTime ? 'restart' : 'slow');
}
