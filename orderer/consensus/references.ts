/** Compares and counts references to batches. */

import type { BatchId, Reference } from './types.ts';

/** False also for an *alias*, which has the digest of a batch, and another number or size. */
export function isSameReference(a: Reference, b: Reference): boolean {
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
export function comesBefore(a: BatchId, b: BatchId): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation < b.incarnation;
  if (a.number !== b.number) return a.number < b.number;
  return a.digest < b.digest;
}

export function countEnvelopes(references: readonly Reference[]): number {
  let envelopes = 0;
  for (const { count } of references) envelopes += count;
  return envelopes;
}
