/** Sends the requests of one client, and holds what its calls and streams share. */
import type { HeaderJson } from '../api/formats/json-types.ts';
import { channelBases, requireUrls } from './arguments.ts';
import { askMedian, type Bias } from './ask-all.ts';
import type { StreamOptions } from './block-stream.ts';
import { CurrentChain } from './current-chain.ts';
import { type Attempt, hedgedRequest } from './hedged-request.ts';
import type { ClientOptions } from './options.ts';
import { OrdererRanking } from './orderer-ranking.ts';
import {
  type Fetch,
  fetchBody,
  parseJson,
  type RequestOptions,
  type ResponseContent,
  withToken,
} from './request.ts';
import { doubledTimeoutMs } from './stall-timer.ts';
import { blockNumberOf, verifyHeader } from './transaction-json.ts';
import {
  firstPageStart,
  type PageStart,
  pagePath,
  readPage,
  type TransactionQuery,
} from './transaction-lists.ts';

/** Throws if the response is invalid. */
export type Read<T> = (
  response: ResponseContent,
  orderer: string,
  signal: AbortSignal,
) => T | Promise<T>;

type RequestContent = Pick<RequestOptions, 'accept' | 'type' | 'body'>;

/** Requests the stored bytes instead of JSON. */
export const asBytes: RequestContent = { accept: 'application/octet-stream' };
/** A block with all envelopes in base64 is the largest response. */
const responseBytesMax = 128 << 20;
/**
 * Time without any data after which a request counts as failed: its connection may be dead. Doubles
 * with each attempt at the same orderer.
 */
const responseTimeoutMs = 10_000;

export class Requester {
  readonly ranking: OrdererRanking;
  /** The orderer that lists transactions alone where the others cannot. */
  readonly archive: string | undefined;
  readonly fetch: Fetch;
  readonly firstRetryMs: number;
  readonly #laterRetryMs: number;
  readonly #trust: ClientOptions['trust'];
  readonly #onRestart: ClientOptions['onRestart'];
  #chain: CurrentChain | undefined;

  constructor(options: ClientOptions) {
    const { orderers, silenceMs = 2_000, retryMs = 30_000, firstRetryMs = retryMs } = options;
    requireUrls(orderers);
    this.ranking = new OrdererRanking(channelBases(orderers, options.channel), silenceMs);
    const [first, second] = this.ranking.orderers;
    this.archive = options.isFirstArchive || second === undefined ? first : undefined;
    this.fetch = fetchOf(options);
    this.firstRetryMs = firstRetryMs;
    this.#laterRetryMs = retryMs;
    this.#trust = options.trust;
    this.#onRestart = options.onRestart;
  }

  /** Undefined without `trust`. An invalid block 0 is an error of the first call that needs it. */
  get chain(): CurrentChain | undefined {
    this.#chain ??=
      this.#trust &&
      new CurrentChain(this.#trust, this.ranking.orderers, this.fetch, this.#onRestart);
    return this.#chain;
  }

  get retryMs(): number {
    return this.ranking.hasResponded ? this.#laterRetryMs : this.firstRetryMs;
  }

  /** Asks one orderer after the other, until `read` accepts a response. */
  request<T>(path: string, content: RequestContent, read: Read<T>): Promise<T> {
    return hedgedRequest(this.ranking, this.attempt(path, content, read), this.retryMs);
  }

  /** The orderer may wait for `waitMs` before it responds. */
  attempt<T>(path: string, content: RequestContent, read: Read<T>, waitMs = 0): Attempt<T> {
    return async (orderer, signal, failedAttempts) => {
      const timeoutMs = waitMs + doubledTimeoutMs(responseTimeoutMs, failedAttempts);
      const options = {
        ...content,
        fetch: this.fetch,
        signal,
        bytesMax: responseBytesMax,
        timeoutMs,
      };
      return read(await fetchBody(`${orderer}/${path}`, options), orderer, signal);
    };
  }

  /** Like `request`, but only for a short time, and without an effect on the ranking. */
  tryEach<T>(path: string, read: Read<T>): Promise<T> {
    const ranking = new OrdererRanking(this.ranking.list(), this.ranking.shortSilenceMs);
    const signal = AbortSignal.timeout(this.ranking.defaultSilenceMs);
    return hedgedRequest(ranking, this.attempt(path, {}, read), 0, signal);
  }

  async *list(query: TransactionQuery, ranking = this.ranking) {
    let next: PageStart | undefined = firstPageStart(query);
    while (next !== undefined) {
      const start: PageStart = next;
      const read = (response: ResponseContent) => readPage(response, start, query);
      const attempt = this.attempt(pagePath(query, start), {}, read);
      const page = await hedgedRequest(ranking, attempt, this.retryMs, query.signal);
      yield* page.items;
      next = page.next;
    }
  }

  /** The number of that block. With `trust`, a liar cannot hide blocks by it, even if only one other orderer responds. */
  askNumber(
    name: 'oldest' | 'latest',
    { signal, retryMs = this.retryMs }: StreamOptions = {},
    bias: Bias = name === 'latest' ? 'high' : 'low',
  ): Promise<number> {
    const chain = this.chain;
    const read: Read<number> = async ({ body }, orderer, signal) => {
      const header = parseJson<HeaderJson>(body);
      if (chain && name === 'latest') await verifyHeader(chain, orderer, header, signal);
      return blockNumberOf(header);
    };
    const attempt = this.attempt(`blocks/${name}/header`, {}, read);
    return askMedian(this.ranking, attempt, { retryMs, signal }, chain && bias);
  }
}

function fetchOf({ orderers, token, fetch, credentials = {} }: ClientOptions): Fetch {
  const baseOf = (url: string): string => `${url.replace(/\/$/, '')}/v1/`;
  const own = Object.entries(credentials).map(([url, each]) => {
    // After a typing error, that orderer would get the common token.
    if (!orderers.map(baseOf).includes(baseOf(url)))
      throw new TypeError(`credentials has ${url}, which is not one of orderers`);
    return { base: baseOf(url), send: withToken(each.token, each.fetch) };
  });
  const common = withToken(token, fetch);
  if (own.length === 0) return common;
  return (url, init) => (own.find(({ base }) => url.startsWith(base))?.send ?? common)(url, init);
}
