/** The wait before each restart: until the orderers that are left have the same newest block. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';

/** Maximum time without a new block until all orderers have the newest one. */
const timeoutMs = 60_000;

export type ChainReport = {
  /**
   * `stopped`: too few orderers have their votes, so that only a restart helps. `disconnected`: enough
   * have them, and may have decided sequences that are in no ledger yet, which a restart would lose.
   */
  readonly verdict: 'ordering' | 'stopped' | 'disconnected';
  readonly orderers: readonly {
    /** The hash of its newest block; undefined if it does not respond, or has not settled on one. */
    readonly tip: string | undefined;
    readonly height: number;
    /** A line about it, for the message of a timeout. */
    readonly description: string;
  }[];
};

/** Orderers fetch blocks from each other without voting, too. Undefined if the channel is ordering. */
export async function waitForCommonChain<Report extends ChainReport>(
  fetchReport: () => Promise<Report>,
): Promise<Report | undefined> {
  for (const progress = new Progress(timeoutMs); ; await sleep(100)) {
    const report = await fetchReport();
    const { verdict, orderers } = report;
    if (verdict === 'ordering') return undefined;
    const isCommon = orderers.every(({ tip }) => tip !== undefined && tip === orderers[0]!.tip);
    if (verdict === 'stopped' && isCommon) return report;
    const blocks = orderers.reduce((sum, { height }) => sum + height, 0);
    progress.update(
      blocks,
      `Waiting until all orderers have the newest block: ${blocks} blocks in all ledgers together`,
    );
    progress.showStandstill(orderers.map(({ description }) => description).join('\n'));
    if (!progress.hasTimedOut) continue;
    const problem =
      verdict === 'stopped'
        ? 'The orderers are not voting, and did not reach the same newest block. Check that they reach each other.'
        : 'The orderers have lost too few votes for a restart to help, but no quorum of them votes. Their status shows why.';
    throw new Failure(
      'timeout',
      [problem, ...orderers.map(({ description }) => description)].join('\n'),
    );
  }
}
