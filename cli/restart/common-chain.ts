/** The wait before each step of a restart: until the remaining orderers of a channel have the same newest block. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';

/** Maximum time without a new block until all orderers have the newest one. */
const timeoutMs = 60_000;

/** What one orderer reports about a channel. */
export type ChainReport = {
  /** The hash of its newest block; undefined if it does not respond, or is known to lack blocks. */
  readonly tip: string | undefined;
  readonly height: number;
  /** True unless it is known that it cannot vote before the next config. */
  readonly mayVote: boolean;
  /** True if it sees a quorum of voting orderers. */
  readonly seesQuorum: boolean;
  /** True if it reports that the channel orders transactions. */
  readonly isOrdering: boolean;
  /** A line about it for the operator. */
  readonly description: string;
};

export type ChannelReports<Report> = {
  readonly orderers: readonly Report[];
  readonly quorum: number;
  /** True if the consenters that are not among `orderers` may be running, and may have kept their votes. */
  readonly mayOthersVote: boolean;
};

/** Returns the reports of the orderers once they agree, or undefined if the channel is ordering. */
export async function waitForCommonChain<Report extends ChainReport>(
  fetchReports: () => Promise<ChannelReports<Report>>,
): Promise<readonly Report[] | undefined> {
  // Orderers fetch blocks from each other even while they do not vote.
  for (const progress = new Progress(timeoutMs); ; await sleep(100)) {
    const { orderers, quorum, mayOthersVote } = await fetchReports();
    if (orderers.some(({ isOrdering }) => isOrdering)) return undefined;
    // A quorum that is only disconnected continues by itself, and may have decided blocks that a restart would lose.
    const isStopped =
      !mayOthersVote &&
      orderers.filter(({ mayVote }) => mayVote).length < quorum &&
      !orderers.some(({ seesQuorum }) => seesQuorum);
    const isCommon = orderers.every(({ tip }) => tip !== undefined && tip === orderers[0]!.tip);
    if (isStopped && isCommon) return orderers;
    const blocks = orderers.reduce((sum, { height }) => sum + height, 0);
    progress.update(
      blocks,
      `Waiting until all orderers have the newest block: ${blocks} blocks in all ledgers together`,
    );
    const descriptions = orderers.map(({ description }) => description).join('\n');
    progress.showStandstill(descriptions);
    if (!progress.hasTimedOut) continue;
    const problem = isStopped
      ? 'The orderers are not voting, and did not reach the same newest block. Check that they reach each other.'
      : 'No quorum is voting, but enough orderers still have their votes, so a restart would not help. Their status shows why they do not vote.';
    throw new Failure('timeout', `${problem}\n${descriptions}`);
  }
}
