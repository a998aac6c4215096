/**
 * The invariant of the fast path. When all correct replicas have voted alike, the vote of a twin can
 * make one of them decide at any time. So none may vote for anything else in a later view.
 */
import type { Digest, ReplicaId } from '../../orderer/consensus/types.ts';

export type FastVote = {
  readonly view: number;
  readonly sequence: number;
  readonly digest: Digest;
};

/** Plain data, which is copied with its cluster. */
export type Unanimity = {
  readonly correctCount: number;
  /** The correct replicas that cast each vote, in ascending order. */
  readonly voters: Map<string, readonly ReplicaId[]>;
  /** By sequence: the first vote that all of them cast. */
  readonly decisions: Map<number, FastVote>;
};

export function createUnanimity(correctCount: number): Unanimity {
  return { correctCount, voters: new Map(), decisions: new Map() };
}

/** Counts the vote of a correct replica. Throws if it contradicts a unanimous one. */
export function checkVote(unanimity: Unanimity, voter: ReplicaId, vote: FastVote): void {
  const { view, sequence, digest } = vote;
  const decision = unanimity.decisions.get(sequence);
  if (decision !== undefined) {
    if (view <= decision.view || digest === decision.digest) return;
    throw new Error(`replica ${voter} voted for "${digest}" after all for "${decision.digest}"`);
  }
  const ballot = `${view} ${sequence} ${digest}`;
  const voters = [...new Set(unanimity.voters.get(ballot)).add(voter)].sort((a, b) => a - b);
  unanimity.voters.set(ballot, voters);
  if (voters.length === unanimity.correctCount) unanimity.decisions.set(sequence, vote);
}
