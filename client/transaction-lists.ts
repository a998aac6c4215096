/** The requests and responses with which a client reads `/transactions` page by page. */
import type { ListedTransactionJson } from '../api/formats/json-types.ts';
import { type BlockName, encodeBlockName, isBlockNumber } from './arguments.ts';
import { parseJson, type ResponseContent, ResponseError } from './request.ts';

export type TransactionQuery = {
  /** A fingerprint in hex, or an MSP id. The orderer reads only the blocks of this creator. */
  readonly creator?: string | undefined;
  /** A name of common.HeaderType, such as `MESSAGE`. */
  readonly type?: string | undefined;
  /** The first block, by number or time. Default: `oldest`, or `latest` in descending order. */
  readonly from?: BlockName | undefined;
  /** The last block, by number or time. Default: the end of the chain. */
  readonly until?: BlockName | undefined;
  /** `desc` begins with the newest transaction. Default: `asc`. */
  readonly order?: 'asc' | 'desc' | undefined;
  /** With it, each transaction has its `data`. In `json`, a number that JavaScript would round is a string. */
  readonly decode?: 'base64' | 'text' | 'json' | undefined;
  readonly signal?: AbortSignal;
};

/** Where a page begins: a block, and the index of a transaction in it. Without one, it has the whole block. */
export type PageStart = { readonly from: BlockName; readonly index?: number };
export type Page = {
  readonly items: readonly ListedTransactionJson[];
  readonly next: PageStart | undefined;
};

export const firstPageStart = ({ from, order }: TransactionQuery): PageStart => ({
  from: from ?? (order === 'desc' ? 'latest' : 'oldest'),
});

export function pagePath(query: TransactionQuery, { from, index }: PageStart): string {
  const { until, creator, type, decode } = query;
  // Earlier versions reject this parameter, and need not get its default.
  const order = query.order === 'asc' ? undefined : query.order;
  const parameters = Object.entries({ from, index, until, order, creator, type, decode }).flatMap(
    ([name, value]) => (value === undefined ? [] : `${name}=${encodeBlockName(value)}`),
  );
  return `transactions?${parameters.join('&')}&limit=1000`;
}

/**
 * Takes only the position from `Link`, so that the next page can come from another orderer, and a
 * faulty one can lead the client neither to another address nor in a circle.
 */
export function readPage(
  { headers, body }: ResponseContent,
  start: PageStart,
  { order, decode }: TransactionQuery,
): Page {
  const items = parseJson<ListedTransactionJson[]>(body, decode);
  if (!Array.isArray(items)) throw new ResponseError('the response is not a list of transactions');
  const [, query] = /\?([^>]*)>; rel="next"/.exec(headers.get('link') ?? '') ?? [];
  if (query === undefined) return { items, next: undefined };
  const parameters = new URLSearchParams(query);
  const [from, index] = [parameters.get('from') ?? '', parameters.get('index')];
  const next = { from: Number(from), ...(index !== null && { index: Number(index) }) };
  if (!isBlockNumber(from) || !isBlockNumber(index ?? '0') || !isAhead(next, start, order))
    throw new ResponseError('the next page does not begin after this one', true);
  return { items, next };
}

function isAhead(next: PageStart, start: PageStart, order: TransactionQuery['order']): boolean {
  if (typeof start.from !== 'number') return true;
  const [step, firstIndex] = order === 'desc' ? [-1, Number.MAX_SAFE_INTEGER] : [1, 0];
  const blocks = Number(next.from) - start.from;
  const transactions = (next.index ?? firstIndex) - (start.index ?? firstIndex);
  return step * (blocks || transactions) > 0;
}
