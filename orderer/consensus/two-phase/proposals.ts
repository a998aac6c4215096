/**
 * The primary extends the chain of its view, and backups keep its proposals (protocol.md §3). A proposal
 * is not a vote. It leaves before its record is durable, so that all replicas write at the same time.
 */

import { isWellFormed, mayProposeEarly, takeDueProposal } from '../shared/proposing.ts';
import { isNonVoting } from '../shared/rollback-check.ts';
import { isViewActive, primaryOf } from '../shared/state.ts';
import type { ReplicaId } from '../types.ts';
import { assignBatches, isAcceptable, isBlockedByConfig } from './completeness.ts';
import { journalLink } from './journalling.ts';
import { addLink, getOrCreateSlot } from './links.ts';
import type { Effect, ProposalMessage } from './message.ts';
import { recordVote } from './reports.ts';
import type { HeldLink, Replica } from './state.ts';

/** Proposes the next sequence if this replica is the primary and a proposal is due. True if it did. */
export function propose(state: Replica, out: Effect[]): boolean {
  // Decisions above `proposed` come from a later view, of which only a checkpoint is known here.
  if (!state.isCounterRead || state.proposed < state.decided) return false;
  const proposal = takeDueProposal(state, state.proposed + 1, isBlockedByConfig);
  if (proposal === undefined) return false;
  const link = state.config.linkOf(state.proposedHead, proposal);
  const message = { kind: 'proposal', view: state.view, link } as const;
  const isEarly = mayProposeEarly(state);
  if (isEarly) out.push({ kind: 'multicast', message, early: true });
  const held = addLink(state, link) as HeldLink;
  assignBatches(state, held);
  journalLink(state, held, out);
  if (!isEarly) out.push({ kind: 'multicast', message });
  state.proposedHead = link.head;
  state.accepted = Math.max(state.accepted, proposal.sequence);
  state.unvoted.push(held);
  return true;
}

export function onProposal(
  state: Replica,
  from: ReplicaId,
  { view, link }: ProposalMessage,
  out: Effect[],
): void {
  const { config } = state;
  const { head, proposal } = link;
  const { sequence } = proposal;
  if (from !== primaryOf(state, view) || !isWellFormed(config, proposal)) {
    out.push({ kind: 'report', fault: { code: 'bad-proposal', replica: from, view, sequence } });
    return;
  }
  // Only a report begins a view: a replica must be able to prove to others that it has begun.
  if (view !== state.view) {
    const reason = 'it is of another view';
    config.trace?.('proposal not accepted', { reason, replica: from, view, sequence });
    return;
  }
  // In `crash` a primary proposes one chain in its view, even across a restart. So backups may accept
  // the proposal like its vote. It is never counted as one: the primary may not have it on disk.
  if (config.localCounter !== undefined)
    recordVote(state, { replica: from, view, votedView: view, sequence, head, signature: '' });
  const slot = getOrCreateSlot(state, sequence);
  if (slot === undefined) {
    const reason = 'its sequence is outside the window';
    config.trace?.('proposal not accepted', { reason, replica: from, view, sequence });
    return;
  }
  if (sequence <= state.decided) return;
  if (slot.proposedView === view) {
    if (slot.proposedHead !== head)
      out.push({ kind: 'report', fault: { code: 'equivocation', replica: from, view, sequence } });
    return;
  }
  slot.proposedView = view;
  slot.proposedHead = head;
  const held = addLink(state, link);
  if (config.localCounter === undefined) state.newestProposal = held;
}

/** In `hybrid` a backup votes only after the primary's report. Meanwhile it journals the proposal. */
export function journalNewestProposal(state: Replica, out: Effect[]): void {
  const link = state.newestProposal;
  if (link === undefined || isNonVoting(state) || !state.isCounterRead) return;
  if (isViewActive(state) && link.proposal.sequence > state.decided) {
    if (!isAcceptable(state, link)) return;
    journalLink(state, link, out);
  }
  state.newestProposal = undefined;
}
