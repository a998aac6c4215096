/**
 * Bounds how long a primary can make a batch wait (pbft/protocol.md §8). The first ready batches of each origin are
 * *due*: as many as are that origin's share of one block. A due batch must take effect within the view timeout,
 * whether or not it is in a proposal. So a primary gains nothing by proposing a batch and holding back its vote, by
 * serving an origin drop by drop, or by skipping one batch.
 *
 * The batches behind the due ones have no deadline yet. Under more load than the orderers can take they wait
 * longer, and no other primary would change that. A backup cannot tell such load from a primary that orders no more
 * than is due, so the bound holds only for an origin whose waiting batches fit into its share.
 *
 * A primary is blamed only for what it can have. So the time of a batch stands still while too few replicas
 * acknowledge it (`payload/batch-life.ts`), and begins again when an earlier one of its origin appears, or one of
 * another incarnation takes effect (`batch-pool.ts`).
 *
 * Its time also stands still in a *pause*, in which this replica cannot judge the primary. But a primary can cause pauses:
 * with a flood of other sequences, it keeps the window full or a backup behind. So they excuse it only until the order has
 * passed the batch by more sequences than a correct primary needs to reach it.
 *
 * After a stale batch, the deadline is also counted in blocks (`speed-limit.ts`).
 */

import { isSameReference } from '../references.ts';
import { isHeldBack, measurePassedShare } from './speed-limit.ts';
import { findSlot, type PooledBatch, type SharedState } from './state.ts';

/**
 * An origin seals at most one small batch in a tick, so this is more than it seals within the default view
 * timeout.
 */
const dueBatchesMax = 32;

/** Call once per tick. Returns the most ticks for which a batch has been due, or the same share of `deadline` in blocks. */
export function countDueTicks(
  state: SharedState,
  isPaused: boolean,
  deadline = 0,
  decidedBatches = findDecidedBatches(state),
): number {
  const { config, pool, decided, newestCheckpoint } = state;
  // The others may be half a window beyond the newest checkpoint. From there, a correct primary empties its pipeline, and
  // serves every origin twice.
  const sequencesMax = config.window / 2 + config.depth + 2 * config.n;
  // Idle origins need no share. But none gets more than half, because a block of large batches may be full with that.
  const busyOrigins = pool.waitingByOrigin.filter((waiting) => waiting.length > 0);
  const shares = Math.max(2, busyOrigins.length);
  let longest = 0;
  for (const waiting of busyOrigins) {
    let isNext = true;
    for (const batch of dueBatchesOf(state, waiting, shares)) {
      if (pool.unacknowledged?.has(batch.reference.digest)) continue;
      if (isPaused) batch.firstPausedAt ??= Math.max(decided, newestCheckpoint.sequence);
      const isExcused = isPaused && decided - (batch.firstPausedAt as number) < sequencesMax;
      if (decidedBatches.has(batch)) continue;
      if (!isExcused && !isHeldBack(state)) batch.dueTicks++;
      if (!isNext) batch.lifetimeFrom = undefined;
      const passedShare = isNext ? measurePassedShare(state, batch) : 0;
      longest = Math.max(longest, batch.dueTicks, isExcused ? 0 : passedShare * deadline);
      isNext = false;
    }
  }
  return longest;
}

/**
 * The batches that a decision names and that are not assembled yet, so that the rest is the work of this replica. The sequence
 * for which it has accepted a batch says nothing about that. The primary may have given the others another proposal, which was
 * decided. And the others may have decided the batch before this replica had it.
 */
export function findDecidedBatches(state: SharedState): Set<PooledBatch> {
  const batches = new Set<PooledBatch>();
  for (let sequence = state.assembled + 1; sequence <= state.decided; sequence++)
    for (const named of findSlot(state, sequence)?.decision?.references ?? []) {
      const batch = state.pool.batches.get(named.digest);
      if (batch !== undefined && isSameReference(named, batch.reference)) batches.add(batch);
    }
  return batches;
}

/**
 * Each incarnation has due batches of its own, because those of an earlier one may never be acknowledged. They are
 * within one window of numbers, so they use different registers, and this replica can offer all of them at once.
 */
function* dueBatchesOf(
  { config }: SharedState,
  waiting: readonly PooledBatch[],
  shares: number,
): Generator<PooledBatch> {
  const countMax = Math.min(dueBatchesMax, config.referencesMax);
  let first = waiting[0]!.reference;
  let [count, envelopes, bytes] = [0, 0, 0];
  for (const batch of waiting) {
    const { reference } = batch;
    if (reference.incarnation !== first.incarnation) {
      first = reference;
      count = envelopes = bytes = 0;
    }
    if (count >= countMax || reference.number >= first.number + config.window) continue;
    if (shares * envelopes >= config.blockEnvelopesMax) continue;
    if (shares * bytes >= config.blockBytesMax) continue;
    yield batch;
    count++;
    envelopes += reference.count;
    bytes += reference.bytes;
  }
}

/** Call when another primary takes over. */
export function resetDueTicks({ pool, ticks }: SharedState): void {
  for (const batch of pool.batches.values()) {
    batch.readyAt = ticks;
    restartDueTime(batch);
  }
}

export function restartDueTime(batch: PooledBatch): void {
  batch.dueTicks = 0;
  batch.firstPausedAt = batch.lifetimeFrom = undefined;
}
