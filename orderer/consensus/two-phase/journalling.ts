/**
 * Writes links and proofs to the journal (protocol.md §3). A vote covers its whole chain, so the journal
 * has every link of it above the stable checkpoint, the decided ones included.
 */

import type { CounterVote } from '../../../counter/interface.ts';
import type { JournalledOrder } from '../interface.ts';
import { isNonVoting } from '../shared/rollback-check.ts';
import { findSlot } from '../shared/state.ts';
import type { Digest, Proposal, Sequence } from '../types.ts';
import { continuesDecisions } from './completeness.ts';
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

/** What the links of this replica say about the order, for an operator's restart (pbft/protocol.md §9). */
export function journalledOrder(state: Replica, above: Sequence): JournalledOrder {
  const proposals: Proposal[] = [];
  let { decided } = state;
  let doubt: JournalledOrder['doubt'];
  for (let sequence = above + 1; sequence <= decided; sequence++)
    proposals.push(findSlot(state, sequence)?.decision as Proposal);
  let head: Digest | undefined;
  for (let sequence = decided + 1; ; sequence++) {
    const [link, ...others] = findNextLinks(state, sequence, head);
    if (others.length > 0) {
      const why = `it has stored several proposals for sequence ${sequence}`;
      doubt = { why, proposals: journalledFrom(state, sequence) };
    }
    if (link === undefined || doubt !== undefined) break;
    if (link.head === findSlot(state, sequence)?.decidedHead) decided = sequence;
    if (sequence > above) proposals.push(link.proposal);
    head = link.head;
  }
  return { proposals, decided, chainView: state.own.votedView, doubt };
}

function journalledFrom({ slots }: Replica, sequence: Sequence): Proposal[] {
  const links = slots.flatMap((slot) => (slot && slot.sequence >= sequence ? slot.links : []));
  return links.filter((link) => link.isJournalled).map((link) => link.proposal);
}

/**
 * The links that this replica may have decided after `head`, or after its last decision if that is
 * undefined. A proof is journalled only with the next link, so the last decisions before a crash have none.
 */
function findNextLinks(state: Replica, sequence: Sequence, head: Digest | undefined): HeldLink[] {
  const { links = [], decidedHead } = findSlot(state, sequence) ?? {};
  const next = links.filter(({ previous }) =>
    head === undefined ? continuesDecisions(state, previous) : previous === head,
  );
  if (decidedHead !== undefined) return next.filter((link) => link.head === decidedHead);
  if (state.config.localCounter === undefined) {
    // Of several links, this replica has answered none, or it would have journalled the proof.
    const journalled = next.filter((link) => link.isJournalled);
    const newest = [...linksOf(state, state.highest, sequence - 1)].at(-1);
    return newest !== undefined && journalled.includes(newest) ? [newest] : journalled;
  }
  // In `crash` the journal has each vote, and a decision without a vote has its proof.
  const voted = [...linksOf(state, state.own, sequence - 1)];
  return next.filter((link) => voted.includes(link));
}
