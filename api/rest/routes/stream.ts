/**
 * Streams blocks as server-sent events. A stream is a cursor over the chain: it reads stored
 * blocks, then waits for new ones. No events are queued: the next block is read when the previous
 * one has been sent, so a slow client uses no memory, and a stream can be resumed at any block
 * number.
 */
import type { BlockNumber } from '../../../ledger/types.ts';
import type { CancelSignal } from '../../port.ts';
import type { ParsedBlock, TransactionDetail } from '../block-cache.ts';
import { isProblem, schemaProblem } from '../errors.ts';
import { formatEvent, formatPosition, parsePosition, retryText } from '../event-stream.ts';
import { waitUntilCaughtUp } from '../height-waiters.ts';
import type { Limits } from '../limits.ts';
import { eventsType, textType } from '../media-types.ts';
import { type BlockStart, blockStartParameter, uint64Parameter } from '../parameters.ts';
import { compactText } from '../respond.ts';
import { type ChannelContext, channelRoute, httpResponse, noStore } from '../route.ts';
import { plainText } from '../schemas.ts';
import { detailParameter, resolveBlockNumber } from './blocks.ts';

export const blockStreamRoute = channelRoute({
  method: 'GET',
  path: '/blocks/stream',
  summary:
    'Certified blocks as server-sent events, in order, without gaps; `Last-Event-ID` resumes',
  parameters: {
    from: blockStartParameter(
      'First block. The stream waits for a block that does not exist yet',
      'latest',
    ),
    until: uint64Parameter('Last block. Without it, the stream follows the chain', undefined),
    transactions: detailParameter,
  },
  produces: { [eventsType]: plainText },
  statusDescriptions: {
    204: 'The client already has the block `until`. An EventSource stops reconnecting',
  },
  async handler({ channel, limits, query, headers, getSignal }) {
    // Some clients send an empty one at first.
    const lastEventId = headers['last-event-id'] || undefined;
    const position = typeof lastEventId === 'string' ? parsePosition(lastEventId) : undefined;
    if (lastEventId !== undefined && position === undefined) {
      return schemaProblem('Last-Event-ID', 'must be a block number');
    }
    const { until, transactions } = query;
    if (position !== undefined && until !== undefined && position >= until) {
      return httpResponse(textType, '', noStore, 204);
    }
    const from = position === undefined ? query.from : position + 1;
    if (typeof from === 'number' && !Number.isSafeInteger(from)) {
      return schemaProblem('from', `must be at most ${Number.MAX_SAFE_INTEGER}`);
    }
    if (typeof from === 'number' && from < channel.port.chain().oldest) {
      const block = await channel.blockCache.read(from);
      if (isProblem(block)) return block;
    }
    const chunks = streamBlocks(channel, from, until, transactions, limits, getSignal());
    return { kind: 'stream', chunks };
  },
});

/** Yields the events as text. Each `yield` returns true if the client read the event in time. */
export async function* streamBlocks(
  { port, heightWaiters, blockCache }: ChannelContext,
  from: BlockStart,
  until: BlockNumber | undefined,
  detail: TransactionDetail,
  { heartbeatIntervalMs }: Limits,
  signal: CancelSignal,
): AsyncGenerator<string | Uint8Array, void, boolean> {
  let inTime = yield retryText;
  while (from === 'latest' && inTime && !signal.aborted) {
    if (await waitUntilCaughtUp(port, heartbeatIntervalMs, signal)) break;
    inTime = yield heartbeat;
  }
  const first = resolveBlockNumber({ port }, from);
  // `latest` will be another block when a client reconnects that has received none.
  if (from === 'latest' && inTime) inTime = yield formatPosition(first - 1);
  let next: BlockNumber = first;
  while (inTime && !signal.aborted) {
    if (until !== undefined && next > until) {
      // An EventSource reconnects after the end. The position tells that it needs nothing more.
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
      yield formatEvent('resume', { from: String(next), reason: block.code });
      return;
    }
    inTime = yield formatBlock(block, detail);
    next++;
  }
  yield formatEvent('resume', { from: String(next), reason: inTime ? 'restart' : 'slow' });
}

/** In a function of its own: the generator would keep the text while the client reads the bytes. */
const formatBlock = (block: ParsedBlock, detail: TransactionDetail): string | Uint8Array =>
  compactText(`id: ${block.number}\nevent: block\ndata: ${block.toJson(detail)}\n\n`);

const heartbeat = ': heartbeat\n\n';
