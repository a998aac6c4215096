/**
 * Writes links and proofs to the journal (protocol.md §3). A vote covers its whole chain, so the journal
 * has every link of it above the stable checkpoint, the decided ones included.
 */

import type { CounterVote } from '../../../counter/interface.ts';
import { isNonVoting } from '../shared/rollback-check.ts';
import { findSlot } from '../shared/state.ts';
import type { Digest } from '../types.ts';
import { findLink, linksOf } from './links.ts';
import type { Effect } from './message.ts';
import type { HeldLink, Replica, Slot } from './state.ts';

/**
 * The newest proof precedes the link: a batch whose number has taken effect counts as ready without its
 * payload, and other replicas can follow that only if they know the same decisions.
 */
export function journalLink(state: Replica, link: HeldLink, out: Effect[]): void {
  if (link.isJournalled) return;
  journalProof(state, out);
  markJournalled(state, link);
  const { previous, proposal, digest, head } = link;
  out.push({
    kind: 'persist',
    record: { kind: 'link', link: { previous, proposal, digest, head } },
  });
}

export function markJournalled(state: Replica, link: HeldLink): void {
  link.isJournalled = true;
  (findSlot(state, link.proposal.sequence) as Slot).journalledCount++;
  state.lastVoted = Math.max(state.lastVoted, link.proposal.sequence);
}

function journalProof(state: Replica, out: Effect[]): void {
  const { sequence, reports } = state.proof;
  if (sequence <= state.journalledProof) return;
  state.journalledProof = sequence;
  out.push({ kind: 'persist', record: { kind: 'proof', reports } });
}

/**
 * Journals the decided links for which this replica has not voted, before it signs their blocks. It
 * waits while it is unknown whether this replica is an old copy, because the records would hide that.
 */
export function journalDecisions(state: Replica, out: Effect[]): void {
  if (isNonVoting(state)) return;
  const from = Math.max(state.journalledDecisions, state.lowWatermark) + 1;
  for (let sequence = from; sequence <= state.decided; sequence++) {
    const { decidedHead, journalledCount } = findSlot(state, sequence) as Slot;
    const link = findLink(state, sequence, decidedHead as Digest) as HeldLink;
    // After a crash, an operator's restart could not tell which of these links was answered.
    if (journalledCount > 1) journalProof(state, out);
    // Replicas vote above a config only if they know that it was decided without effect. If all forgot
    // that, none could vote for the longer chain that the next view inherits.
    if (link.proposal.content === 'config') journalProof(state, out);
    journalLink(state, link, out);
  }
  state.journalledDecisions = state.decided;
}

/** Call for a complete chain, before the counter is asked to vote for it. */
export function journalChain(state: Replica, vote: CounterVote, out: Effect[]): void {
  journalDecisions(state, out);
  let { head } = vote;
  for (let { sequence } = vote; sequence > state.decided; sequence--) {
    const link = findLink(state, sequence, head) as HeldLink;
    journalLink(state, link, out);
    head = link.previous;
  }
}

/** True if the journal has all links of the vote's chain that no stable checkpoint covers. */
export function isChainJournalled(state: Replica, vote: CounterVote): boolean {
  let lacking = vote.sequence - state.lowWatermark;
  for (const link of linksOf(state, vote, state.lowWatermark)) if (link.isJournalled) lacking--;
  return lacking <= 0;
}
