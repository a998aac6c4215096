/**
 * Finds the two ends of the chain. A certificate shows that a block exists, but nothing in a block shows that it is the
 * newest one, or that those before it are pruned. So an end counts only if more orderers speak for it than may lie.
 */
import type { HeaderJson } from '../../api/formats/json-types.ts';
import type { BlockName } from '../arguments.ts';
import type { AskOptions, Attempt, OrdererTurn, Reader } from '../ask/reader.ts';
import { witnessedNumber } from '../light/witnesses.ts';
import { hasProblem, parseClaim, ResponseError } from '../transport/request.ts';
import { blockNumberOf } from './transaction-json.ts';
import { readBlock, readHeader } from './verified-reads.ts';

type Limits = Pick<AskOptions<never>, 'signal' | 'retryMs'>;

/** The numbers that 2b+1 orderers name, if so many respond in time. */
function askForNumbers(reader: Reader, name: 'oldest' | 'latest', limits: Limits) {
  const attempt: Attempt<readonly [string, number]> = async (turn) => [
    turn.source,
    blockNumberOf(parseClaim(await reader.get(turn, `blocks/${name}/header`))),
  ];
  return reader.ask(attempt, {
    ...limits,
    subject: `which block is the ${name}`,
    // Whoever names block 0 leaves nothing out.
    isEnough: (all) =>
      all.length >= reader.neededCount ||
      (name === 'oldest' && all.some(([, number]) => number === 0)),
    isComplete: ({ length }) => length >= 2 * reader.witnessCount - 1,
  });
}

/** The first block to read. A correct orderer has pruned those before it, unless it is the first one of the archive. */
export async function findOldest(reader: Reader, limits: Limits = {}): Promise<number> {
  const first = reader.options.isFirstArchive ? reader.orderers[0]! : '';
  const named = new Map(await askForNumbers(reader, 'oldest', limits));
  const shared = witnessedNumber([...named.values()], reader.witnessCount - 1);
  return Math.min(shared, named.get(first) ?? shared);
}

/** The number of the newest block. Without `trust`, it is the median of what the orderers say. */
export async function findLatest(reader: Reader, limits: Limits = {}): Promise<number> {
  if (reader.chain) return Number((await readLatestHeader(reader, limits)).number);
  const numbers = (await askForNumbers(reader, 'latest', limits)).map(([, number]) => number);
  return numbers.length < 3 ? numbers[0]! : witnessedNumber(numbers, numbers.length >> 1);
}

/** The verified block of any name, which may be one of the two ends. */
export async function readNamedBlock(reader: Reader, name: BlockName) {
  const isEnd = name === 'latest' || name === 'oldest';
  const fixed = isEnd ? await (name === 'latest' ? findLatest : findOldest)(reader) : name;
  return reader.askOne((turn) => readBlock(reader, turn, fixed));
}

/** `isConfirmed`: the orderer has ruled out that a later block was certified before the request. */
type Tip = { readonly header: HeaderJson; readonly isConfirmed: boolean };

/**
 * The highest verified header that enough orderers show. One of them is correct, and has confirmed that it is up to date.
 * Without that, a liar and an orderer that is cut off could agree on an old block.
 */
export async function readLatestHeader(reader: Reader, limits: Limits = {}): Promise<HeaderJson> {
  const chain = reader.trustedChain;
  const isAlone = reader.orderers.length === 1;
  let isHybrid = false;
  const attempt: Attempt<Tip> = async (turn) => {
    const heightMin = chain.seenHeight;
    const confirmedHeight = isAlone ? 0 : await askForConfirmedHeight(reader, turn);
    const header = await readHeader(reader, turn, 'latest');
    const height = Number(header.number) + 1;
    // The survey for that header may have found a restart, which has abandoned the blocks that were seen.
    if (height < Math.min(heightMin, chain.seenHeight))
      throw new ResponseError(
        `the orderer lacks block ${heightMin - 1}, which was seen here`,
        true,
      );
    const isConfirmed = confirmedHeight !== undefined && height >= confirmedHeight;
    isHybrid ||= !isConfirmed && (await chain.isHybrid());
    if (isConfirmed || isHybrid || reader.options.onDoubt) return { header, isConfirmed };
    throw new ResponseError('the orderer cannot rule out newer blocks', true);
  };
  const countConfirmed = (tips: readonly Tip[]) => tips.filter((tip) => tip.isConfirmed).length;
  const tips = await reader.ask(attempt, {
    ...limits,
    subject: 'which block is the latest',
    width: reader.witnessCount,
    // In `hybrid`, one orderer that is down keeps all others from confirming.
    isEnough: (tips) => (isHybrid ? tips.length : countConfirmed(tips)) >= reader.neededCount,
    isComplete: (tips) => countConfirmed(tips) >= reader.witnessCount,
  });
  return tips.map(({ header }) => header).sort((a, b) => Number(b.number) - Number(a.number))[0]!;
}

/** An orderer denies a block only when it has all that are certified. Undefined if it cannot rule out newer ones. */
async function askForConfirmedHeight(reader: Reader, turn: OrdererTurn) {
  try {
    await reader.get(turn, `blocks/${Number.MAX_SAFE_INTEGER}/header`);
  } catch (error) {
    if (hasProblem(error, 'no-such-block')) return Number(error.problem['height'] ?? 0);
    if (!hasProblem(error, 'catching-up')) throw error;
  }
  return undefined;
}
