/**
 * Lists transactions. The client reads the blocks of the range and filters them itself, so no orderer can forge
 * or omit a transaction. For a filter, it skips the blocks in which enough orderers find no match.
 */

import { matchesFilter } from '../../api/formats/envelope-content.ts';
import { toHex } from '../../base/text.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { type BlockName, encodeBlockName, isBlockNumber } from '../arguments.ts';
import type { Attempt, OrdererTurn, Reader } from '../ask/reader.ts';
import { findAgreed } from '../ask/rejections.ts';
import { hasProblem, onProblem, parseJson, ResponseError } from '../transport/request.ts';
import { findLatest, findOldest } from './chain-ends.ts';
import { type LinkedBlock, readLinkedBlocks } from './linked-blocks.ts';
import {
  blockNumberOf,
  type Decoding,
  describePlace,
  describeTransaction,
} from './transaction-json.ts';
import { isTime, readHeader } from './verified-reads.ts';

export type TransactionQuery = {
  /** A fingerprint in hex, or an MSP id. Only the blocks of this creator are read. */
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
  readonly decode?: Decoding | undefined;
  readonly signal?: AbortSignal;
};

/** Where a page begins: a block, and the index of a transaction in it. Without one, it has the whole block. */
type PageStart = { readonly from: BlockName; readonly index?: number };

/** Blocks from `first` to `last`, in the order of the list. */
type Run = { readonly first: number; readonly last: number };

type ReadBlocks<Block> = (
  turn: OrdererTurn,
  from: number,
  countMax: number,
) => Promise<readonly Block[]>;

const blocksPerRequestMax = 1_000;
/** Orderers end a response at about 4 MiB. */
const growingBytesMax = 2 << 20;
/** If too few orderers can search, this many blocks are read before they are asked again. */
const unsearchedBlocks = 10_000;

const stepOf = ({ order }: TransactionQuery): number => (order === 'desc' ? -1 : 1);

/**
 * Takes only the position from `Link`, so that the next page can come from another orderer, and a faulty one can lead the
 * client neither to another address nor in a circle.
 */
async function readPage(
  reader: Reader,
  turn: OrdererTurn,
  query: TransactionQuery,
  start: PageStart,
) {
  const { until, creator, type } = query;
  // Earlier versions reject this parameter, and need not get its default.
  const order = query.order === 'asc' ? undefined : query.order;
  const parameters = Object.entries({ ...start, until, order, creator, type }).flatMap(
    ([name, value]) => (value === undefined ? [] : `${name}=${encodeBlockName(value)}`),
  );
  const { headers, body } = await reader.get(
    turn,
    `transactions?${parameters.join('&')}&limit=1000`,
  );
  const items = parseJson<unknown[]>(body);
  if (!Array.isArray(items)) throw new ResponseError('the response is not a list of transactions');
  const [, link] = /\?([^>]*)>; rel="next"/.exec(headers.get('link') ?? '') ?? [];
  if (link === undefined) return { items, next: undefined };
  const { from, index } = Object.fromEntries(new URLSearchParams(link));
  const next = { from: Number(from), ...(index !== undefined && { index: Number(index) }) };
  const firstIndex = stepOf(query) > 0 ? 0 : Number.MAX_SAFE_INTEGER;
  const distance =
    next.from - Number(start.from) || (next.index ?? firstIndex) - (start.index ?? firstIndex);
  const isAhead = typeof start.from !== 'number' || stepOf(query) * distance > 0;
  if (isBlockNumber(from) && isBlockNumber(index ?? '0') && isAhead) return { items, next };
  throw new ResponseError('the next page does not begin after this one', true);
}

export async function* listTransactions(reader: Reader, query: TransactionQuery) {
  const { order = 'asc', decode = 'base64' } = query;
  if (!['asc', 'desc'].includes(order) || !['base64', 'text', 'json'].includes(decode))
    throw new TypeError('`order` must be asc or desc, and `decode` base64, text or json');
  const { sha256 } = reader.trustedChain.trust.crypto;
  for await (const block of listLinkedBlocks(reader, query)) {
    const entries = [...block.envelopes.entries()];
    for (const [index, envelope] of order === 'asc' ? entries : entries.reverse()) {
      const id = toHex(computeEnvelopeId(sha256, envelope));
      const found = { id, envelope, place: describePlace(block, index) };
      const transaction = describeTransaction(found, query.decode);
      if (matchesFilter(transaction, query)) yield transaction;
    }
  }
}

/** `wantedCount`: after about this many transactions, the caller stops. */
type RangeQuery = TransactionQuery & { readonly wantedCount?: number };

/** Yields the blocks of the range that may have matches. */
export const listLinkedBlocks = (reader: Reader, query: RangeQuery) =>
  listRange(reader, query, (turn, from, count) => readLinkedBlocks(reader, turn, from, count));

/** The same with their certificates. */
export const listBlocks = (reader: Reader, query: TransactionQuery) =>
  listRange(reader, query, (turn, from, count) =>
    reader.trustedChain.readBlocks(turn, from, count),
  );

async function* listRange<Block extends LinkedBlock>(
  reader: Reader,
  query: RangeQuery,
  read: ReadBlocks<Block>,
) {
  const { from, until } = query;
  const step = stepOf(query);
  const high = await findHighest(reader, (step > 0 ? until : from) ?? 'latest', query);
  const low = await findLowest(reader, (step > 0 ? from : until) ?? 'oldest', query);
  if (low > high) return;
  const range = step > 0 ? { first: low, last: high } : { first: high, last: low };
  for await (const run of findRuns(reader, query, range)) yield* readRun(reader, query, run, read);
}

/** The number of the block with this name. Infinity if enough orderers confirm that the chain has not reached it. */
function findNumber(
  reader: Reader,
  name: BlockName,
  { signal }: TransactionQuery,
): Promise<number> {
  return reader
    .askOne((turn) => readHeader(reader, turn, name), { signal })
    .then(blockNumberOf, onProblem({ 'no-such-block': Infinity }));
}

function findLowest(reader: Reader, name: BlockName, query: TransactionQuery) {
  if (name === 'oldest') return findOldest(reader, { signal: query.signal });
  if (name === 'latest') return findLatest(reader, { signal: query.signal });
  return isBlockNumber(`${name}`) ? Number(name) : findNumber(reader, name, query);
}

/** A time names the last block of that time or an earlier one. */
async function findHighest(reader: Reader, name: BlockName, query: TransactionQuery) {
  if (name === 'oldest' || name === 'latest') return findLowest(reader, name, query);
  const afterMs = isTime(name) ? new Date(name).getTime() + 1 : Number.NaN;
  const find = async (): Promise<number> =>
    Number.isNaN(afterMs)
      ? findNumber(reader, name, query)
      : (await findNumber(reader, new Date(afterMs), query)) - 1;
  const number = await find();
  if (number < Infinity) return number;
  // The chain may have grown beyond the name since it was looked for.
  const latest = await findLatest(reader, { signal: query.signal });
  return Math.min(latest, await find());
}

/** Yields the parts of the range that may have matches. */
async function* findRuns(
  reader: Reader,
  query: TransactionQuery,
  { first, last }: Run,
): AsyncGenerator<Run, void, void> {
  const step = stepOf(query);
  const isFiltered = query.creator !== undefined || (query.type ?? 'MESSAGE') !== 'MESSAGE';
  if (!isFiltered) return yield { first, last };
  for (let from = first; step * (last - from) >= 0;) {
    const { runs, end } = await searchBlocks(reader, query, { first: from, last });
    yield* runs;
    from = end + step;
  }
}

/**
 * Lets the orderers search the range up to some `end`. A block is skipped only if a correct orderer has found no match in
 * it. So a liar can only cause more blocks to be read.
 */
async function searchBlocks(reader: Reader, query: TransactionQuery, { first, last }: Run) {
  const { witnessCount } = reader;
  const step = stepOf(query);
  // The distances from the first block make both orders alike.
  const distanceOf = (number: number): number => Math.max(0, step * (number - first));
  const range = { ...query, until: last };
  const attempt: Attempt<{ reach: number; matches: number[] }> = async (turn) => {
    const { items, next } = await readPage(reader, turn, range, { from: first });
    const reach = Math.min(distanceOf(next?.from ?? last), distanceOf(last));
    const matches = items.map((item) => distanceOf(blockNumberOf(Object(item).block)));
    // The orderer has not searched all of the block in which its next page begins.
    return { reach, matches: [...new Set(next ? [...matches, reach] : matches)] };
  };
  const pages = await reader
    .ask(attempt, {
      signal: query.signal,
      width: witnessCount,
      retryMs: () => 0,
      isEnough: ({ length }) => length >= witnessCount,
      isComplete: (pages) => findAgreed(pages, witnessCount) !== undefined,
    })
    .catch((error) => (hasProblem(error, 'schema') ? Promise.reject(error) : undefined));
  const blockAt = (distance: number): number => first + step * distance;
  if (pages === undefined) {
    const end = blockAt(Math.min(unsearchedBlocks, distanceOf(last)));
    return { runs: [{ first, last: end }], end };
  }
  const reach = pages.map((page) => page.reach).sort((a, b) => b - a)[witnessCount - 1]!;
  const searches = pages.map((page) => ({ ...page, matches: new Set(page.matches) }));
  const isWanted = (distance: number): boolean =>
    distance <= reach &&
    searches.filter((each) => each.reach >= distance && !each.matches.has(distance)).length <
      witnessCount;
  const wanted = [...new Set(pages.flatMap(({ matches }) => matches))].filter(isWanted);
  const runs: Run[] = [];
  for (const number of wanted.sort((a, b) => a - b).map(blockAt)) {
    const isNext = runs.at(-1)?.last === number - step;
    runs.push({ first: isNext ? runs.pop()!.first : number, last: number });
  }
  return { runs, end: blockAt(reach) };
}

/** Requests more and more blocks at a time, because the application may want only the first transactions. */
async function* readRun<Block extends LinkedBlock>(
  reader: Reader,
  query: RangeQuery,
  { first, last }: Run,
  read: ReadBlocks<Block>,
): AsyncGenerator<Block> {
  const step = stepOf(query);
  let transactionCount = 0;
  for (let next = first, count = 1; step * (last - next) >= 0;) {
    count = Math.min(count, blocksPerRequestMax, step * (last - next) + 1);
    const [from, countMax] = [step > 0 ? next : next - count + 1, count];
    const blocks = await reader
      .askOne((turn) => read(turn, from, countMax), {
        isBulk: true,
        signal: query.signal,
      })
      // A descending list has its newer blocks before it reports that the older ones are pruned.
      .catch((error) => (from < next && hasProblem(error, 'pruned') ? [] : Promise.reject(error)));
    const bytes = blocks.reduce((sum, block) => sum + block.bytes.length, 0);
    const isWhole = blocks.length === count;
    count = isWhole ? (bytes < growingBytesMax ? 2 * count : count) : Math.ceil(count / 2);
    // In descending order, a response that is cut off lacks the block that comes next.
    if (step < 0 && !isWhole) continue;
    yield* step > 0 ? blocks : blocks.toReversed();
    next += step * blocks.length;
    for (const { envelopes } of blocks) transactionCount += envelopes.length;
    const missingShare = (query.wantedCount ?? 0) / Math.max(1, transactionCount) - 1;
    if (!isWhole || missingShare <= 0) continue;
    // The blocks so far tell how many are missing. A quarter more mostly saves a request for the last few.
    const missingBlocks = 1.25 * missingShare * step * (next - first);
    const growthMax = Math.min(16, Math.max(1, growingBytesMax / bytes));
    count = Math.ceil(Math.min(missingBlocks, growthMax * blocks.length));
  }
}
