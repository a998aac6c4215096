/** The handlers that stream verified blocks as the server-sent events of an orderer. */
import { formatPosition, type KnownBlock } from '../../api/formats/positions.ts';
import { isProblem, problem, schemaProblem } from '../../api/http/errors.ts';
import { formatEvent, formatId, retryText } from '../../api/http/event-stream.ts';
import { noContent } from '../../api/http/responses.ts';
import type { TransactionDetail } from '../../api/rest/block-cache.ts';
import {
  type EventFormat,
  heartbeat,
  type PositionOf,
  readCursor,
  type StreamQuery,
} from '../../api/rest/chain-stream.ts';
import { blockEvents, headerEvents, transactionEvents } from '../../api/rest/routes/stream.ts';
import { type ScanOptions, TransactionScan } from '../../api/rest/transaction-scan.ts';
import type { Client } from '../../client/client.ts';
import { followBlocks } from '../../client/follow/streams.ts';
import { describeBlock, describeHeaderEvent } from '../../client/read/transaction-json.ts';
import { hasProblem } from '../../client/transport/request.ts';
import type { ProvedBlock } from '../../client/verify/current-chain.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type Handler, problemOf, toParsedBlock } from './handler.ts';

/** The events of a stream, and what they are made from. */
type Form<Read extends object> = readonly [EventFormat<Read>, (block: ProvedBlock) => Read];

const streamHandler =
  <Query, Read extends object>(
    formOf: (query: Query) => Form<Read>,
  ): Handler<Query & StreamQuery> =>
  async ({ query, headers, server }, { client, reader, signal }) => {
    const [format, read] = formOf(query);
    const cursor = readCursor(headers['last-event-id'], query.after, format.hasIndexes);
    if (isProblem(cursor)) return cursor;
    const from = cursor?.block ?? (/^\d+$/.test(query.from) ? Number(query.from) : query.from);
    const [known, until] = [cursor?.known, Number(query.until ?? Infinity)];
    if (typeof from === 'number' && !Number.isSafeInteger(from))
      return schemaProblem('from', `must be at most ${Number.MAX_SAFE_INTEGER}`);
    // Once the stream has begun, no status can tell the application that its position is pruned or abandoned.
    if (typeof from === 'number') await findHash(client, from);
    if (known !== undefined && !(await hasBlock(client, known)))
      return problem('history-replaced', `The chain lacks block ${known.number} of the position.`);
    if (cursor !== undefined && cursor.block > until) return noContent;
    const firstIndex = cursor?.index ?? query.index ?? 0;
    const hasHashes = query.positions === 'hashed' || known !== undefined;
    const positionOf: PositionOf = ({ number, hash }, index) =>
      formatPosition(number, hasHashes ? hash : undefined, index);
    const blocks = followBlocks(
      reader,
      { from: from as number | 'latest', known },
      { until, signal },
    );

    async function* send(): AsyncGenerator<string | Uint8Array, void, boolean> {
      let [next, index] = [from, firstIndex];
      let [inTime, reason] = [yield retryText, 'slow'];
      try {
        for (let reading = blocks.next(); inTime;) {
          const result = await within(server.api.limits.heartbeatIntervalMs, reading);
          if (result?.done) {
            // An EventSource reconnects after the end. With a position, that request gets 204.
            yield (next === from ? formatId(formatPosition(until)) : '') + formatEvent('end', {});
            return;
          }
          if (result === undefined) {
            inTime = yield heartbeat;
            continue;
          }
          const block = read(result.value);
          next = Number(result.value.header.number);
          do {
            const events = await format.events(block, index, positionOf);
            if (events.chunk.length > 0) inTime = yield events.chunk;
            index = events.next ?? 0;
          } while (index > 0 && inTime);
          if (index === 0) next++;
          if (inTime) reading = blocks.next();
        }
      } catch (error) {
        if (signal.aborted) return;
        reason = problemOf(error).code;
      }
      yield formatEvent('resume', { from: `${next}`, ...(index > 0 && { index }), reason });
    }
    return { kind: 'stream', chunks: send() };
  };

/** Undefined if the promise is still pending after this time. */
function within<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, undefined);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Undefined for a block that does not exist yet. */
const findHash = (client: Client, number: number) =>
  client.header(number).then(
    ({ hash }) => hash,
    (error) => (hasProblem(error, 'no-such-block') ? undefined : Promise.reject(error)),
  );

/** The stream compares the hash of a pruned block with the block that follows it. */
const hasBlock = (client: Client, { number, hash }: KnownBlock) =>
  findHash(client, number).then(
    (found) => found === hash,
    (error) => hasProblem(error, 'pruned') || Promise.reject(error),
  );

export const streamHandlers = {
  streamBlocks: streamHandler(({ transactions }: { transactions: TransactionDetail }) => [
    blockEvents(transactions),
    (block) => {
      const text = JSON.stringify(describeBlock(block, transactions));
      return { head: toParsedBlock(block).head, text: () => text, textLength: () => text.length };
    },
  ]),
  streamHeaders: streamHandler(() => [headerEvents, describeHeaderEvent]),
  streamTransactions: streamHandler((filter: Omit<ScanOptions, 'hasPlace'>) => [
    transactionEvents(new TransactionScan(nodeCrypto.sha256, { ...filter, hasPlace: true })),
    toParsedBlock,
  ]),
};
