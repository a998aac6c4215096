/**
 * Finds the two ends of the chain. A certificate shows that a block exists, but nothing in a block shows that it is the
 * newest one, or that those before it are pruned. So an end counts only if more orderers speak for it than may lie.
 */

import type { ChainJson, HeaderJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import type { BlockName } from '../arguments.ts';
import type { Attempt, Limits, OrdererTurn, Reader } from '../ask/reader.ts';
import { witnessedNumber } from '../light/witnesses.ts';
import { hasProblem, parseClaim, ResponseError } from '../transport/request.ts';
import { blockNumberOf } from './transaction-json.ts';
import { readBlock, readHeader } from './verified-reads.ts';

/** The first block to read. A correct orderer has pruned those before it, unless it is the first one of the archive. */
export async function findOldest(reader: Reader, limits: Limits = {}): Promise<number> {
  const attempt: Attempt<readonly [string, number]> = async (turn) => [
    turn.source,
    blockNumberOf(parseClaim(await reader.get(turn, 'blocks/oldest/header'))),
  ];
  const named = new Map(
    await reader.ask(attempt, {
      ...limits,
      subject: 'which block is the oldest',
      // Whoever names block 0 leaves nothing out.
      isEnough: (all) => all.length >= reader.neededCount || all.some(([, number]) => number === 0),
      isComplete: ({ length }) => length >= 2 * reader.witnessCount - 1,
    }),
  );
  const first = reader.options.isFirstArchive ? reader.orderers[0]! : '';
  const shared = witnessedNumber([...named.values()], reader.witnessCount - 1);
  return Math.min(shared, named.get(first) ?? shared);
}

/** The number of the newest block. */
export const findLatest = async (reader: Reader, limits: Limits = {}): Promise<number> =>
  Number((await readLatestHeader(reader, limits)).number);

/** What `GET /v1/chain` says, from the two ends. */
export async function describeChain(reader: Reader): Promise<ChainJson> {
  const { number, hash: tip, time, certificate } = await readLatestHeader(reader);
  const { channel, hash } = reader.trustedChain.genesis;
  return {
    channel,
    height: `${Number(number) + 1}`,
    tip,
    genesis: toHex(hash),
    lastConfigBlock: certificate.lastConfig,
    oldest: `${await findOldest(reader)}`,
    time,
    catchingUp: false,
  };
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
    if (isConfirmed || isHybrid) return { header, isConfirmed };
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
