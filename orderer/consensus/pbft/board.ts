/** Records and counts the votes on the board of a sequence (protocol.md §5). */

import type { Digest, ReplicaId, Sequence, View } from '../types.ts';
import type { Effect, Entry, Vote } from './message.ts';
import { inactiveReason } from './slot.ts';
import type { Board, Registers, Replica } from './state.ts';

/**
 * The first vote of a replica for (view, sequence) counts. A conflicting one is reported, and one for
 * a lower (sequence, view) is ignored.
 */
export function recordVote(
  state: Replica,
  { prepares, commits }: Board,
  from: ReplicaId,
  vote: Vote,
  out: Effect[],
): void {
  const { kind, view, sequence } = vote;
  const { trace } = state.config;
  const registers = kind === 'prepare' ? prepares : commits;
  const previous = registers[from];
  if (previous?.sequence === sequence && previous.view === view) {
    if (previous.digest === vote.digest) {
      trace?.('vote not counted', { reason: 'duplicate', replica: from, kind, view, sequence });
      return;
    }
    const fault = { code: 'conflicting-vote', replica: from, view, sequence };
    out.push({ kind: 'report', fault });
    return;
  }
  const isNewer = supersedes(vote, previous);
  if (isNewer) registers[from] = vote;
  // A COMMIT implies the PREPARE of its sender, and stands in for one that is not here.
  if (kind === 'commit' && supersedes(vote, prepares[from])) prepares[from] = vote;
  const peer = state.peers[from]!;
  peer.lastVoted = Math.max(peer.lastVoted, sequence);
  if (trace === undefined) return;
  const reason = isNewer ? inactiveReason(state, view, sequence) : 'a later vote is known';
  if (reason !== undefined)
    trace('vote not counted', { reason, replica: from, kind, view, sequence });
}

function supersedes({ sequence, view }: Vote, previous: Vote | undefined): boolean {
  if (previous === undefined) return true;
  return sequence > previous.sequence || (sequence === previous.sequence && view > previous.view);
}

/** The digest that this register votes for in (view, sequence). */
export function votedDigest(
  vote: Vote | undefined,
  view: View,
  sequence: Sequence,
): Digest | undefined {
  return vote?.view === view && vote.sequence === sequence ? vote.digest : undefined;
}

/** The number of replicas that vote for this digest in this view and sequence. */
export function countEqualVotes(registers: Registers, { view, sequence, digest }: Entry): number {
  let votes = 0;
  for (const vote of registers)
    if (vote?.sequence === sequence && vote.view === view && vote.digest === digest) votes++;
  return votes;
}

/** A digest for which at least `threshold` replicas vote in (view, sequence). */
export function agreedDigest(
  registers: Registers,
  view: View,
  sequence: Sequence,
  threshold: number,
): Digest | undefined {
  // Such a digest has a vote among the first n − threshold + 1 replicas.
  for (let replica = 0; replica <= registers.length - threshold; replica++) {
    const vote = registers[replica];
    if (vote?.view !== view || vote.sequence !== sequence) continue;
    if (countEqualVotes(registers, vote) >= threshold) return vote.digest;
  }
  return undefined;
}
