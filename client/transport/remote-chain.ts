/**
 * Reads the chain of one orderer, for another orderer that follows it (`chain-follower.ts`). The
 * size of every response is bounded; the caller verifies the blocks.
 */
import { setMaxListeners } from 'node:events';
import type { ChainJson, HeaderJson } from '../../api/formats/json-types.ts';
import { withTimeout } from '../../base/signals.ts';
import { fromHex } from '../../base/text.ts';
import type { BlockHeader } from '../../ledger/types.ts';
import { channelBases, isBlockNumber } from '../arguments.ts';
import type { Fetch } from './fetch.ts';
import { httpSource } from './http-source.ts';
import { hasProblem, onProblem, parseJson, readBody, request } from './request.ts';
import { fetchStoredBlocks } from './stored-blocks.ts';

/** An orderer without a new block responds after this time. */
const longPollSeconds = 20;
/** Longer than the long poll, and enough for a full response over a slow connection. */
const responseTimeoutMs = 30_000;
/** An orderer tries for a second to rule out newer blocks. */
const confirmationTimeoutMs = 3_000;
const chainBytesMax = 1 << 12;
/** Orderers end a list with the header that reaches 4 MiB. */
const headersBytesMax = 8 << 20;

const isNumber = (value: unknown): boolean => /^\d{1,15}$/.test(String(value));

/** Decodes one header or a list. Throws if one of the first `countMax` is malformed. */
export const decodeHeaders = (body: Uint8Array, countMax: number): BlockHeader[] =>
  [parseJson<HeaderJson | HeaderJson[]>(body)].flat().slice(0, countMax).map(decodeHeader);

function decodeHeader(json: HeaderJson): BlockHeader {
  const [previousHash, dataHash] = [json?.previousHash, json?.dataHash].map((text) =>
    typeof text === 'string' && text.length <= 64 ? fromHex(text) : undefined,
  );
  if (!previousHash || !dataHash || !isBlockNumber(json.number))
    throw new Error('the response has an invalid header');
  return { number: Number(json.number), previousHash, dataHash };
}

export class RemoteChain {
  /** The orderer's address, such as `http://127.0.0.1:8001`. */
  readonly name: string;
  /** The first block that the orderer has not pruned, as it last reported. */
  oldest = 0;
  readonly #base: string;
  readonly #fetch: Fetch | undefined;
  readonly #closed = new AbortController();

  constructor(name: string, channel: string, fetch?: Fetch) {
    // Each pending request listens to it.
    setMaxListeners(0, this.#closed.signal);
    this.#fetch = fetch;
    this.name = name;
    this.#base = channelBases([name], channel)[0]!;
  }

  /**
   * The height reported by the orderer. Resolves as soon as it is above `known`, or after the long
   * poll with the unchanged height.
   */
  async height(known: number): Promise<number> {
    const url = `${this.#base}/chain?minHeight=${known + 1}&timeout=${longPollSeconds}`;
    // Orderers of this and of earlier versions end a long poll with one of these problems.
    const body = await this.#read(url, responseTimeoutMs).catch(
      onProblem({ 'no-such-block': undefined, 'catching-up': undefined }),
    );
    if (body === undefined) return known;
    const { height, oldest } = parseJson<Partial<ChainJson>>(body);
    if (!isNumber(height)) throw new Error('the response has no valid height');
    this.oldest = isNumber(oldest) ? Number(oldest) : 0;
    return Number(height);
  }

  /**
   * A height that covers all blocks that were certified before this call. An orderer denies a block only
   * when it has them all, and then names its height. Rejects if it cannot rule out newer blocks.
   */
  async confirmedHeight(): Promise<number> {
    const url = `${this.#base}/blocks/${Number.MAX_SAFE_INTEGER}/header`;
    const error = await this.#read(url, confirmationTimeoutMs).catch((error: unknown) => error);
    const height = hasProblem(error, 'no-such-block') ? error.problem['height'] : undefined;
    if (!isNumber(height)) throw new Error(`${this.name} has not confirmed its height`);
    return Number(height);
  }

  /** Stored blocks from a number on, as many as fit into one response; none if it was pruned. */
  blocks(from: number, countMax: number, bytesMax: number): Promise<Uint8Array[]> {
    return withTimeout(this.#closed.signal, responseTimeoutMs, (signal) =>
      fetchStoredBlocks(this.#base, from, { fetch: this.#fetch, countMax, bytesMax, signal }),
    ).catch(onProblem({ pruned: [] }));
  }

  /** The headers of these blocks, `to` exclusive, or of the first ones. Orderers before version 0.4 serve only single ones. */
  async headers(from: number, to: number): Promise<BlockHeader[]> {
    const count = to - from;
    const range = `?from=${from}&until=${to - 1}&limit=${count}&transactions=none`;
    const url = `${this.#base}/blocks${count === 1 ? `/${from}/header` : range}`;
    return decodeHeaders(await this.#read(url, responseTimeoutMs, headersBytesMax), count);
  }

  configs(after: number): Promise<readonly Uint8Array[] | undefined> {
    const { configs } = httpSource(this.name, this.#base, this.#fetch);
    return withTimeout(this.#closed.signal, responseTimeoutMs, (signal) => configs(after, signal));
  }

  /** A piece of the summary that stands for its pruned blocks. Orderers before version 0.5 reject this. */
  summary(above: number, offset: number, bytesMax: number): Promise<Uint8Array> {
    const url = `${this.#base}/summary?above=${above}&offset=${offset}`;
    return this.#read(url, responseTimeoutMs, bytesMax, 'application/octet-stream');
  }

  /** Aborts pending requests and fails later ones. */
  close(): void {
    this.#closed.abort();
  }

  #read(url: string, timeoutMs: number, bytesMax = chainBytesMax, accept = 'application/json') {
    return withTimeout(this.#closed.signal, timeoutMs, async (signal) =>
      readBody(await request(url, { fetch: this.#fetch, accept, signal }), bytesMax),
    );
  }
}
