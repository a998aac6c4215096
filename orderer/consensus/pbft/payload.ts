/** Tracks which batches the proposals of the window lack. */

import { isSameReference } from '../references.ts';
import { addBatch, findMissing } from '../shared/batch-pool.ts';
import { findSlot, type PooledBatch } from '../shared/state.ts';
import type { Digest, Proposal, Reference, Sequence } from '../types.ts';
import type { Replica, Slot } from './state.ts';

/** Adds a batch to the pool. Returns the sequences whose payload is complete with it. */
export function onReady(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'],
): Sequence[] {
  const slots = supplySlots(state, reference, content);
  const accepted = slots.findLast((slot) => slot.accepted === slot.missingFor);
  addBatch(state, reference, content, accepted?.sequence ?? 0);
  return completeSequences(slots);
}

/** The same for a batch that stays out of the pool. */
export function onVotable(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'] | 'any',
): Sequence[] {
  return completeSequences(supplySlots(state, reference, content));
}

/** Returns the slots that have lacked this batch until now. */
function supplySlots(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'] | 'any',
): Slot[] {
  const supplied: Slot[] = [];
  for (const blocked of state.blockedSequences) {
    const slot = findSlot(state, blocked);
    const proposal = slot?.proposals.get(slot.missingFor ?? '');
    if (slot === undefined || (content !== 'any' && proposal?.content !== content)) continue;
    if (removeMissing(slot, reference)) supplied.push(slot);
  }
  return supplied;
}

function completeSequences(slots: readonly Slot[]): Sequence[] {
  return slots.filter(({ missing }) => missing.length === 0).map(({ sequence }) => sequence);
}

/** True if the slot lacked this batch. Another reference with the same digest remains missing. */
function removeMissing(slot: Slot, reference: Reference): boolean {
  const { missing } = slot;
  slot.missing = missing.filter((other) => !isSameReference(other, reference));
  return slot.missing.length < missing.length;
}

/** True if all batches of the proposal are ready here. Records the missing ones in the slot. */
export function isPayloadReady(
  state: Replica,
  slot: Slot,
  digest: Digest,
  proposal: Proposal,
): boolean {
  // The payload of a journalled pre-prepare is kept until the sequence is certified.
  for (const entry of slot.prePrepared) if (entry.digest === digest) return true;
  if (slot.missingFor !== digest) {
    slot.missingFor = digest;
    slot.missing = findMissing(state, proposal.content, proposal.references);
  }
  return slot.missing.length === 0;
}
