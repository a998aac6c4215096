/** Routes that return many blocks in stored form, for clients that copy and verify the chain. */

import { encodeList } from '../../../ledger/envelope.ts';
import { empty } from '../../../ledger/protobuf.ts';
import type { BlockNumber } from '../../../ledger/types.ts';
import { text } from '../../formats/json-schema.ts';
import { isProblem } from '../../http/errors.ts';
import { blocksType } from '../../http/media-types.ts';
import { type HandlerResult, httpResponse, noStore } from '../../http/responses.ts';
import type { CancelSignal } from '../../port.ts';
import { resolveBlock } from '../block-names.ts';
import { checkKnownBlock, readCursor } from '../chain-stream.ts';
import type { ChannelContext } from '../channel-contexts.ts';
import type { App } from '../context.ts';
import { beginsWithNewest } from '../list-range.ts';
import { unconfirmedProblem } from '../read-waits.ts';
import {
  blockStart,
  integerParameter,
  parameter,
  query,
  returns,
  uint64Text,
} from '../route-schemas.ts';

/** A response ends with the block that reaches this size. */
const responseBytesMax = 4 << 20;
/** A part of it ends with the block that reaches this size. */
const partBytes = 1 << 19;

export async function storedBlockRoutes(app: App): Promise<void> {
  app.get('/blocks/stored', {
    schema: {
      operationId: 'listStoredBlocks',
      summary:
        'A range of blocks in stored form: common.Block, each preceded by its length as a varint',
      querystring: query({
        from: parameter('First block, by number or time', blockStart, 'oldest'),
        limit: integerParameter('Maximum number of blocks', 1, 1000, 1000),
      }),
      response: returns(blocksType),
    },
    config: { isLarge: true, readsNewest: beginsWithNewest },
    async handler({ channel, query }) {
      const from = await resolveBlock(channel.port, query.from, 'from');
      if (typeof from === 'object') return from;
      return readStored(channel, from, query.limit);
    },
  });

  app.get('/configs', {
    schema: {
      operationId: 'listConfigBlocks',
      summary:
        'The next config blocks in stored form, each preceded by its length as a varint. They are never pruned',
      querystring: query({ after: parameter('The list begins after this block', uint64Text, '0') }),
      response: returns(blocksType),
    },
    config: { role: 'auditor', isLarge: true },
    async handler({ channel, query }) {
      const blocks = await channel.port.configBlocks(Number(query.after), partBytes);
      return httpResponse(blocksType, encodeList(blocks), noStore);
    },
  });

  app.get('/blocks/stored/stream', {
    schema: {
      operationId: 'streamStoredBlocks',
      summary:
        'Blocks in stored form, then new ones as they are certified; an empty item is a heartbeat',
      querystring: query({
        from: parameter(
          'First block. The stream waits for a number that no block has yet',
          blockStart,
          'oldest',
        ),
        after: parameter(
          'Replaces `from`: the number of the last block that the client has, `@`, and its hash. If the chain no longer has that block, the response is 409 `history-replaced`',
          text,
        ),
      }),
      response: returns(blocksType),
    },
    config: { readsNewest: beginsWithNewest },
    async handler({ channel, query, getSignal }) {
      const cursor = readCursor(undefined, query.after, false);
      if (isProblem(cursor)) return cursor;
      const check = cursor?.known && (await checkKnownBlock(channel, cursor.known, getSignal()));
      if (typeof check === 'object') return check;
      // This stream has no event with which it could report the problem later.
      if (check === 'unknown') return unconfirmedProblem(channel.port);
      const from = cursor?.block ?? (await resolveBlock(channel.port, query.from, 'from'));
      if (typeof from === 'object') return from;
      const first = from < channel.port.height ? await channel.blockCache.read(from) : undefined;
      if (first !== undefined && isProblem(first)) return first;
      const chunks = streamStored(channel, from, app.api.limits.heartbeatIntervalMs, getSignal());
      return { kind: 'stream' as const, type: blocksType, chunks };
    },
  });
}

/** Reads the next blocks when the client has received the previous ones, and keeps only those. */
export async function readStored(
  { port, blockCache }: Pick<ChannelContext, 'port' | 'blockCache'>,
  from: BlockNumber,
  countMax: number,
): Promise<HandlerResult> {
  let count = 0;
  let bytes = 0;
  /** Empty at the end of the response, and before a block that cannot be read. */
  async function readPart(): Promise<Uint8Array> {
    const bytesMax = Math.min(partBytes, responseBytesMax - bytes);
    if (count >= countMax || bytesMax <= 0) return empty;
    const blocks = await port.ledger.blocks(from + count, countMax - count, bytesMax);
    const part = encodeList(blocks);
    count += blocks.length;
    bytes += part.length;
    return part;
  }
  let part = await readPart();
  async function* parts() {
    for (; part.length > 0; part = await readPart()) yield part;
  }
  if (part.length > 0) return { kind: 'parts', type: blocksType, headers: noStore, parts: parts() };
  const firstBlock = await blockCache.read(from);
  return isProblem(firstBlock)
    ? firstBlock
    : httpResponse(blocksType, encodeList([firstBlock.bytes]), noStore);
}

const heartbeat = encodeList([new Uint8Array(0)]);

/** Ends before a block that cannot be read, when the client is too slow, and at a shutdown. */
async function* streamStored(
  { port, heightWaiters }: ChannelContext,
  from: BlockNumber,
  heartbeatIntervalMs: number,
  signal: CancelSignal,
): AsyncGenerator<Uint8Array, void, boolean> {
  const heights = heightWaiters.watch(heartbeatIntervalMs, signal);
  try {
    for (let next = from; !signal.aborted;) {
      const hasBlock = await heights.waitFor(next + 1);
      const blocks = hasBlock ? await port.ledger.blocks(next, 1000, partBytes) : [];
      if (hasBlock && blocks.length === 0) return;
      next += blocks.length;
      if (!(yield hasBlock ? encodeList(blocks) : heartbeat)) return;
    }
  } finally {
    heights.close();
  }
}
