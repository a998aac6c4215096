/**
 * Detects a primary that orders the batches of some origins and neglects those of others
 * (pbft/protocol.md §8). Only batches that are in no proposal count: the others wait for votes, not for
 * the primary. `suspicion.ts` asks for the cause in every tick.
 */

import type { Reference, Sequence } from '../types.ts';
import { comesBefore } from './batch-pool.ts';
import type { FairnessStats, PooledBatch, SharedState, SuspicionCause } from './state.ts';

/** Maximum lead, in ordered batches, of one origin over another that has a batch waiting. */
const surplusBatchesMax = 16;

/** Call once per tick. `isPaused`: nothing could be proposed in it. `timeout`: T. */
export function countWaitingTicks(state: SharedState, isPaused: boolean, timeout: number): void {
  const { fairness, pool, ticks } = state;
  for (let origin = 0; origin < fairness.length; origin++) {
    const stats = fairness[origin] as FairnessStats;
    const { highestOrdered } = stats;
    let isWaiting = false;
    let isLate = false;
    stats.overtakenTicks = 0;
    for (const batch of pool.waitingByOrigin[origin] as PooledBatch[]) {
      if (batch.sequence !== 0) continue;
      isWaiting = true;
      isLate ||= ticks - batch.readyAt >= timeout;
      if (highestOrdered === undefined || !comesBefore(batch.reference, highestOrdered)) continue;
      if (!isPaused) batch.overtakenTicks++;
      stats.overtakenTicks = Math.max(stats.overtakenTicks, batch.overtakenTicks);
    }
    if (!isWaiting) stats.waitingTicks = 0;
    else if (!isPaused) stats.waitingTicks++;
    if (isLate && stats.comparedAbove === 0)
      stats.comparedAbove = state.accepted + state.config.depth;
    if (!isLate && stats.comparedAbove !== 0) {
      stats.comparedAbove = 0;
      stats.surplus.fill(0);
    }
  }
}

/** Call when these batches took effect in a sequence. */
export function countOrdered(
  { fairness, pool }: SharedState,
  sequence: Sequence,
  effective: readonly Reference[],
): void {
  for (const reference of effective) {
    const { origin } = reference;
    const ownStats = fairness[origin] as FairnessStats;
    ownStats.waitingTicks = 0;
    if (ownStats.highestOrdered === undefined || comesBefore(ownStats.highestOrdered, reference))
      ownStats.highestOrdered = reference;
    const next = (pool.waitingByOrigin[origin] as PooledBatch[]).find(
      (batch) => batch.sequence === 0,
    );
    const isInTurn = next === undefined || comesBefore(reference, next.reference);
    for (const stats of fairness) {
      if (stats.comparedAbove === 0 || sequence <= stats.comparedAbove) continue;
      if (stats === ownStats) decrementAll(stats.surplus);
      // A later batch of the same origin can overtake one that waits, too.
      if (stats !== ownStats || !isInTurn)
        stats.surplus[origin] = (stats.surplus[origin] as number) + 1;
    }
  }
}

function decrementAll(surplus: number[]): void {
  surplus.forEach((batches, origin) => {
    surplus[origin] = Math.max(0, batches - 1);
  });
}

/** The reason to suspect the primary of unfairness, if there is one. */
export function unfairnessCause(
  { fairness }: SharedState,
  timeout: number,
): SuspicionCause | undefined {
  for (const { waitingTicks, overtakenTicks, surplus } of fairness) {
    if (waitingTicks >= timeout) return 'batches of an orderer are not proposed';
    if (overtakenTicks >= timeout) return 'a later batch was ordered first';
    for (const batches of surplus)
      if (batches > surplusBatchesMax) return 'an orderer is served less than the others';
  }
  return undefined;
}

/** Call after a view change or a state transfer: both invalidate the measurements. */
export function resetFairness({ fairness, pool, ticks }: SharedState): void {
  for (const stats of fairness) {
    stats.waitingTicks = 0;
    stats.comparedAbove = 0;
    stats.surplus.fill(0);
  }
  for (const batch of pool.batches.values()) {
    batch.readyAt = ticks;
    batch.overtakenTicks = 0;
  }
}
