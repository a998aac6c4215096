/** Tracks which batches the proposals of the window lack, and which ones this replica has voted for. */

import { addBatch, findMissing, isSameReference } from '../shared/batch-pool.ts';
import { findSlot, type PooledBatch } from '../shared/state.ts';
import type { Digest, Proposal, Reference, Sequence } from '../types.ts';
import type { Replica, Slot } from './state.ts';

/** Adds a batch. Returns the sequences whose payload is complete with it. */
export function onReady(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'],
): Sequence[] {
  const complete: Sequence[] = [];
  let sequence = 0;
  for (const blocked of state.blockedSequences) {
    const slot = findSlot(state, blocked);
    if (slot?.proposals.get(slot.missingFor ?? '')?.content !== content) continue;
    if (!removeMissing(slot, reference)) continue;
    if (slot.accepted === slot.missingFor) sequence = blocked;
    if (slot.missing.length === 0) complete.push(blocked);
  }
  addBatch(state, reference, content, sequence);
  return complete;
}

/** The proposals that have found this batch ready, and have no vote yet, must look for it again. */
export function onPayloadLost({ slots }: Replica, { digest }: Reference): void {
  for (const slot of slots) {
    const references = slot?.proposals.get(slot.missingFor ?? '')?.references;
    if (slot !== undefined && references?.some((named) => named.digest === digest))
      slot.missingFor = undefined;
  }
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

/**
 * True if this replica voted for the batch in a sequence that is not certified: it must keep it.
 */
export function isVotedFor(state: Replica, digest: Digest): boolean {
  for (let sequence = state.certified + 1; sequence <= state.lastVoted; sequence++) {
    const slot = findSlot(state, sequence);
    const isNamed = slot?.prePrepared.some((entry) =>
      slot.proposals.get(entry.digest)?.references.some((named) => named.digest === digest),
    );
    if (isNamed) return true;
  }
  return false;
}
