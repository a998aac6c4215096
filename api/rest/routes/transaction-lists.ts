/** Routes that list transactions in pages. */

import { isProblem } from '../../http/errors.ts';
import { jsonType } from '../../http/media-types.ts';
import { httpResponse, noStore } from '../../http/responses.ts';
import { isHash, resolveBlock, resolveStart } from '../block-names.ts';
import type { App } from '../context.ts';
import { atEndOfChain, unconfirmedProblem } from '../read-waits.ts';
import { returnsPage } from '../schemas/operations.ts';
import {
  blockParams,
  blockStart,
  integerParameter,
  parameter,
  query,
} from '../schemas/parameters.ts';
import { decodeParameter } from '../transaction-content.ts';
import { filterParameters, TransactionScan } from '../transaction-scan.ts';
import { blockHeaders } from './blocks.ts';

/** A page ends soon after its JSON has reached this length; `Link` has the next one. */
const pageLengthMax = 4 << 20;

const limitParameter = integerParameter('Maximum number of transactions', 1, 1000, 100);
const indexMax = 999_999_999;
export const indexParameter = integerParameter(
  'Index of the first transaction in block `from`',
  0,
  indexMax,
  0,
);

/** The header `Link` to the next page. Parameters without a value are left out. */
function nextLink(
  path: string,
  parameters: Readonly<Record<string, string | number | undefined>>,
): { readonly link: string } {
  const pairs = Object.entries(parameters)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]): [string, string] => [name, String(value)]);
  return { link: `<${path}?${new URLSearchParams(pairs)}>; rel="next"` };
}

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
    config: { isLarge: true, readsNewest: ({ block }) => block === 'latest' },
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
      const count = block.envelopes.length;
      const texts: string[] = [];
      let next = from;
      for (let length = 0; next < count && texts.length < limit && length < pageLengthMax; ) {
        const slice = await scan.nextSlice(block, next, limit - texts.length);
        for (const { text } of slice.matches) {
          texts.push(text);
          length += text.length;
        }
        next = slice.next;
      }
      // Not `latest`, which may be another block by then.
      const name = isHash(params.block) ? params.block : block.head.number;
      const nextPath = `${basePath}/blocks/${name}/transactions`;
      return httpResponse(jsonType, `[${texts.join()}]`, {
        ...blockHeaders(client, params, block.head, `${from}-${next}.${decode ?? 'plain'}`),
        ...(next < count && nextLink(nextPath, { from: next, limit, decode })),
      });
    },
  });

  app.get('/transactions', {
    schema: {
      operationId: 'listTransactions',
      summary:
        'Certified transactions by creator or type, in order; follow `Link` until there is none',
      querystring: query({
        from: parameter('First block, by number or time', blockStart, 'oldest'),
        index: indexParameter,
        ...filterParameters,
        limit: limitParameter,
        decode: decodeParameter,
      }),
      response: returnsPage('ListedTransaction'),
    },
    config: { isLarge: true, readsNewest: ({ from }) => from === 'latest' },
    async handler({ channel, location: { basePath }, query, getSignal, hasNewestBlocks }) {
      const { creator, type, limit, decode } = query;
      const scan = new TransactionScan(app.api.crypto.sha256, {
        creator,
        type,
        decode,
        hasPlace: true,
      });
      const signal = getSignal();
      const { height } = channel.port;
      const texts: string[] = [];
      let length = 0;
      const isFull = (): boolean =>
        texts.length === limit ||
        length >= pageLengthMax ||
        scan.cost >= pageCostMax ||
        signal.aborted;
      const first = (await resolveStart(channel.port, query.from)) ?? height;
      if (typeof first === 'object') return first;
      let [from, index] = [first, query.index];
      while (from < height && !isFull()) {
        const wanted = await scan.skipBlocks(channel.port, from);
        if (wanted > from) [from, index] = [wanted, 0];
        if (from >= height) break;
        const block = await channel.blockCache.read(from);
        if (isProblem(block) && from === first) return block;
        // The next page begins with this block, and reports its problem.
        if (isProblem(block)) break;
        do {
          const slice = await scan.nextSlice(block, index, limit - texts.length);
          for (const { text } of slice.matches) {
            texts.push(text);
            length += text.length;
          }
          index = slice.next;
        } while (index < block.envelopes.length && !isFull());
        if (index >= block.envelopes.length) [from, index] = [from + 1, 0];
      }
      const next = { from, index, creator, type, limit, decode };
      const isComplete = from >= height && hasNewestBlocks;
      // Not cached: the same transactions may have a next page later, which their ETag would not show.
      const page = httpResponse(jsonType, `[${texts.join()}]`, {
        ...noStore,
        ...(!isComplete && nextLink(`${basePath}/transactions`, next)),
      });
      if (isComplete || from < height) return page;
      return atEndOfChain(first < height ? page : unconfirmedProblem(channel.port));
    },
  });
}

/**
 * The work of one request, in the units of `TransactionScan`: about 3,500 small blocks, 25,000
 * small transactions, or 16 MiB.
 */
const pageCostMax = 16 << 20;
