/**
 * The one check that a quorum votes on a change of a channel config, and that one will vote after it. It serves an
 * owner, a consortium and Fabric, which differ only in how they find out who votes.
 */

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
  /** The fault models of the config in force, and of the next one. */
  readonly before: FaultModel;
  readonly after: FaultModel;
  /** Time for the orderers to connect and to agree on a primary, as after the previous change. */
  readonly timeoutMs: number;
  count(): Promise<VoterCount>;
  /** The timeout does not run while this resolves to true. */
  readonly isStarting?: () => Promise<boolean>;
};

/** Asks once. Undefined if the voters are a quorum before the change, and after it. */
export async function findQuorumProblem({ before, after, count }: Voters) {
  const voters = await count();
  let { problem } = voters;
  if (voters.before < before.quorum)
    problem = `${voters.before} of ${before.n} orderers can vote on the change, and ${before.quorum} are needed.`;
  else if (voters.after < after.quorum)
    problem = `After the change ${voters.after} of ${after.n} orderers would be sure to vote, and ${after.quorum} are needed to order transactions.`;
  return problem && [problem, ...voters.remedies].join(' ');
}

/** Throws a Failure if such a problem remains until the timeout. */
export async function requireQuorum(voters: Voters): Promise<void> {
  const problem = await waitOut(voters.timeoutMs, () => findQuorumProblem(voters), voters);
  if (problem !== undefined) throw new Failure('failed', `${problem} The channel was not changed.`);
}
