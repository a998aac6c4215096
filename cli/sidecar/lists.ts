/** The handlers that list blocks and transactions in pages. They read and filter verified blocks, so no orderer can omit an item. */
import { schemaProblem } from '../../api/http/errors.ts';
import { jsonType } from '../../api/http/media-types.ts';
import { httpResponse, noStore } from '../../api/http/responses.ts';
import type { ParsedBlock, TransactionDetail } from '../../api/rest/block-cache.ts';
import { nextLink, type Order, stepOf } from '../../api/rest/list-range.ts';
import { type ScanOptions, TransactionScan } from '../../api/rest/transaction-scan.ts';
import { isBlockNumber } from '../../client/arguments.ts';
import { readNamedBlock } from '../../client/chain-ends.ts';
import { describeBlock } from '../../client/transaction-json.ts';
import { listBlocks as readBlocks } from '../../client/transaction-lists.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type Handler, toParsedBlock } from './handler.ts';

type Page = { readonly limit: number };
type Range = Page & { readonly from?: string; readonly until?: string; readonly order: Order };
type Filter = Pick<ScanOptions, 'creator' | 'type' | 'decode'>;

/** The JSON of an item, and the parameters of a page that begins with it. */
type Item = { readonly text: string; readonly start: Record<string, number> };

const pageLengthMax = 4 << 20;

/** `Link` is there exactly if a further item exists. */
async function pageOf(items: AsyncIterable<Item>, path: string, query: Page) {
  const texts: string[] = [];
  let [length, link] = [0, {}];
  for await (const { text, start } of items) {
    if (texts.length === query.limit || length >= pageLengthMax) {
      link = nextLink(path, { ...query, ...start });
      break;
    }
    texts.push(text);
    length += text.length;
  }
  return httpResponse(jsonType, `[${texts.join()}]`, { ...noStore, ...link });
}

/** Yields the matches of a block from an index on. */
async function* scanBlock(scan: TransactionScan, block: ParsedBlock, first: number) {
  for (let next = first; next >= 0 && next < block.envelopes.length;) {
    const slice = await scan.nextSlice(block, next, Infinity);
    yield* slice.matches;
    next = slice.next;
  }
}

const listTransactions: Handler<Range & Filter & { index?: number }> = async (
  { query, location },
  { reader, signal },
) => {
  if (query.index !== undefined && !isBlockNumber(query.from ?? ''))
    return schemaProblem('index', 'requires the number of a block as `from`');
  const step = stepOf(query.order);
  const scan = new TransactionScan(nodeCrypto.sha256, { ...query, hasPlace: true, step });
  async function* list() {
    for await (const proved of readBlocks(reader, { ...query, signal })) {
      const block = toParsedBlock(proved);
      const { number: from, count } = block.head;
      const given = `${from}` === query.from ? query.index : undefined;
      const first = step > 0 ? (given ?? 0) : Math.min(given ?? count, count - 1);
      for await (const { index, text } of scanBlock(scan, block, first))
        yield { text, start: { from, index } };
    }
  }
  return pageOf(list(), `${location.basePath}/transactions`, query);
};

const listBlockTransactions: Handler<Page & Filter & { from: number }> = async (
  { query, params, location },
  { reader },
) => {
  const block = toParsedBlock(await readNamedBlock(reader, params.block));
  const scan = new TransactionScan(nodeCrypto.sha256, { ...query, hasPlace: false });
  async function* list() {
    for await (const { index, text } of scanBlock(scan, block, query.from))
      yield { text, start: { from: index } };
  }
  return pageOf(
    list(),
    `${location.basePath}/blocks/${block.head.header.hash}/transactions`,
    query,
  );
};

const listBlocks: Handler<Range & { transactions: TransactionDetail }> = async (
  { query, location },
  { reader, signal },
) => {
  async function* list() {
    for await (const block of readBlocks(reader, { ...query, signal })) {
      const text = JSON.stringify(describeBlock(block, query.transactions));
      yield { text, start: { from: Number(block.header.number) } };
    }
  }
  return pageOf(list(), `${location.basePath}/blocks`, query);
};

export const listHandlers = { listTransactions, listBlockTransactions, listBlocks };
