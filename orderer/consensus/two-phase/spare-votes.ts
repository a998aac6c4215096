/**
 * In `hybrid`, backups vote for large proposals in rotation (protocol.md §3). Each vote is a call to the
 * counter, which verifies, writes and signs, and a decision needs only a quorum of them. A backup whose vote
 * is *spare* holds it back for a few ticks. Under load its vote for the next proposal then covers both.
 *
 * That only delays votes, so safety does not depend on it. Small proposals get all votes at once, because
 * their clients should wait for the fastest backups.
 */

import type { CounterVote } from '../../../counter/interface.ts';
import { countEnvelopes } from '../shared/proposing.ts';
import { primaryOf } from '../shared/state.ts';
import { findLink } from './links.ts';
import type { Replica } from './state.ts';

/** Longer than the default pace interval, within which the next proposal follows under load. */
const holdTicksMax = 5;

/** Call before a backup votes for a complete chain. True if the vote has to wait. */
export function holdIfSpare(state: Replica, vote: CounterVote): boolean {
  if (!isSpare(state, vote)) return false;
  if (state.heldVote.sequence !== vote.sequence) {
    // Far below the view timeout, because a backup whose vote is needed may withhold it.
    const ticks = Math.min(holdTicksMax, Math.floor(state.config.viewTimeoutTicks / 3));
    state.heldVote = { sequence: vote.sequence, until: state.elapsedTicks + ticks };
    // The others may certify its block meanwhile, and reads at this replica must wait for that block.
    state.accepted = Math.max(state.accepted, vote.sequence);
  }
  return isHoldRunning(state);
}

export function isHoldRunning({ elapsedTicks, heldVote }: Replica): boolean {
  return elapsedTicks < heldVote.until;
}

function isSpare(state: Replica, { votedView, sequence, head }: CounterVote): boolean {
  const { own, config } = state;
  const { localCounter, largeProposalEnvelopesMin } = config;
  if (localCounter !== undefined || largeProposalEnvelopesMin === undefined) return false;
  // The first vote after a view change is never held, nor one that also covers an earlier sequence.
  if (votedView !== own.votedView || sequence !== own.sequence + 1) return false;
  const link = findLink(state, sequence, head);
  return (
    link !== undefined &&
    countEnvelopes(link.proposal.references) >= largeProposalEnvelopesMin &&
    isOutsideQuorum(state, sequence) &&
    doOthersKeepUp(state, sequence)
  );
}

/** True for n − quorum of the backups, and for other ones in the next sequence. */
function isOutsideQuorum(state: Replica, sequence: number): boolean {
  const { n, self } = state.config;
  const spareCount = n - state.quorum;
  const rank = (self - primaryOf(state, state.view) - 1 + n) % n;
  return (rank + sequence * spareCount) % (n - 1) < spareCount;
}

/** A replica that keeps up has voted for one of the last two sequences. */
function doOthersKeepUp({ peers, config }: Replica, sequence: number): boolean {
  return peers.every(
    ({ connected, lastVoted }, replica) =>
      replica === config.self || (connected && lastVoted >= sequence - 2),
  );
}
