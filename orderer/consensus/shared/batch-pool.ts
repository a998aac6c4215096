/**
 * The pool of ready batches: held here and valid. A replica prepares only proposals of ready
 * batches. A primary proposes them in rotation over the origins, the lowest number of each first
 * (protocol.md §3.5). The input `ready` adds batches; `assembled` reports those that took effect or
 * never will.
 */

import type { CoreConfig } from '../pbft/config.ts';
import { findSlot } from '../pbft/slot.ts';
import type { BatchPool, FairnessStats, PooledBatch, Replica, Slot } from '../pbft/state.ts';
import type { Digest, Proposal, Reference, Sequence } from '../types.ts';

/**
 * Maximum number of waiting batches of one origin. Batches that can take effect are within W of the
 * highest number ordered, in two incarnations (protocol.md §4). More of them wait only if a
 * Byzantine origin gives several batches the same number.
 */
function waitingBatchesMax(config: CoreConfig): number {
  return 4 * config.window;
}

export function fitsInBlock(
  config: CoreConfig,
  references: number,
  envelopes: number,
  bytes: number,
): boolean {
  const { referencesMax, blockEnvelopesMax, blockBytesMax } = config;
  // A single batch that exceeds the limit makes a block of its own.
  const isSmall = references === 1 || bytes <= blockBytesMax;
  return references <= referencesMax && envelopes <= blockEnvelopesMax && isSmall;
}

function isSameReference(a: Reference, b: Reference): boolean {
  return (
    a.digest === b.digest &&
    a.origin === b.origin &&
    a.incarnation === b.incarnation &&
    a.number === b.number &&
    a.count === b.count &&
    a.bytes === b.bytes
  );
}

/** True if `a` is proposed before `b`. Both are of the same origin. */
export function comesBefore(a: Reference, b: Reference): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation < b.incarnation;
  if (a.number !== b.number) return a.number < b.number;
  return a.digest < b.digest;
}

/** Adds a batch. Returns the sequences whose payload is complete with it. */
export function onReady(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'],
): Sequence[] {
  const { config, pool } = state;
  const complete: Sequence[] = [];
  let sequence = 0;
  for (const blocked of state.blockedSequences) {
    const slot = findSlot(state, blocked);
    if (slot?.proposals.get(slot.missingFor ?? '')?.content !== content) continue;
    if (!removeMissing(slot, reference)) continue;
    if (slot.accepted === slot.missingFor) sequence = blocked;
    if (slot.missing.length === 0) complete.push(blocked);
  }
  const queue = pool.waitingByOrigin[reference.origin];
  if (queue === undefined || pool.batches.has(reference.digest)) return complete;
  const { origin, number } = reference;
  if (!fitsInBlock(config, 1, reference.count, reference.bytes)) {
    config.trace?.('batch ignored', { reason: 'too large for a block', origin, number });
    return complete;
  }
  let index = queue.length;
  while (index > 0 && comesBefore(reference, (queue[index - 1] as PooledBatch).reference)) index--;
  const readyAt = state.ticks;
  const batch = { reference, content, sequence, ordered: false, readyAt, overtakenTicks: 0 };
  queue.splice(index, 0, batch);
  pool.batches.set(reference.digest, batch);
  // Drop the batch that would be proposed last. If others order it, `fetch` requests it again.
  if (queue.length > waitingBatchesMax(config)) {
    const last = (queue.pop() as PooledBatch).reference;
    pool.batches.delete(last.digest);
    const reason = 'too many batches of its origin wait';
    config.trace?.('batch dropped', { reason, origin, number: last.number });
  }
  return complete;
}

/** True if the slot lacked this batch. Another reference with the same digest remains missing. */
function removeMissing(slot: Slot, reference: Reference): boolean {
  const { missing } = slot;
  slot.missing = missing.filter((other) => !isSameReference(other, reference));
  return slot.missing.length < missing.length;
}

/** True if all batches of the proposal are ready here. Records the missing ones in the slot. */
export function isPayloadReady(
  { pool }: Replica,
  slot: Slot,
  digest: Digest,
  proposal: Proposal,
): boolean {
  // The payload of a journalled pre-prepare is kept until the sequence is certified.
  for (const entry of slot.prePrepared) if (entry.digest === digest) return true;
  if (slot.missingFor !== digest) {
    const missing: Reference[] = [];
    for (const reference of proposal.references) {
      const batch = pool.batches.get(reference.digest);
      const isReady =
        batch?.content === proposal.content && isSameReference(batch.reference, reference);
      if (!isReady) missing.push(reference);
    }
    slot.missingFor = digest;
    slot.missing = missing;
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

/** Marks these batches as accepted in a sequence, or, with 0, as free to be proposed. */
export function assignSequence(
  { pool, fairness }: Replica,
  references: readonly Reference[],
  sequence: Sequence,
): void {
  for (const { digest, origin } of references) {
    const batch = pool.batches.get(digest);
    if (batch === undefined) continue;
    if (batch.sequence === 0 && !batch.ordered)
      (fairness[origin] as FairnessStats).waitingTicks = 0;
    batch.sequence = sequence;
  }
}

/** At the start of a view: frees the batches of undecided sequences, to be proposed again. */
export function freeUndecided({ pool, decided }: Replica): void {
  for (const batch of pool.batches.values()) if (batch.sequence > decided) batch.sequence = 0;
}

/** After a state transfer: frees batches of skipped sequences that did not take effect. */
export function freeUpTo({ pool }: Replica, sequence: Sequence): void {
  for (const batch of pool.batches.values()) if (batch.sequence <= sequence) batch.sequence = 0;
}

function removeFromQueue(pool: BatchPool, batch: PooledBatch): void {
  const queue = pool.waitingByOrigin[batch.reference.origin] as PooledBatch[];
  const index = queue.indexOf(batch);
  if (index >= 0) queue.splice(index, 1);
}

/** Call when these batches took effect. */
export function markOrdered({ pool }: Replica, references: readonly Reference[]): void {
  for (const { digest } of references) {
    const batch = pool.batches.get(digest);
    if (batch === undefined || batch.ordered) continue;
    batch.ordered = true;
    removeFromQueue(pool, batch);
  }
}

/** Removes batches that took effect below a stable checkpoint: no `ready` repeats them. */
export function forgetOrdered({ pool }: Replica, references: readonly Reference[]): void {
  for (const { digest } of references) {
    if (pool.batches.get(digest)?.ordered) pool.batches.delete(digest);
  }
}

/** Removes batches that can no longer take effect. */
export function dropBatches({ pool }: Replica, references: readonly Reference[]): void {
  for (const { digest } of references) {
    const batch = pool.batches.get(digest);
    if (batch === undefined) continue;
    removeFromQueue(pool, batch);
    pool.batches.delete(digest);
  }
}

export function hasWaitingBatches({ pool }: Replica): boolean {
  for (const waiting of pool.waitingByOrigin) if (waiting.length > 0) return true;
  return false;
}

/** True if a batch waits that is in no proposal. */
export function hasFreeBatches({ pool }: Replica): boolean {
  for (const waiting of pool.waitingByOrigin)
    for (const { sequence } of waiting) if (sequence === 0) return true;
  return false;
}

/** Number of envelopes in the batches that are in no proposal. */
export function countFreeEnvelopes({ pool }: Replica): number {
  let count = 0;
  for (const waiting of pool.waitingByOrigin)
    for (const { sequence, reference } of waiting) if (sequence === 0) count += reference.count;
  return count;
}

export type Selection = {
  readonly content: PooledBatch['content'];
  readonly references: readonly Reference[];
  /** True if no further batch fits. */
  readonly isFull: boolean;
};

/** Selects the batches of the next proposal. A config batch is proposed alone. */
export function selectBatches({ config, pool }: Replica): Selection {
  const n = pool.waitingByOrigin.length;
  const free = pool.waitingByOrigin.map((list) => list.filter(({ sequence }) => sequence === 0));
  const references: Reference[] = [];
  let envelopes = 0;
  let bytes = 0;
  for (let round = 0; free.some((list) => round < list.length); round++) {
    for (let i = 0; i < n; i++) {
      const batch = free[(pool.nextOrigin + i) % n]?.[round];
      if (batch === undefined) continue;
      const { reference: next, content } = batch;
      const isFirst = references.length === 0;
      if (content === 'config' && isFirst) return { content, references: [next], isFull: true };
      const hasRoom = fitsInBlock(
        config,
        references.length + 1,
        envelopes + next.count,
        bytes + next.bytes,
      );
      if (content === 'config' || !hasRoom) return { content: 'batches', references, isFull: true };
      references.push(next);
      envelopes += next.count;
      bytes += next.bytes;
    }
  }
  const isFull = !fitsInBlock(config, references.length + 1, envelopes + 1, bytes + 1);
  return { content: 'batches', references, isFull };
}
