/**
 * Decisions (protocol.md §4). The reports of a quorum that voted in one view decide the chain up to the
 * lowest of their sequences. Decisions are emitted in sequence, without gaps.
 */

import type { Report } from '../../../counter/interface.ts';
import { recordDecision } from '../shared/progress.ts';
import { reasons } from '../shared/proposing.ts';
import { findSlot } from '../shared/state.ts';
import type { Digest, View } from '../types.ts';
import {
  assignBatches,
  continuesDecisions,
  hasPayload,
  isBlockedByConfig,
  requireLink,
} from './completeness.ts';
import { journalDecisions } from './journalling.ts';
import { findLink, getOrCreateSlot } from './links.ts';
import type { Effect } from './message.ts';
import type { DecisionProof, HeldLink, Replica } from './state.ts';

/** Call after a new vote of this view. Votes of different views never add up. */
export function countVotes(state: Replica, view: View): void {
  const { reports, quorum } = state;
  for (const { votedView, sequence } of reports) {
    if (votedView !== view || sequence <= state.proof.sequence) continue;
    let votes = 0;
    for (const other of reports)
      if (other.votedView === view && other.sequence >= sequence) votes++;
    if (votes < quorum) continue;
    const voters = reports.filter(
      (other) => other.votedView === view && other.sequence >= sequence,
    );
    adoptProof(state, proofOf(voters));
  }
}

export function proofOf(reports: readonly Report[]): DecisionProof {
  const { votedView, sequence, head } = reports.reduce((a, b) => (b.sequence < a.sequence ? b : a));
  return { votedView, sequence, head, reports };
}

/** Call for a proof above the last one. */
export function adoptProof(state: Replica, proof: DecisionProof): void {
  state.proof = proof;
  const slot = getOrCreateSlot(state, proof.sequence);
  if (slot !== undefined) slot.decidedHead ??= proof.head;
}

/** Emits the decisions that follow the last one without a gap. */
export function emitDecisions(state: Replica, out: Effect[]): void {
  const { proof } = state;
  // A state transfer replaces the state that the next block would build on.
  if (proof.sequence <= state.decided || state.transferTarget > 0) return;
  markDecidedHeads(state);
  while (state.decided < proof.sequence && emitDecision(state, out));
  if (state.decided < proof.sequence) state.blockedSequences.add(state.decided + 1);
}

/**
 * A proof names only its last head, and each link names the head before it. Below a missing link, the
 * head of an earlier proof continues the walk. All links and batches that are missing are noted at once.
 */
function markDecidedHeads(state: Replica): void {
  const { proof, lowWatermark, config } = state;
  let head: Digest | undefined;
  const top = Math.min(proof.sequence, lowWatermark + config.window);
  for (let sequence = top; sequence > state.decided; sequence--) {
    if (sequence === proof.sequence) head = proof.head;
    const slot = head === undefined ? findSlot(state, sequence) : getOrCreateSlot(state, sequence);
    if (slot !== undefined) slot.decidedHead ??= head;
    const link =
      slot?.decidedHead === undefined ? undefined : requireLink(state, sequence, slot.decidedHead);
    if (link !== undefined) hasPayload(state, link);
    head = link?.previous;
  }
}

/** Returns false if the next decision has to wait. */
function emitDecision(state: Replica, out: Effect[]): boolean {
  const sequence = state.decided + 1;
  const slot = findSlot(state, sequence);
  const link =
    slot?.decidedHead === undefined ? undefined : findLink(state, sequence, slot.decidedHead);
  const reason = link === undefined ? 'its link is not here' : findObstacle(state, link);
  if (slot === undefined || link === undefined || reason !== undefined) {
    state.config.trace?.('decision not applied', { reason: reason as string, sequence });
    return false;
  }
  const { digest, proposal } = link;
  assignBatches(state, link);
  recordDecision(state, slot, proposal);
  state.lastDecision = link;
  journalDecisions(state, out);
  out.push({ kind: 'decide', sequence, digest, proposal });
  return true;
}

function findObstacle(state: Replica, link: HeldLink): string | undefined {
  if (!continuesDecisions(state, link.previous)) return 'it contradicts the last decision';
  if (!hasPayload(state, link)) return 'batches are missing';
  // Its block would be signed without a record, and the next start would take the journal for an old copy.
  if (state.isAwaitingPeerHistory && link.proposal.sequence > state.lastVoted)
    return 'it is not known yet whether the journal is an old copy';
  return isBlockedByConfig(state, link.proposal.sequence) ? reasons.config : undefined;
}

/** True if the next decision does not continue the last one: a counter was copied or rolled back. */
export function hasConflictingDecision(state: Replica): boolean {
  const head = findSlot(state, state.decided + 1)?.decidedHead;
  const link = head === undefined ? undefined : findLink(state, state.decided + 1, head);
  return link !== undefined && !continuesDecisions(state, link.previous);
}
