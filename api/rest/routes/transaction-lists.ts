/** Routes that list transactions in pages. */

import type { BlockNumber } from '../../../ledger/types.ts';
import type { Typed } from '../../formats/json-schema.ts';
import { isProblem, type Problem } from '../../http/errors.ts';
import { jsonType } from '../../http/media-types.ts';
import { httpResponse, noStore, type ResponseHeaders } from '../../http/responses.ts';
import type { ParsedBlock } from '../block-cache.ts';
import { isHash, resolveBlock, resolveNewest, resolveStart } from '../block-names.ts';
import type { ChannelContext } from '../channel-contexts.ts';
import type { App } from '../context.ts';
import {
  beginsWithNewest,
  isBeyond,
  listParameters,
  nextLink,
  resolveLast,
  type Step,
  stepOf,
} from '../list-range.ts';
import { atEndOfChain, unconfirmedProblem } from '../read-waits.ts';
import {
  blockParams,
  blockStart,
  integerParameter,
  parameter,
  query,
  returnsPage,
} from '../route-schemas.ts';
import { decodeParameter } from '../transaction-content.ts';
import { filterParameters, TransactionScan } from '../transaction-scan.ts';
import { blockHeaders } from './blocks.ts';

/** A page ends soon after its JSON has reached this length; `Link` has the next one. */
const pageLengthMax = 4 << 20;

const limitParameter = integerParameter('Maximum number of transactions', 1, 1000, 100);
const indexMax = 999_999_999;
export const indexSchema: Typed<number> = { type: 'integer', minimum: 0, maximum: indexMax };

export async function transactionListRoutes(app: App): Promise<void> {
  app.get('/blocks/:block/transactions', {
    schema: {
      operationId: 'listBlockTransactions',
      summary:
        'A page of the transactions of a block; the header `Link` has the URL of the next page',
      params: blockParams,
      querystring: query({
        from: integerParameter('Index of the first transaction', 0, indexMax, 0),
        limit: limitParameter,
        decode: decodeParameter,
      }),
      response: returnsPage('ListedTransaction'),
    },
    config: { isLarge: true, readsNewest: beginsWithNewest },
    async handler({
      channel,
      client,
      location: { basePath },
      params,
      query: { from, limit, decode },
    }) {
      const number = await resolveBlock(channel.port, params.block);
      const block = typeof number === 'object' ? number : await channel.blockCache.read(number);
      if (isProblem(block)) return block;
      const scan = new TransactionScan(app.api.crypto.sha256, { decode, hasPlace: false });
      const page = createPage(scan, limit);
      const next = await page.addMatches(block, from);
      // Not `latest`, which may be another block by then.
      const name = isHash(params.block) ? params.block : block.head.number;
      const nextPath = `${basePath}/blocks/${name}/transactions`;
      return page.toResponse({
        ...blockHeaders(client, params, block.head, `${from}-${next}.${decode ?? 'plain'}`),
        ...(next < block.head.count && nextLink(nextPath, { from: next, limit, decode })),
      });
    },
  });

  app.get('/transactions', {
    schema: {
      operationId: 'listTransactions',
      summary:
        'Certified transactions by creator or type, in order; follow `Link` until there is none',
      querystring: query({
        from: parameter(
          'First block, by number or time. The list begins at that time. Default: `oldest`, or `latest` in descending order',
          blockStart,
        ),
        index: parameter(
          'Index of the first transaction in block `from`. Default: 0, or the last one in descending order',
          indexSchema,
        ),
        ...listParameters,
        ...filterParameters,
        limit: limitParameter,
        decode: decodeParameter,
      }),
      response: returnsPage('ListedTransaction'),
    },
    config: { isLarge: true, readsNewest: beginsWithNewest },
    async handler({ channel, location: { basePath }, query, getSignal, hasNewestBlocks }) {
      const { port } = channel;
      const { until, order, creator, type, limit, decode } = query;
      const step = stepOf(order);
      const { height } = port;
      const first =
        step > 0
          ? ((await resolveStart(port, query.from ?? 'oldest')) ?? height)
          : await resolveNewest(port, query.from ?? 'latest', 'from');
      if (typeof first === 'object') return first;
      const last = await resolveLast(port, query, first);
      if (typeof last === 'object') return last;
      // No later page of a descending list can add the blocks that this orderer may lack.
      if (step < 0 && first >= height && !hasNewestBlocks)
        return atEndOfChain(unconfirmedProblem(port));
      const isInChain = first < height || query.from === 'latest';
      const range: PageRange =
        step > 0
          ? { from: first, index: query.index, last: Math.min(last, height - 1), step }
          : {
              from: Math.min(first, height - 1),
              index: isInChain ? query.index : undefined,
              last,
              step,
            };
      const options = { creator, type, decode, hasPlace: true, step };
      const scan = new TransactionScan(app.api.crypto.sha256, options);
      const signal = getSignal();
      const page = createPage(scan, limit, () => scan.cost >= pageCostMax || signal.aborted);
      const nextStart = await fillPage(page, channel, range);
      if (isProblem(nextStart)) return nextStart;
      const { from, index = step > 0 ? 0 : undefined } = nextStart;
      const isComplete = isBeyond(from, last, step) || (from >= height && hasNewestBlocks);
      const next = {
        from,
        index,
        until,
        order: step > 0 ? undefined : order,
        creator,
        type,
        limit,
        decode,
      };
      // Not cached: the same transactions may have a next page later, which their ETag would not show.
      const response = page.toResponse({
        ...noStore,
        ...(!isComplete && nextLink(`${basePath}/transactions`, next)),
      });
      if (isComplete || from < height) return response;
      return atEndOfChain(first < height ? response : unconfirmedProblem(port));
    },
  });
}

/** Where a page begins. Without `index`, it has all of block `from`. */
type PageStart = { readonly from: BlockNumber; readonly index: number | undefined };
/** `last`: the last block to read. */
type PageRange = PageStart & { readonly last: BlockNumber; readonly step: Step };

/** Collects the JSON of the transactions that the scan finds. `isOver` can end the page early. */
function createPage(scan: TransactionScan, limit: number, isOver = () => false) {
  const texts: string[] = [];
  let length = 0;
  const isFull = (): boolean => texts.length === limit || length >= pageLengthMax || isOver();

  /** Begins at index `next`. Returns the index at which the next page begins, which may lie outside the block. */
  async function addMatches(block: ParsedBlock, next: number): Promise<number> {
    do {
      const slice = await scan.nextSlice(block, next, limit - texts.length);
      for (const { text } of slice.matches) {
        texts.push(text);
        length += text.length;
      }
      next = slice.next;
    } while (block.envelopes[next] !== undefined && !isFull());
    return next;
  }

  const toResponse = (headers: ResponseHeaders) =>
    httpResponse(jsonType, `[${texts.join()}]`, headers);
  return { scan, isFull, addMatches, toResponse };
}

/** Returns where the next page begins. */
async function fillPage(
  { scan, isFull, addMatches }: ReturnType<typeof createPage>,
  { port, blockCache }: ChannelContext,
  { from: first, index, last, step }: PageRange,
): Promise<PageStart | Problem> {
  let from = first;
  while (!isBeyond(from, last, step) && !isFull()) {
    const wanted = await (step > 0
      ? scan.skipBlocks(port, from)
      : scan.skipBlocksDown(port, from, last));
    if (wanted !== from) [from, index] = [wanted, undefined];
    if (isBeyond(from, last, step)) break;
    const block = await blockCache.read(from);
    if (isProblem(block) && from === first) return block;
    // The next page begins with this block, and reports its problem.
    if (isProblem(block)) break;
    const { count } = block.head;
    const next: number = await addMatches(
      block,
      step > 0 ? (index ?? 0) : Math.min(index ?? count, count - 1),
    );
    [from, index] = block.envelopes[next] !== undefined ? [from, next] : [from + step, undefined];
  }
  return { from, index };
}

/**
 * The work of one request, in the units of `TransactionScan`: about 3,500 small blocks, 25,000
 * small transactions, or 16 MiB.
 */
const pageCostMax = 16 << 20;
