/** The streams of a client: blocks, headers and transactions. They are built from verified blocks. */

import { matchesFilter } from '../../api/formats/envelope-content.ts';
import type { BlockJson, HeaderEventJson } from '../../api/formats/json-types.ts';
import type { KnownBlock } from '../../api/formats/positions.ts';
import { attempt } from '../../base/attempt.ts';
import { fromBase64 } from '../../base/text.ts';
import { empty } from '../../ledger/protobuf.ts';
import { isBlockNumber, requirePosition } from '../arguments.ts';
import type { Reader } from '../ask/reader.ts';
import { findLatest, findOldest } from '../read/chain-ends.ts';
import { blockNumberOf, describeBlock, describeHeaderEvent } from '../read/transaction-json.ts';
import { requireNamed } from '../read/verified-reads.ts';
import { rebuildBlock, type VerifiedTransaction } from '../verify/chain-verifier.ts';
import type { ProvedBlock } from '../verify/current-chain.ts';
import { readBacklog, toKnown } from './backlog.ts';
import {
  BlockStream,
  type StreamOptions,
  type StreamRequest,
  streamRetryMs,
} from './block-stream.ts';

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

type Start = {
  readonly from: NonNullable<StreamOptions['from']>;
  readonly known: KnownBlock | undefined;
};

/** While one orderer delivers blocks, the others are asked this often whether a restart has abandoned them. */
const surveyIntervalMs = 10_000;

export async function* streamBlocks(reader: Reader, options: StreamOptions) {
  const { transactions = 'ids' } = options;
  const start = startOf(options);
  for await (const block of followBlocks(reader, start, options))
    yield describeBlock(block, transactions);
}

export async function* streamHeaders(reader: Reader, options: StreamOptions) {
  const verify: StreamRequest<HeaderEventJson>['accept'] = async (event, _, isNewStream) => {
    const [number, ageMsMax] = [blockNumberOf(event), isNewStream ? undefined : surveyIntervalMs];
    if (event.kind !== 'config') {
      const header = await reader.trustedChain.verifyHeader(number, event, ageMsMax);
      return { header, item: header };
    }
    const bytes = fromBase64(`${event.configBlock}`) ?? empty;
    const block = await reader.trustedChain.verifyBlock(number, bytes, ageMsMax);
    return { header: block.header, item: describeHeaderEvent(block) };
  };
  yield* follow(reader, 'headers/stream?', startOf(options), options, verify);
}

export async function* streamTransactions(
  reader: Reader,
  { position, from = 'oldest', creator, type, ...options }: TransactionStreamOptions,
): AsyncGenerator<VerifiedTransaction, void, void> {
  const cursor =
    position === undefined || position === null ? undefined : requirePosition(position);
  const start = { from: cursor?.block ?? from, known: cursor?.known };
  const signal = reader.signalWith(options.signal);
  const filter = { creator, type };
  for await (const { number, transactions } of followTransactions(reader, start, options)) {
    for (const transaction of number === cursor?.block
      ? transactions.slice(cursor.index)
      : transactions) {
      signal?.throwIfAborted();
      if (matchesFilter(transaction, filter)) yield transaction;
    }
  }
}

/** The transactions of each block: from pages while the follower is far behind, and then from a stream. */
async function* followTransactions(reader: Reader, start: Start, options: StreamOptions) {
  const { first, until } = await findRange(reader, start, options);
  let rest: Start = { from: first, known: start.known };
  if (typeof first === 'number') {
    const range = { first, until, known: start.known };
    for await (const block of readBacklog(reader, range, options.signal)) {
      const known = toKnown(block);
      rest = { from: known.number + 1, known };
      yield { number: known.number, transactions: block.transactions };
    }
  }
  for await (const { header, transactions } of followBlocks(reader, rest, { ...options, until }))
    yield { number: Number(header.number), transactions };
}

/** Only the envelopes prove the IDs and the count of a block, so they are always read. */
export const followBlocks = (reader: Reader, start: Start, options: StreamOptions) =>
  follow<ProvedBlock>(
    reader,
    'blocks/stream?transactions=full&',
    start,
    options,
    async (event, _, isNewStream) => {
      const bytes = attempt(() => rebuildBlock(event as BlockJson)) ?? empty;
      const ageMsMax = isNewStream ? undefined : surveyIntervalMs;
      const item = await reader.trustedChain.verifyBlock(blockNumberOf(event), bytes, ageMsMax);
      return { header: item.header, item };
    },
  );

/**
 * The number of `latest` is fixed at the start: after an interruption, it would be a later block. So is that of
 * `oldest`, because one orderer could skip blocks by calling them pruned.
 */
async function findRange(reader: Reader, { from }: Start, options: StreamOptions) {
  const { until: end = Infinity, signal, retryMs } = options;
  // Applications in plain JavaScript pass the `number` of a header, which is a text. Any other value would compare as lower
  // than each block, and so give an empty stream.
  if (!/^(-?\d+|Infinity|latest)$/.test(String(end)))
    throw new TypeError("`until` must be the number of a block, or 'latest'");
  const limits = {
    signal,
    ...(retryMs !== undefined && { retryMs: streamRetryMs(reader, options) }),
  };
  const find = async (): Promise<number | Date> => {
    if (from === 'latest') return findLatest(reader, limits);
    if (from === 'oldest') return findOldest(reader, limits);
    return isBlockNumber(from) ? Number(from) : from;
  };
  await reader.open(limits);
  const first = await find();
  const until = end === 'latest' ? await findLatest(reader, limits) : Number(end);
  return { first, until };
}

async function* follow<Item>(
  reader: Reader,
  path: string,
  start: Start,
  options: StreamOptions,
  read: StreamRequest<Item>['accept'],
): AsyncGenerator<Item, void, void> {
  const { known } = start;
  const { first, until } = await findRange(reader, start, options);
  let isFirst = typeof first !== 'number';
  const accept: typeof read = async (event, turn, isNewStream) => {
    const accepted = await read(event, turn, isNewStream);
    if (isFirst) await requireNamed(reader, turn, accepted.header, first);
    return accepted;
  };
  for await (const item of new BlockStream(
    reader,
    { path, first, until, known, accept },
    options,
  ).read()) {
    isFirst = false;
    yield item;
  }
}

function startOf({ from = 'latest', previousHash: hash }: StreamOptions): Start {
  if (hash === undefined) return { from, known: undefined };
  if (typeof from === 'number' && from > 0 && /^[\da-f]{64}$/.test(hash))
    return { from, known: { number: from - 1, hash } };
  throw new TypeError('`previousHash` needs 64 hexadecimal digits, and a number above 0 as `from`');
}
