/** What the links of this replica say about the order, for an operator's restart (pbft/protocol.md §9). */

import type { JournalledOrder } from '../interface.ts';
import { findSlot } from '../shared/state.ts';
import type { Digest, Proposal, Sequence } from '../types.ts';
import { continuesDecisions } from './completeness.ts';
import { linksOf } from './links.ts';
import type { HeldLink, Replica } from './state.ts';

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
