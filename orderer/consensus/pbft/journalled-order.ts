/** What the votes and decisions of this replica say about the order, for an operator's restart (protocol.md §9). */

import type { JournalledOrder } from '../interface.ts';
import { findSlot } from '../shared/state.ts';
import type { Proposal, Sequence } from '../types.ts';
import type { Replica, Slot } from './state.ts';

export function journalledOrder(state: Replica, above: Sequence): JournalledOrder {
  const proposals: Proposal[] = [];
  const last = Math.max(state.decided, state.lastVoted, state.lastLearned);
  let why: string | undefined;
  for (let sequence = above + 1; sequence <= last; sequence++) {
    const slot = findSlot(state, sequence);
    const proposal = slot && likeliestProposal(slot);
    if (proposal !== undefined) proposals.push(proposal);
    else if (sequence <= state.lastLearned)
      why ??= `an earlier version has decided sequence ${sequence} without journalling its proposal`;
  }
  const doubt = why === undefined ? undefined : { why, proposals: [] };
  return { proposals, decided: state.decided, chainView: undefined, doubt };
}

/** A replica journals each decision that is not its last vote. So this is the decision, if it knew one. */
function likeliestProposal(slot: Slot): Proposal | undefined {
  const digest = slot.decided ?? slot.prePrepared[0]?.digest;
  return slot.decision ?? slot.learned ?? slot.proposals.get(digest ?? '');
}
