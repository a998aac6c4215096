/**
 * The pool of ready batches: held here and valid. A replica votes only for proposals of ready
 * batches. A primary proposes them in rotation over the origins, the lowest number of each first
 * (pbft/protocol.md §3.5). The input `ready` adds batches; `assembled` reports those that took effect or
 * never will.
 */

import type { ReplicaConfig } from '../config.ts';
import { comesBefore, isSameReference } from '../references.ts';
import type { Proposal, Reference, Sequence } from '../types.ts';
import { restartDueTime } from './due-batches.ts';
import type { BatchPool, PooledBatch, SharedState } from './state.ts';

/**
 * Maximum number of waiting batches of one origin. Batches that can take effect are within W of the
 * highest number ordered, in two incarnations (pbft/protocol.md §4). More of them wait only if a
 * Byzantine origin gives several batches the same number.
 */
function waitingBatchesMax(config: ReplicaConfig): number {
  return 4 * config.window;
}

export function fitsInBlock(
  config: ReplicaConfig,
  references: number,
  envelopes: number,
  bytes: number,
): boolean {
  const { referencesMax, blockEnvelopesMax, blockBytesMax } = config;
  // A single batch that exceeds the limit makes a block of its own.
  const isSmall = references === 1 || bytes <= blockBytesMax;
  return references <= referencesMax && envelopes <= blockEnvelopesMax && isSmall;
}

/** Undefined also if the reference is an *alias*: it has the digest of a batch, and another number or size. */
function findBatch({ batches }: BatchPool, reference: Reference): PooledBatch | undefined {
  const batch = batches.get(reference.digest);
  return batch !== undefined && isSameReference(batch.reference, reference) ? batch : undefined;
}

/**
 * True if the batch is in no proposal that may still order it. A replica can have accepted another proposal for a
 * sequence than the one that was decided, so every assembled sequence frees all batches that were accepted for it.
 */
export function isFree({ assembled }: SharedState, { sequence }: PooledBatch): boolean {
  return sequence <= assembled;
}

/**
 * Returns the place of a new batch in the queue of its origin. The batches behind it get a new deadline: a faulty
 * origin could give one batch to the backups, and keep a correct primary busy with ever more that come before it. A
 * correct origin sends its batches in order, so a faulty primary gains nothing by this.
 */
function overtake(queue: readonly PooledBatch[], reference: Reference): number {
  let index = queue.length;
  while (index > 0 && comesBefore(reference, queue[index - 1]!.reference))
    restartDueTime(queue[--index]!);
  return index;
}

/** `sequence`: that of an accepted proposal that references the batch, or 0. */
export function addBatch(
  state: SharedState,
  reference: Reference,
  content: PooledBatch['content'],
  sequence: Sequence,
): void {
  const { config, pool } = state;
  const queue = pool.waitingByOrigin[reference.origin];
  if (queue === undefined || pool.batches.has(reference.digest)) return;
  const { origin, number } = reference;
  if (!fitsInBlock(config, 1, reference.count, reference.bytes)) {
    config.trace?.('batch ignored', { reason: 'too large for a block', origin, number });
    return;
  }
  const index = overtake(queue, reference);
  const readyAt = state.ticks;
  const batch = {
    reference,
    content,
    sequence,
    ordered: false,
    readyAt,
    dueTicks: 0,
    firstPausedAt: undefined,
    lifetimeFrom: undefined,
  };
  if (index === queue.length) queue.push(batch);
  else queue.splice(index, 0, batch);
  pool.batches.set(reference.digest, batch);
  // Drop the batch that would be proposed last. If others order it, `fetch` requests it again.
  if (queue.length > waitingBatchesMax(config)) {
    const last = queue.pop()!.reference;
    pool.batches.delete(last.digest);
    const reason = 'too many batches of its origin wait';
    config.trace?.('batch dropped', { reason, origin, number: last.number });
  }
}

/** Those of the references whose batches are not ready here for a proposal with this content. */
export function findMissing(
  { pool }: SharedState,
  content: Proposal['content'],
  references: readonly Reference[],
): Reference[] {
  const missing: Reference[] = [];
  for (const reference of references) {
    const batch = pool.batches.get(reference.digest);
    const isReady = batch?.content === content && isSameReference(batch.reference, reference);
    if (!isReady) missing.push(reference);
  }
  return missing;
}

/** Marks these batches as accepted in a sequence. */
export function assignSequence(
  { pool }: SharedState,
  references: readonly Reference[],
  sequence: Sequence,
): void {
  for (const reference of references) {
    const batch = findBatch(pool, reference);
    if (batch !== undefined) batch.sequence = sequence;
  }
}

/** At the start of a view: frees the batches of undecided sequences, to be proposed again. */
export function freeUndecided({ pool, decided }: SharedState): void {
  for (const batch of pool.batches.values()) if (batch.sequence > decided) batch.sequence = 0;
}

function removeFromQueue(pool: BatchPool, batch: PooledBatch): void {
  const queue = pool.waitingByOrigin[batch.reference.origin]!;
  if (queue[0] === batch) queue.shift();
  else if (queue.includes(batch)) queue.splice(queue.indexOf(batch), 1);
}

/** Call when these batches took effect. */
export function markOrdered({ pool }: SharedState, references: readonly Reference[]): void {
  for (const reference of references) {
    const batch = pool.batches.get(reference.digest);
    const queue = pool.waitingByOrigin[reference.origin] ?? [];
    // Batches of other incarnations may have had to wait for this one: later ones for their turn, earlier ones for its register.
    for (const waiting of queue)
      if (waiting.reference.incarnation !== reference.incarnation) restartDueTime(waiting);
    if (batch === undefined) overtake(queue, reference);
    if (batch === undefined || batch.ordered) continue;
    batch.ordered = true;
    removeFromQueue(pool, batch);
  }
}

/** Removes batches that took effect below a stable checkpoint: no `ready` repeats them. */
export function forgetOrdered({ pool }: SharedState, references: readonly Reference[]): void {
  for (const { digest } of references) {
    if (pool.batches.get(digest)?.ordered) pool.batches.delete(digest);
  }
}

/** Removes batches that can no longer take effect. */
export function dropBatches({ pool }: SharedState, references: readonly Reference[]): void {
  for (const reference of references) {
    const batch = findBatch(pool, reference);
    if (batch === undefined) continue;
    removeFromQueue(pool, batch);
    pool.batches.delete(reference.digest);
  }
}

export function hasWaitingBatches({ pool }: SharedState): boolean {
  for (const waiting of pool.waitingByOrigin) if (waiting.length > 0) return true;
  return false;
}

/** True if a batch waits that is in no proposal. */
export function hasFreeBatches(state: SharedState): boolean {
  for (const waiting of state.pool.waitingByOrigin)
    for (const batch of waiting) if (isFree(state, batch)) return true;
  return false;
}

/** Number of envelopes in the batches that are in no proposal. */
export function countFreeEnvelopes(state: SharedState): number {
  let count = 0;
  for (const waiting of state.pool.waitingByOrigin)
    for (const batch of waiting) if (isFree(state, batch)) count += batch.reference.count;
  return count;
}

type Selection = {
  readonly content: PooledBatch['content'];
  readonly references: readonly Reference[];
  /** True if no further batch fits. */
  readonly isFull: boolean;
};

/** Selects the batches of the next proposal. A config batch is proposed alone. */
export function selectBatches(state: SharedState): Selection {
  const { config, pool } = state;
  const n = pool.waitingByOrigin.length;
  const free = pool.waitingByOrigin.map((list) => list.filter((batch) => isFree(state, batch)));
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
