/**
 * The prepare phase (protocol.md §3.6). A replica votes PREPARE for the proposal it accepted when
 * all its batches are ready here and the vote is journalled. The primary votes like the others.
 * `commit.ts` counts the votes.
 */

import type { Digest, Proposal, ReplicaId, Sequence, View } from '../types.ts';
import { isPayloadReady } from './batch-pool.ts';
import type { Effect } from './effect.ts';
import { assert } from './invariants.ts';
import type { Commit, Prepare } from './message.ts';
import { isNonVoting, nonVotingReason } from './rollback-check.ts';
import { boardOf, inactiveReason } from './slot.ts';
import { isViewActive, type Peer, type Replica, type Slot } from './state.ts';

/**
 * Records a vote that was written to the vote board. The first vote for (view, sequence) counts. A
 * conflicting one is reported, and one for a lower (sequence, view) is ignored.
 */
export function recordVote<Vote extends Prepare | Commit>(
  state: Replica,
  registers: (Vote | undefined)[],
  from: ReplicaId,
  vote: Vote,
  out: Effect[],
): void {
  const previous = registers[from];
  const peer = state.peers[from] as Peer;
  const { kind, view, sequence } = vote;
  const { trace } = state.config;
  if (previous?.sequence === sequence && previous.view === view) {
    if (previous.digest === vote.digest) {
      trace?.('vote not counted', { reason: 'duplicate', replica: from, kind, view, sequence });
      return;
    }
    const fault = { code: 'conflicting-vote', replica: from, view, sequence };
    out.push({ kind: 'report', fault });
    return;
  }
  const isNewer =
    previous === undefined ||
    sequence > previous.sequence ||
    (sequence === previous.sequence && view > previous.view);
  if (isNewer) registers[from] = vote;
  peer.lastVoted = Math.max(peer.lastVoted, sequence);
  if (trace === undefined) return;
  const reason = isNewer ? inactiveReason(state, view, sequence) : 'a later vote is known';
  if (reason !== undefined)
    trace('vote not counted', { reason, replica: from, kind, view, sequence });
}

/** The digest that this register votes for in (view, sequence). */
export function votedDigest(
  vote: Prepare | Commit | undefined,
  view: View,
  sequence: Sequence,
): Digest | undefined {
  return vote?.view === view && vote.sequence === sequence ? vote.digest : undefined;
}

/**
 * The digest that a replica prepared in this view. Its COMMIT implies its PREPARE; both count as
 * one vote.
 */
export function preparedDigest(
  state: Replica,
  sequence: Sequence,
  replica: ReplicaId,
): Digest | undefined {
  const { prepares, commits } = boardOf(state, sequence);
  return (
    votedDigest(prepares[replica], state.view, sequence) ??
    votedDigest(commits[replica], state.view, sequence)
  );
}

/** This replica's PREPARE for the sequence, if it is of the active view. */
export function ownPrepare(state: Replica, { sequence }: Slot): Prepare | undefined {
  const vote = boardOf(state, sequence).prepares[state.config.self];
  const isCurrent = vote?.sequence === sequence && vote.view === state.view;
  return isCurrent && isViewActive(state) ? vote : undefined;
}

/** The number of replicas that prepared the same as this vote of the current view. */
export function countPrepares(state: Replica, { sequence, digest }: Prepare): number {
  let votes = 0;
  for (let replica = 0; replica < state.config.n; replica++)
    if (preparedDigest(state, sequence, replica) === digest) votes++;
  return votes;
}

/** True if any replica has voted COMMIT for the sequence in this view. */
export function hasAnyCommit(state: Replica, { sequence }: Slot): boolean {
  for (const vote of boardOf(state, sequence).commits)
    if (vote?.sequence === sequence && vote.view === state.view) return true;
  return false;
}

/** Adds a digest to Q, or raises its view. A restart applies its journal record with this, too. */
export function recordPrePrepared(
  slot: Slot,
  view: View,
  digest: Digest,
  proposal: Proposal,
): void {
  const { sequence } = slot;
  slot.proposals.set(digest, proposal);
  const others = slot.prePrepared.filter((entry) => entry.digest !== digest);
  slot.prePrepared = [...others, { sequence, digest, view }];
}

/** Votes PREPARE for the proposal accepted in this view, when its payload is ready here. */
export function prepare(state: Replica, slot: Slot, out: Effect[]): void {
  const { view, config } = state;
  const { sequence, accepted: digest } = slot;
  if (!isViewActive(state) || slot.acceptedView !== view || digest === undefined) return;
  const { prepares } = boardOf(state, sequence);
  if (votedDigest(prepares[config.self], view, sequence) !== undefined) return;
  const proposal = slot.proposals.get(digest) as Proposal;
  if (!isPayloadReady(state, slot, digest, proposal)) {
    state.blockedSequences.add(sequence);
    const batches = slot.missing.size;
    config.trace?.('no vote', { reason: 'batches are missing', view, sequence, batches });
    return;
  }
  // An equivocating primary may have sent us a proposal other than the decided one.
  if (isNonVoting(state) || (slot.decided ?? digest) !== digest) {
    const reason = nonVotingReason(state) ?? 'another proposal was decided';
    config.trace?.('no vote', { reason, view, sequence });
    return;
  }
  state.lastVoted = Math.max(state.lastVoted, sequence);
  assert(
    view > (prepares[config.self]?.view ?? -1) || prepares[config.self]?.sequence !== sequence,
    'the view of a vote only rises',
  );
  recordPrePrepared(slot, view, digest, proposal);
  out.push({ kind: 'persist', record: { kind: 'pre-prepared', view, proposal, digest } });
  const vote = { kind: 'prepare', view, sequence, digest } as const;
  prepares[config.self] = vote;
  out.push({ kind: 'multicast', message: vote });
}
