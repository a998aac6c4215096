/** The requests and responses with which a client reads `/transactions` page by page. */
import type { ListedTransactionJson } from '../json-types.ts';
import { type BlockName, encodeBlockName } from './arguments.ts';
import { isBlockNumber } from './block-stream.ts';
import { parseJson, type ResponseContent, ResponseError } from './request.ts';

export type TransactionQuery = {
  /** A fingerprint in hex, or an MSP id. The orderer reads only the blocks of this creator. */
  readonly creator?: string | undefined;
  /** A name of common.HeaderType, such as `MESSAGE`. */
  readonly type?: string | undefined;
  /** The first block, by number or time. Default: `oldest`. */
  readonly from?: BlockName | undefined;
  /** With it, each transaction has its `data`. */
  readonly decode?: 'base64' | 'text' | 'json' | undefined;
  readonly signal?: AbortSignal;
};

/** Where a page begins: a block, and the index of a transaction in it. */
export type PageStart = { readonly from: BlockName; readonly index: number };
export type Page = {
  readonly items: readonly ListedTransactionJson[];
  readonly next: PageStart | undefined;
};

export function pagePath({ creator, type, decode }: TransactionQuery, start: PageStart): string {
  const filters = Object.entries({ creator, type, decode })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `&${name}=${encodeURIComponent(value as string)}`);
  const from = encodeBlockName(start.from);
  return `transactions?from=${from}&index=${start.index}&limit=1000${filters.join('')}`;
}

/**
 * Takes only the position from `Link`, so that the next page can come from another orderer, and a
 * faulty one can lead the client neither to another address nor in a circle.
 */
export function readPage({ headers, body }: ResponseContent, start: PageStart): Page {
  const items = parseJson<ListedTransactionJson[]>(body);
  if (!Array.isArray(items)) throw new ResponseError('the response is not a list of transactions');
  const [, query] = /\?([^>]*)>; rel="next"/.exec(headers.get('link') ?? '') ?? [];
  if (query === undefined) return { items, next: undefined };
  const parameters = new URLSearchParams(query);
  const [from = -1, index = -1] = ['from', 'index'].map((name) => {
    const text = parameters.get(name) ?? undefined;
    return isBlockNumber(text) ? Number(text) : undefined;
  });
  const before = typeof start.from === 'number' ? start.from : -1;
  const isAhead = from > before || (from === before && index > start.index);
  if (from < 0 || index < 0 || !isAhead)
    throw new ResponseError('the next page does not begin after this one', true);
  return { items, next: { from, index } };
}
