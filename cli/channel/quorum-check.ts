/** Checks that a quorum votes on a change of a channel config, and that one will vote after it, for both kinds of network. */

import { Failure } from '../../base/failure.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import { waitOut } from '../terminal/progress.ts';

export type VoterCount = {
  /** The number of consenters that can vote on the change. */
  readonly before: number;
  /** The number of consenters of the new config that are sure to vote. */
  readonly after: number;
  /** Sentences that say why the others do not count, and what helps. */
  readonly remedies: readonly string[];
  /** Defined if the orderers report that they do not vote, whatever the numbers say. */
  readonly problem?: string | undefined;
};

/** What differs between the kinds of network. */
export type Voters = {
  /** Time for the orderers to connect and to agree on a primary, as after the previous change. */
  readonly timeoutMs: number;
  count(): Promise<VoterCount>;
  /** The timeout does not run while this resolves to true. */
  readonly isStarting?: () => Promise<boolean>;
};

/** Throws a Failure unless the voters are a quorum of the model `before`, and will be one of the model `after`. */
export async function requireQuorum(
  before: FaultModel,
  after: FaultModel,
  voters: Voters,
): Promise<void> {
  const findProblem = async (): Promise<string | undefined> => {
    const count = await voters.count();
    const explain = (problem: string): string => [problem, ...count.remedies].join(' ');
    if (count.before < before.quorum)
      return explain(
        `${count.before} of ${before.n} orderers can vote on the change, and ${before.quorum} are needed.`,
      );
    if (count.after < after.quorum)
      return explain(
        `After the change ${count.after} of ${after.n} orderers would be sure to vote, and ${after.quorum} are needed to order transactions.`,
      );
    return count.problem;
  };
  const problem = await waitOut(voters.timeoutMs, findProblem, voters);
  if (problem !== undefined) throw new Failure('failed', `${problem} The channel was not changed.`);
}
