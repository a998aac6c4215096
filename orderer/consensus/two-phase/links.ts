/**
 * Holds the links of the window, by sequence and head (protocol.md §2).
 *
 * A replica keeps the first proposal of its view for each sequence, and only those other links that it has found
 * missing. A new view removes undecided links, except those of its own chain and of the counter's last vote.
 */

import type { CounterVote } from '../../../counter/interface.ts';
import { checkSlotIsUnused } from '../shared/invariants.ts';
import { findSlot, isInWindow } from '../shared/state.ts';
import type { Digest, Sequence } from '../types.ts';
import type { Link } from './message.ts';
import type { HeldLink, Replica, Slot } from './state.ts';

/** Undefined if the sequence is outside the window. */
export function getOrCreateSlot(state: Replica, sequence: Sequence): Slot | undefined {
  if (!isInWindow(state, sequence)) return undefined;
  const existing = findSlot(state, sequence);
  if (existing !== undefined) return existing;
  const slot: Slot = {
    sequence,
    decision: undefined,
    decidedAt: 0,
    payloadBytes: 0,
    links: [],
    journalledCount: 0,
    proposedHead: undefined,
    proposedView: -1,
    report: undefined,
    decidedHead: undefined,
  };
  checkSlotIsUnused(state, sequence);
  state.slots[sequence % state.config.window] = slot;
  return slot;
}

export function findLink(state: Replica, sequence: Sequence, head: Digest): HeldLink | undefined {
  const slot = findSlot(state, sequence);
  if (slot === undefined) return undefined;
  for (const link of slot.links) if (link.head === head) return link;
  return undefined;
}

/** Returns the link as it is held. Undefined if its sequence is outside the window. */
export function addLink(
  state: Replica,
  { previous, proposal, digest, head }: Link,
): HeldLink | undefined {
  const slot = getOrCreateSlot(state, proposal.sequence);
  const existing = findLink(state, proposal.sequence, head);
  if (slot === undefined || existing !== undefined) return slot && existing;
  const missing = proposal.references;
  const link = {
    previous,
    proposal,
    digest,
    head,
    isJournalled: false,
    isRestored: false,
    missing,
    assignedView: -1,
  };
  slot.links.push(link);
  // From here on, a request for this head is one for its payload.
  state.missingLinks.delete(head);
  state.requestedHeads.delete(head);
  return link;
}

/** The links of a chain from its end down to `above` + 1, as far as they are here. */
export function* linksOf(
  state: Replica,
  end: Pick<CounterVote, 'sequence' | 'head'>,
  above: Sequence,
): Generator<HeldLink> {
  let { head } = end;
  for (let { sequence } = end; sequence > above; sequence--) {
    const link = findLink(state, sequence, head);
    if (link === undefined) return;
    yield link;
    head = link.previous;
  }
}

/**
 * Call when a view begins. Removes the undecided links of earlier views, except the chain of the
 * counter's last vote and of the call under way: this replica may be the only one that holds them.
 */
export function removeAbandonedLinks(state: Replica): void {
  const { own, call, highest, proof, decided } = state;
  const needed = new Set<HeldLink>();
  for (const vote of [own, call?.vote ?? own, highest, proof])
    for (const link of linksOf(state, vote, decided)) needed.add(link);
  for (const slot of state.slots) {
    if (slot === undefined || slot.sequence <= decided) continue;
    // Any chain in the journal may be that of the counter's vote, or one that was decided and answered.
    slot.links = slot.links.filter(
      (link) => needed.has(link) || link.head === slot.decidedHead || link.isRestored,
    );
  }
}
