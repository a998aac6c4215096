/**
 * The prepare phase (protocol.md §3.6). A replica votes PREPARE for the proposal it accepted when
 * all its batches are ready here and the vote is journalled. The primary votes like the others.
 */

import { assert } from '../shared/invariants.ts';
import { isNonVoting, nonVotingReason } from '../shared/rollback-check.ts';
import type { Digest, Proposal, View } from '../types.ts';
import type { Effect, Vote } from './message.ts';
import { isPayloadReady } from './payload.ts';
import type { Replica, Slot } from './state.ts';

/** Adds a digest to `prePrepared` (PBFT's set Q), or raises its view. A restart applies its journal record with this, too. */
export function recordPrePrepared(
  slot: Slot,
  view: View,
  digest: Digest,
  proposal: Proposal,
): void {
  const { sequence } = slot;
  slot.proposals.set(digest, proposal);
  const entries = [{ sequence, digest, view }];
  for (const entry of slot.prePrepared) if (entry.digest !== digest) entries.push(entry);
  slot.prePrepared = entries;
}

/**
 * Votes PREPARE for the proposal accepted in this view, once, when its payload is ready here. Returns
 * this replica's vote in this view, if it has one.
 */
export function prepare(state: Replica, slot: Slot, out: Effect[]): Vote | undefined {
  const { view, config } = state;
  const { sequence, board, accepted: digest } = slot;
  if (slot.acceptedView !== view || digest === undefined) return undefined;
  const previous = board.prepares[config.self];
  if (previous?.sequence === sequence && previous.view === view) return previous;
  const proposal = slot.proposals.get(digest);
  assert(proposal !== undefined, 'a slot keeps the proposal that it has accepted');
  if (!isPayloadReady(state, slot, digest, proposal)) {
    state.blockedSequences.add(sequence);
    const batches = slot.missing.length;
    config.trace?.('no vote', { reason: 'batches are missing', view, sequence, batches });
    return undefined;
  }
  // An equivocating primary may have sent us a proposal other than the decided one.
  if (isNonVoting(state) || (slot.decided ?? digest) !== digest) {
    const reason = nonVotingReason(state) ?? 'another proposal was decided';
    config.trace?.('no vote', { reason, view, sequence });
    return undefined;
  }
  assert(view === state.requestedView, 'a replica does not vote in a view that it has left');
  state.lastVoted = Math.max(state.lastVoted, sequence);
  assert(previous?.sequence !== sequence || view > previous.view, 'the view of a vote only rises');
  recordPrePrepared(slot, view, digest, proposal);
  out.push({ kind: 'persist', record: { kind: 'pre-prepared', view, proposal, digest } });
  const vote = { kind: 'prepare', view, sequence, digest } as const;
  board.prepares[config.self] = vote;
  out.push({ kind: 'multicast', message: vote });
  return vote;
}
