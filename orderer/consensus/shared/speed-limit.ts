/**
 * Keeps the chain from outrunning a batch (pbft/protocol.md §4).
 *
 * A batch can turn *stale* when the chain has grown by a duplicate window since its origin admitted the envelopes. It
 * then takes effect without them, and the origin admits them again. A faulty primary could repeat that for ever: it
 * floods the chain with blocks, and then orders the waiting batch just before its deadline. Backups cannot blame it for
 * a stale batch, because a faulty origin makes those at will.
 *
 * So nobody is blamed. Instead, replicas vote more slowly for some time after a stale batch. Each batch can then reach a correct
 * primary within its *lifetime*, the blocks that may pass before it is stale. So a primary must order the next batch with its
 * envelopes, or is suspected for it. With the default settings, the limit is about 290,000 envelopes a second.
 *
 * A correct primary keeps a closer limit than the backups. Its proposals would otherwise queue up at them, and each new batch
 * would miss its deadline behind those.
 *
 * Under the limit, a clock alone cannot judge the primary. A correct one may need more blocks to reach a batch than the limit
 * lets pass within a view timeout. And a backup with a long timeout would still be waiting when faster ones have let the batch
 * turn stale. So time stands still while the limit holds the order back, and a batch is also overdue when most of its lifetime
 * has passed. A correct primary serves the origins in turn, so that is measured only for the next batch of each.
 */

import type { ReplicaConfig } from '../config.ts';
import type { Sequence } from '../types.ts';
import { isViewActive, type PooledBatch, primaryOf, type SharedState } from './state.ts';

/**
 * Under the limit, the lifetime of a batch lasts this long, or this many measured timeouts if that is longer. The setting
 * `viewTimeoutMs` does not count: it may be ten minutes, and the channel would then all but stop.
 */
const lifetime = { ms: 450, timeouts: 3 };
/** However short that lifetime is, this many blocks may pass in that time. A correct primary needs them for its deadlines. */
const lifetimeBlocksMin = 12;
/** The share of a lifetime that may be used up or in flight. */
const burstShare = { primary: 1 / 6, backup: 1 / 3 };
/** A batch is overdue after this share of its lifetime. The rest is for its way from the origin. */
const overdueShare = 3 / 4;
/** Backups keep the limit for this many view timeouts after a stale batch, and a primary twice as long. */
const durationTimeouts = 64;

const durationTicks = ({ config }: SharedState) => durationTimeouts * config.viewTimeoutTicks;
const isPrimary = (state: SharedState) => primaryOf(state, state.view) === state.config.self;

/** True while backups keep the limit, as far as this replica knows. */
export const hasRecentStaleBatch = (state: SharedState): boolean =>
  state.speedLimit.ticksLeft > durationTicks(state);

const hasLargeDuplicateWindow = ({ duplicateWindow = 0, blockEnvelopesMax }: ReplicaConfig) =>
  duplicateWindow >= lifetimeBlocksMin * blockEnvelopesMax;

/**
 * The number of blocks that can pass a batch before it may be stale: those that fill the duplicate window. If they are too
 * few, the limit only keeps the batch above the horizon, which lies W blocks back. A copy of one envelope can then still
 * make it stale, but only once for each envelope (`admission/resubmission.ts`).
 */
function lifetimeBlocks(config: ReplicaConfig): number {
  const { duplicateWindow = 0, blockEnvelopesMax, pruning, window } = config;
  if (hasLargeDuplicateWindow(config)) return duplicateWindow / blockEnvelopesMax;
  return pruning === 'allowed' ? Math.max(8, window) : Number.POSITIVE_INFINITY;
}

/** Call when a sequence with a stale batch is assembled. Backups spare what a correct primary has proposed by then. */
export function beginSpeedLimit(state: SharedState): void {
  const { speedLimit, decided, config } = state;
  if (!Number.isFinite(lifetimeBlocks(config))) return;
  if (!hasRecentStaleBatch(state)) speedLimit.above = decided + config.depth;
  speedLimit.ticksLeft = 2 * durationTicks(state);
}

/** Call after a state transfer, which may have skipped a stale batch. This replica keeps the limit if it becomes primary. */
export function assumeSpeedLimit(state: SharedState): void {
  state.speedLimit.ticksLeft = Math.max(state.speedLimit.ticksLeft, durationTicks(state));
}

/** Call when a view begins. Its primary has not chosen the sequences that it inherits, and owes nothing for earlier ones. */
export function renewSpeedLimit({ speedLimit }: SharedState, inherited: Sequence): void {
  speedLimit.above = Math.max(speedLimit.above, inherited);
  speedLimit.usedBlocks = 0;
}

/** False if this replica is neither to propose the sequence nor to vote for it yet. */
export function isWithinSpeedLimit(state: SharedState, sequence: Sequence): boolean {
  const { ticksLeft, above, usedBlocks } = state.speedLimit;
  if (ticksLeft === 0 || !isViewActive(state)) return true;
  const share = (usedBlocks + sequence - state.decided) / lifetimeBlocks(state.config);
  if (isPrimary(state)) return share <= burstShare.primary;
  return !hasRecentStaleBatch(state) || sequence <= above || share <= burstShare.backup;
}

/** Call for each decision under the limit, with the number of its envelopes. */
export function useSpeedLimit(
  { speedLimit, decided, config }: SharedState,
  envelopes: number,
): void {
  if (decided <= speedLimit.above) return;
  const blocks = hasLargeDuplicateWindow(config) ? envelopes / config.blockEnvelopesMax : 1;
  // The others may decide faster without this replica. If they then need its vote, it must not make up for all that.
  const blocksMax = burstShare.backup * lifetimeBlocks(config);
  speedLimit.usedBlocks = Math.min(speedLimit.usedBlocks + blocks, blocksMax);
  speedLimit.passedBlocks += blocks;
}

/** True while the order runs as fast as the limit allows. */
export const isHeldBack = (state: SharedState): boolean =>
  state.speedLimit.usedBlocks > 0 && hasRecentStaleBatch(state);

/**
 * Call in each tick for the next batch of an origin. Returns how much of the blocks that may pass it have done so; at 1 it is
 * overdue. A burst just before its arrival counts too, because its origin has not seen those blocks.
 */
export function measurePassedShare(state: SharedState, batch: PooledBatch): number {
  const { passedBlocks, usedBlocks } = state.speedLimit;
  if (!hasRecentStaleBatch(state)) return 0;
  batch.lifetimeFrom ??= passedBlocks - usedBlocks;
  return (passedBlocks - batch.lifetimeFrom) / (overdueShare * lifetimeBlocks(state.config));
}

/**
 * Call once per tick. A backup that measures a slow network must let less pass in each tick, because batches take longer to
 * arrive. A primary does not know what the backups measure.
 */
export function refillSpeedLimit(state: SharedState, ticksPassed: number): void {
  const { speedLimit, config, timers } = state;
  if (speedLimit.ticksLeft === 0) return;
  speedLimit.ticksLeft = Math.max(0, speedLimit.ticksLeft - ticksPassed);
  const measuredTicks = isPrimary(state) ? 0 : lifetime.timeouts * timers.measuredTimeout;
  const lifetimeTicks = Math.max(lifetime.ms / (config.tickMs ?? 10), measuredTicks);
  const blocks = Math.max(lifetimeBlocksMin, lifetimeBlocks(config));
  const refill = (ticksPassed * blocks) / lifetimeTicks;
  speedLimit.usedBlocks =
    speedLimit.ticksLeft > 0 ? Math.max(0, speedLimit.usedBlocks - refill) : 0;
}
