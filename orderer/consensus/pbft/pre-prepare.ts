/**
 * The pre-prepare phase (protocol.md §3.5–6). The primary proposes references for the next free
 * sequence. A replica accepts one proposal per view and sequence, and votes for it in `prepare.ts`.
 * A pre-prepare is not a vote.
 */

import { assignSequence } from '../shared/batch-pool.ts';
import { assert } from '../shared/invariants.ts';
import {
  findReasonToWait,
  isWellFormed,
  nullProposal,
  reasons,
  takeDueProposal,
} from '../shared/proposing.ts';
import { findSlot, isSkipped, primaryOf } from '../shared/state.ts';
import type { Digest, Proposal, ReplicaId, Sequence } from '../types.ts';
import { agreedDigest } from './board.ts';
import type { Effect, PrePrepare } from './message.ts';
import { boardOf, inactiveReason } from './slot.ts';
import type { Replica, Slot } from './state.ts';

export function onPrePrepare(
  state: Replica,
  from: ReplicaId,
  message: PrePrepare,
  out: Effect[],
): void {
  const { view, proposal, digest } = message;
  const { sequence } = proposal;
  const { trace } = state.config;
  if (from !== primaryOf(state, view) || !isWellFormed(state.config, proposal)) {
    const fault = { code: 'bad-pre-prepare', replica: from, view, sequence };
    out.push({ kind: 'report', fault });
    return;
  }
  const { prePrepares } = boardOf(state, sequence);
  const previous = prePrepares[from];
  if (previous !== undefined && previous.proposal.sequence === sequence && previous.view === view) {
    if (previous.digest !== digest) {
      const fault = { code: 'equivocation', replica: from, view, sequence };
      out.push({ kind: 'report', fault });
    } else trace?.('proposal not accepted', { reason: 'duplicate', replica: from, view, sequence });
    return;
  }
  const isNewer =
    previous === undefined ||
    sequence > previous.proposal.sequence ||
    (sequence === previous.proposal.sequence && view > previous.view);
  if (isNewer) prePrepares[from] = message;
  if (trace === undefined) return;
  const reason = isNewer ? inactiveReason(state, view, sequence) : 'a later one is known';
  if (reason !== undefined)
    trace('proposal not accepted', { reason, replica: from, view, sequence });
}

/**
 * The digest that is settled for a sequence in this view, whatever the primary proposes: chosen by
 * the new-view, or prepared by f+1 replicas, of which at least one is correct.
 */
export function settledDigest(state: Replica, { sequence, board }: Slot): Digest | undefined {
  if (sequence <= state.chosenAbove) return undefined;
  if (sequence <= state.chosenTo) {
    return state.newView?.choices[sequence - state.chosenAbove - 1]?.digest;
  }
  return agreedDigest(board.prepares, state.view, sequence, state.weakQuorum);
}

/**
 * The digest that the primary proposes, if it is acceptable and the new-view has not chosen one.
 */
function proposedDigest(state: Replica, slot: Slot): Digest | undefined {
  const { sequence } = slot;
  const prePrepare = slot.board.prePrepares[primaryOf(state, state.view)];
  if (prePrepare?.view !== state.view || prePrepare.proposal.sequence !== sequence)
    return undefined;
  if (sequence <= state.chosenTo || isSkipped(state, state.view)) return undefined;
  // Another digest that we journalled may be prepared elsewhere: only f+1 PREPAREs override it.
  const isFresh = slot.prePrepared.every(({ digest }) => digest === prePrepare.digest);
  const reason = isFresh
    ? findReasonToWait(state, prePrepare.proposal)
    : 'this replica voted for another proposal';
  if (reason === undefined) return prePrepare.digest;
  state.blockedSequences.add(sequence);
  state.config.trace?.('proposal not accepted', { reason, view: state.view, sequence });
  return undefined;
}

/** As `findProposal`, and the slot keeps it. Call only for a digest that is accepted, settled or decided. */
export function keepProposal(state: Replica, slot: Slot, digest: Digest): Proposal | undefined {
  const proposal = findProposal(state, slot, digest);
  if (proposal !== undefined) slot.proposals.set(digest, proposal);
  return proposal;
}

/** The proposal with this digest, if it is here. */
export function findProposal(state: Replica, slot: Slot, digest: Digest): Proposal | undefined {
  const existing = slot.proposals.get(digest);
  if (existing !== undefined) return existing;
  for (const message of slot.board.prePrepares)
    if (message?.digest === digest) return message.proposal;
  const nullRequest = nullProposal(slot.sequence);
  return state.config.digests.proposal(nullRequest) === digest ? nullRequest : undefined;
}

/**
 * True if a config below this sequence has ended the epoch or may still do so. The sequence then
 * has to wait (protocol.md §11).
 */
export function isBlockedByConfig(state: Replica, sequence: Sequence): boolean {
  if (state.isEpochOver && sequence > state.decided) return true;
  for (let below = state.assembled + 1; below < sequence; below++) {
    if (currentProposal(state, below)?.content === 'config') return true;
  }
  return false;
}

/**
 * The proposal that was decided, or else accepted in this view, or else proposed by its primary.
 */
function currentProposal(state: Replica, sequence: Sequence): Proposal | undefined {
  const { view } = state;
  const slot = findSlot(state, sequence);
  const digest = slot?.decided ?? (slot?.acceptedView === view ? slot.accepted : undefined);
  if (digest !== undefined) return slot?.proposals.get(digest);
  const prePrepare = boardOf(state, sequence).prePrepares[primaryOf(state, view)];
  return prePrepare?.view === view && prePrepare.proposal.sequence === sequence
    ? prePrepare.proposal
    : undefined;
}

/** Accepts a proposal for a sequence that has none in this view. */
export function accept(state: Replica, slot: Slot): void {
  const { view, config } = state;
  const { sequence } = slot;
  const digest = settledDigest(state, slot) ?? proposedDigest(state, slot);
  if (digest === undefined) return;
  if (slot.decided !== undefined && slot.decided !== digest) {
    const reason = 'another proposal was decided';
    config.trace?.('proposal not accepted', { reason, view, sequence });
    return;
  }
  const proposal = keepProposal(state, slot, digest);
  if (proposal === undefined || isBlockedByConfig(state, sequence)) {
    state.blockedSequences.add(sequence);
    const reason = proposal === undefined ? reasons.noProposal : reasons.config;
    config.trace?.('proposal not accepted', { reason, view, sequence });
    return;
  }
  assert(slot.acceptedView < state.view, 'one proposal is accepted per view and sequence');
  assert(proposal.sequence === slot.sequence, 'an accepted proposal is for its own sequence');
  slot.accepted = digest;
  slot.acceptedView = state.view;
  slot.heldAt = undefined;
  state.accepted = Math.max(state.accepted, slot.sequence);
  state.agreedTime = Math.max(state.agreedTime, proposal.time);
  if (slot.sequence > state.assembled) assignSequence(state, proposal.references, slot.sequence);
}

/** Proposes the next sequence if this replica is the primary and a proposal is due. */
export function propose(state: Replica): PrePrepare | undefined {
  const { config, view } = state;
  const sequence = Math.max(state.proposed, state.chosenTo, state.decided) + 1;
  const proposal = takeDueProposal(state, sequence, isBlockedByConfig);
  if (proposal === undefined) return undefined;
  assert(sequence > state.chosenTo, 'a primary proposes only above the choices of the new-view');
  const digest = config.digests.proposal(proposal);
  const message = { kind: 'pre-prepare', view, proposal, digest } as const;
  boardOf(state, sequence).prePrepares[config.self] = message;
  return message;
}
