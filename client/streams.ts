/** The streams of a client: blocks, headers and transactions, which it verifies if it has `trust`. */
import { matchesFilter } from '../api/formats/envelope-content.ts';
import { dropUnknown } from '../api/formats/json-schema.ts';
import type {
  BlockJson,
  FullTransactionJson,
  HeaderEventJson,
  HeaderJson,
} from '../api/formats/json-types.ts';
import * as schemas from '../api/formats/json-types.ts';
import { type KnownBlock, parsePosition } from '../api/formats/positions.ts';
import { anySignal } from '../base/signals.ts';
import { defaultStallMs, followChain, type StreamOptions } from './block-stream.ts';
import type {
  ChainVerdict,
  ChainVerifier,
  VerifiedBlock,
  VerifiedHeader,
  VerifiedTransaction,
} from './chain-verifier.ts';
import type { CurrentChain } from './current-chain.ts';
import type { Requester } from './reader.ts';
import { checkFirstOfTime } from './transaction-json.ts';

export type TransactionStreamOptions = Pick<
  StreamOptions,
  'until' | 'stallMs' | 'retryMs' | 'signal'
> & {
  /** The `position` of the last transaction that the application has processed, if there is one. */
  readonly position?: string | null | undefined;
  /** The first block, by number or time, if there is no `position`. Default: `oldest`. */
  readonly from?: StreamOptions['from'] | undefined;
  /** A fingerprint in hex, or an MSP id. The client reads all blocks, so no orderer can hide a match. */
  readonly creator?: string | undefined;
  /** A name of common.HeaderType. `MESSAGE` leaves out the config transactions. */
  readonly type?: string | undefined;
};

type From = NonNullable<StreamOptions['from']>;

export async function* streamBlocks(
  client: Requester,
  options: StreamOptions,
): AsyncGenerator<BlockJson, void, void> {
  const { from = 'latest', transactions = 'ids' } = options;
  const known = blockBefore(options);
  const { first, until, verifier } = await begin(client, from, options);
  const accept = async (block: BlockJson, orderer: string): Promise<BlockJson> => {
    if (verifier === undefined) return block;
    await verifier.verifyBlock(block, orderer);
    return withDetail(block, transactions);
  };
  // Only the envelopes prove the ids and the count.
  const detail = verifier === undefined ? transactions : 'full';
  yield* followChain(client, { detail, first, until, known, accept }, options);
}

export async function* streamHeaders(
  client: Requester,
  options: StreamOptions,
): AsyncGenerator<HeaderEventJson, void, void> {
  const known = blockBefore(options);
  const { first, until, verifier } = await begin(client, options.from ?? 'latest', options);
  const accept = async (header: HeaderEventJson, orderer: string): Promise<HeaderEventJson> => {
    await verifier?.verifyHeader(header, orderer);
    return verifier ? dropUnknown(schemas.headerEvent, header) : header;
  };
  yield* followChain(client, { detail: 'header', first, until, known, accept }, options);
}

export async function* streamTransactions(
  client: Requester,
  { position, from = 'oldest', creator, type, ...options }: TransactionStreamOptions,
): AsyncGenerator<VerifiedTransaction, void, void> {
  if (client.chain === undefined)
    throw new TypeError('`transactionStream` verifies, so the client needs the option `trust`');
  const cursor = position === undefined || position === null ? undefined : readPosition(position);
  const { first, until, verifier } = await begin(client, cursor?.block ?? from, options);
  const accept = (block: BlockJson, orderer: string) => verifier!.verifyBlock(block, orderer);
  const blocks = followChain(
    client,
    { detail: 'full', first, until, known: cursor?.known, accept },
    options,
  );
  for await (const { number, transactions } of blocks) {
    for (const transaction of transactions.slice(number === cursor?.block ? cursor.index : 0)) {
      options.signal?.throwIfAborted();
      if (matchesFilter(transaction, { creator, type })) yield transaction;
    }
  }
}

/**
 * The number of `latest` is fixed at the start: after an interruption, it would be a later block. A stream
 * that verifies also fixes `oldest`, because one orderer could skip blocks by calling them pruned.
 */
async function begin(client: Requester, from: From, options: StreamOptions) {
  const { chain } = client;
  const { stallMs: timeoutMs = defaultStallMs, signal } = options;
  const time = from instanceof Date ? from : undefined;
  const verifier = chain && new StreamVerifier(chain, { time, timeoutMs, signal });
  const isAsked = from === 'latest' || (from === 'oldest' && chain !== undefined);
  const first = isAsked ? await client.askNumber(from, options) : from;
  return { first, until: await findLast(client, options), verifier };
}

/** Any other value would compare as lower than each block, and so give an empty stream. */
async function findLast(client: Requester, options: StreamOptions): Promise<number> {
  const { until = Infinity } = options;
  if (until === 'latest') return client.askNumber(until, options);
  // Applications in plain JavaScript pass the `number` of a header, which is a text.
  if (/^(-?\d+|Infinity)$/.test(String(until))) return Number(until);
  throw new TypeError("`until` must be the number of a block, or 'latest'");
}

function blockBefore({ from, previousHash: hash }: StreamOptions): KnownBlock | undefined {
  if (hash === undefined) return undefined;
  if (typeof from === 'number' && from > 0 && /^[\da-f]{64}$/.test(hash))
    return { number: from - 1, hash };
  throw new TypeError('`previousHash` needs 64 hexadecimal digits, and a number above 0 as `from`');
}

function readPosition(position: string) {
  const cursor = typeof position === 'string' ? parsePosition(position) : undefined;
  if (cursor?.known !== undefined) return cursor;
  throw new TypeError('`position` must be that of a transaction, such as 7:2@<hash of block 7>');
}

/** A verified block with the requested detail. Members that this version does not know are not verified. */
export function withDetail(block: BlockJson, detail: StreamOptions['transactions']): BlockJson {
  if (detail === 'full') return dropUnknown(schemas.block, block);
  const { transactions, ...others } = block;
  const ids = (transactions as FullTransactionJson[]).map(({ id }) => id);
  return dropUnknown(schemas.block, detail === 'none' ? others : { ...block, transactions: ids });
}

type StreamStart = {
  /** The time at which the stream should begin, if it begins at one. */
  readonly time: Date | undefined;
  /** How long one orderer may take to show that. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
};

/** While one orderer delivers blocks, the others are asked this often whether a restart has abandoned them. */
const surveyIntervalMs = 10_000;

/**
 * Verifies the blocks of one stream, which may begin anywhere. `LastBlock` checks the links between them.
 * Its methods throw a ResponseError if the orderer has sent something invalid.
 */
class StreamVerifier {
  readonly #chain: CurrentChain;
  readonly #start: StreamStart;
  /** The orderer that has sent the last valid block. */
  #orderer: string | undefined;

  constructor(chain: CurrentChain, start: StreamStart) {
    this.#chain = chain;
    this.#start = start;
  }

  verifyBlock(block: BlockJson, orderer: string): Promise<VerifiedBlock> {
    return this.#verify(block, orderer, (verifier) => verifier.verifyBlock(block));
  }

  verifyHeader(header: HeaderJson, orderer: string): Promise<VerifiedHeader> {
    return this.#verify(header, orderer, (verifier) => verifier.verifyHeader(header));
  }

  async #verify<Verified extends VerifiedHeader>(
    { number }: HeaderJson,
    orderer: string,
    check: (verifier: ChainVerifier) => ChainVerdict<Verified>,
  ): Promise<Verified> {
    const ageMsMax = orderer === this.#orderer ? surveyIntervalMs : undefined;
    const verified = await this.#chain.verify(Number(number), check, ageMsMax);
    const { time, signal, timeoutMs } = this.#start;
    if (this.#orderer === undefined && time !== undefined) {
      const limited = anySignal(signal, AbortSignal.timeout(timeoutMs));
      await checkFirstOfTime(this.#chain, orderer, verified, time, limited);
    }
    this.#orderer = orderer;
    return verified;
  }
}
