/**
 * Compares the chain of a new orderer with that of the members. If they were restored after it had copied from
 * them, it has blocks that they have given up. It could never vote, so a config must not list it.
 */
import { Failure } from '../../base/failure.ts';
import { waitOut } from '../terminal/progress.ts';

/** The number of blocks that an orderer has, and the hash of the newest in hex. */
export type Tip = { readonly height: number; readonly tip: string };

export type MemberChain = {
  /** The number of blocks that the other orderers have; 0 if none of them responds. */
  fetchHeight(): Promise<number>;
  /** The hash of this block at each of them that serves it. */
  fetchHashes(number: number): Promise<string[]>;
};

/** Time for the members to answer, and for one that lags to get the block that the new orderer has. */
const answerTimeoutMs = 10_000;

/**
 * Returns how the chain of orderer `id` differs; undefined if it does not. Where that is unknown, as when the members
 * have pruned its newest block, it throws a Failure if `isCertain`, and otherwise returns undefined.
 */
export async function findOtherChain(
  id: number,
  fetchTip: () => Promise<Tip>,
  members: MemberChain,
  isCertain: boolean,
): Promise<string | undefined> {
  let isUnknown = false;
  const problem = await waitOut(answerTimeoutMs, async () => {
    const difference = await compare(id, fetchTip, members).catch((error: Error) => error);
    isUnknown = difference instanceof Error;
    if (!(difference instanceof Error)) return difference;
    return isCertain ? difference.message : undefined;
  });
  if (problem === undefined || !isUnknown) return problem;
  throw new Failure(
    'unreachable',
    `The chain of orderer ${id} could not be compared with that of the members: ${problem.replace(/\.$/, '')}. The channel was not changed. Run the same command again.`,
  );
}

async function compare(id: number, fetchTip: () => Promise<Tip>, members: MemberChain) {
  const { height, tip } = await fetchTip();
  const number = height - 1;
  const membersHeight = await members.fetchHeight();
  if (membersHeight > 0 && membersHeight < height)
    return `Orderer ${id} has the blocks up to ${number}, and the members only those up to ${membersHeight - 1}`;
  const hashes = await members.fetchHashes(number);
  if (hashes.length === 0) throw new Error(`none of them serves block ${number}`);
  // One faulty member must neither hide a difference nor keep a new orderer out.
  const sameCount = hashes.filter((hash) => hash === tip).length;
  return 2 * sameCount >= hashes.length
    ? undefined
    : `Orderer ${id} has another block ${number} than the members`;
}
