/** Routes that list transactions in pages. */
import { isProblem } from '../../http/errors.ts';
import { jsonType } from '../../http/media-types.ts';
import { channelRoute, httpResponse, noStore } from '../route.ts';
import { blockStartParameter, integerParameter } from '../schemas/parameters.ts';
import { arrayOf } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';
import { decodeParameter } from '../transaction-content.ts';
import { filterParameters, TransactionScan } from '../transaction-scan.ts';
import { blockHeaders, findBlock, isNamedByHash, resolveBlockNumber } from './blocks.ts';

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

export const blockTransactionsRoute = channelRoute({
  method: 'GET',
  path: '/blocks/{block}/transactions',
  operationId: 'listBlockTransactions',
  summary: 'A page of the transactions of a block; the header `Link` has the URL of the next page',
  parameters: {
    from: integerParameter('Index of the first transaction', 0, indexMax, 0),
    limit: limitParameter,
    decode: decodeParameter,
  },
  produces: { [jsonType]: arrayOf(schemaRef('ListedTransaction')) },
  responseHeaders: ['Link'],
  isLarge: true,
  readsNewest: ({ path }) => path['block'] === 'latest',
  async handler({ channel, client, crypto, basePath, path, query: { from, limit, decode } }) {
    const block = await findBlock(channel, path['block'] ?? '');
    if (isProblem(block)) return block;
    const scan = new TransactionScan(crypto.sha256, { decode, hasPlace: false });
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
    const name = isNamedByHash(path) ? block.header.hash : block.number;
    const nextPath = `${basePath}/blocks/${name}/transactions`;
    return httpResponse(jsonType, `[${texts.join()}]`, {
      ...blockHeaders(client, path, block, `${from}-${next}.${decode ?? 'plain'}`),
      ...(next < count && nextLink(nextPath, { from: next, limit, decode })),
    });
  },
});

/**
 * The work of one request, in the units of `TransactionScan`: about 3,500 small blocks, 25,000
 * small transactions, or 16 MiB.
 */
const pageCostMax = 16 << 20;

export const transactionListRoute = channelRoute({
  method: 'GET',
  path: '/transactions',
  operationId: 'listTransactions',
  summary: 'Certified transactions by creator or type, in order; follow `Link` until there is none',
  parameters: {
    from: blockStartParameter('First block', 'oldest'),
    index: indexParameter,
    ...filterParameters,
    limit: limitParameter,
    decode: decodeParameter,
  },
  produces: { [jsonType]: arrayOf(schemaRef('ListedTransaction')) },
  responseHeaders: ['Link'],
  isLarge: true,
  readsNewest: ({ query }) => query.from === 'latest',
  async handler({ channel, crypto, basePath, query, getSignal }) {
    const { creator, type, limit, decode } = query;
    const scan = new TransactionScan(crypto.sha256, { creator, type, decode, hasPlace: true });
    const signal = getSignal();
    const { height } = channel.port;
    const texts: string[] = [];
    let length = 0;
    const isFull = (): boolean =>
      texts.length === limit ||
      length >= pageLengthMax ||
      scan.cost >= pageCostMax ||
      signal.aborted;
    const first = resolveBlockNumber(channel, query.from);
    let [from, index] = [first, query.index];
    while (from < height && !isFull()) {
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
    // Not cached: the same transactions may have a next page later, which their ETag would not show.
    return httpResponse(jsonType, `[${texts.join()}]`, {
      ...noStore,
      ...(from < height && nextLink(`${basePath}/transactions`, next)),
    });
  },
});
