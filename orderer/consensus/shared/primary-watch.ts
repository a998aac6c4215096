/**
 * The timers by which a replica comes to suspect its view. pbft/protocol.md §8 lists all that stops, resets or lengthens
 * them, and `synchronizer.ts` decides when suspicions end that view. Timeouts count only the ticks that this replica
 * received, so a starved machine suspects no primary.
 */

import { hasWaitingBatches, isFree } from './batch-pool.ts';
import { countDueTicks, findDecidedBatches } from './due-batches.ts';
import type { Outbox } from './message.ts';
import { hasRoom } from './proposing.ts';
import {
  isViewActive,
  type PooledBatch,
  primaryOf,
  type SharedState,
  type SuspicionCause,
} from './state.ts';
import { suspect } from './synchronizer.ts';
import { isRequestedByQuorum, isUnreachable, timeoutDoublingsMax } from './views.ts';

/** Operators are shown a suspicion until this many view timeouts have passed without a new cause. */
const causeExpiryTimeouts = 8;
/**
 * Durable writes, one after the other, that a decision may have to wait for: payload, pre-prepared
 * and prepared record, each behind a write that is under way; and the same again at its beginning.
 */
const diskWritesPerDecision = 8;

/** A decision takes two rounds of votes, and the view timeout is three times as long. */
const roundsPerTimeout = 6;

/**
 * A due batch must take effect within this share of the view timeout. The rest is for what a faulty primary can add
 * before and after: as a verifier of the batch, and by misleading the replica whose client waits.
 */
const dueShare = 0.8;
/** The primary is reported as slow when `timers.slowPrimary` reaches this. */
export const slowTicksMax = 64;

/** The view timeout T = T₀·2^k, or longer if network or disks are slow. */
export function timeoutTicks({ config, timers }: SharedState): number {
  return Math.max(config.viewTimeoutTicks * 2 ** timers.doublings, timers.measuredTimeout);
}

/**
 * Call once per tick. A slow network would change views forever if the timeout did not follow it. The same holds for
 * a slow disk: those of the other replicas may be as slow, and then another primary would change nothing. Neither
 * measure depends on the primary, or on any f replicas.
 */
export function measureTimeout(state: SharedState, roundTicks: number, diskTicks: number): void {
  const { config, timers } = state;
  const limit = config.viewTimeoutTicks * 2 ** timeoutDoublingsMax;
  timers.measuredTimeout = Math.max(
    Math.min(limit, roundsPerTimeout * roundTicks),
    diskWritesPerDecision * diskTicks,
    timers.measuredTimeout - 1,
  );
}

/** True if there is something that the primary should order. */
export function hasPendingWork(state: SharedState): boolean {
  return !state.isEpochOver && (hasSequenceUnderWay(state) || hasWaitingBatches(state));
}

function hasSequenceUnderWay({ accepted, decided, blockedSequences }: SharedState): boolean {
  return accepted > decided || blockedSequences.size > 0;
}

/** True while `timers.primaryLost` runs. Without a quorum, no other primary could take over. */
function isPrimaryLost(state: SharedState): boolean {
  return (
    state.config.idleTimeoutTicks !== undefined &&
    state.timers.quorumConnected > 0 &&
    isViewActive(state) &&
    isUnreachable(state, primaryOf(state, state.view))
  );
}

/** The reason to suspect the primary of the active view, from this replica's own observations. */
function findSuspicionCause(state: SharedState): SuspicionCause | undefined {
  const { timers, config } = state;
  const primary = primaryOf(state, state.view);
  if (primary === config.self) {
    // A primary that suspects itself ends the view for all, so the timers below are no cause for it.
    return state.recovering || state.view === state.restoredView ? 'restarted' : undefined;
  }
  const timeout = timeoutTicks(state);
  if (hasPendingWork(state) && isUnreachable(state, primary)) return 'disconnected';
  if (timers.primaryLost > (config.idleTimeoutTicks ?? 0)) return 'disconnected';
  if (timers.undecided >= timeout) return 'no progress';
  return timers.oldestDue >= dueShare * timeout ? 'a batch is overdue' : undefined;
}

/**
 * True while this replica cannot judge the primary. If a stable checkpoint is above its last decision, it does not know
 * what has been ordered. If its window is full, or too much is not certified, a correct primary could not propose.
 */
function isPaused(state: SharedState): boolean {
  const { decided, lowWatermark, newestCheckpoint, config } = state;
  return (
    newestCheckpoint.sequence > decided ||
    decided >= lowWatermark + config.window ||
    !hasRoom(state)
  );
}

/** Updates the timers from which causes are derived. Call once per tick. */
function updateTimers(state: SharedState): void {
  const { timers, peers, isEpochOver } = state;
  // A replica that has not reached the primary since its start cannot assess it.
  if (peers[primaryOf(state, state.view)]?.wasConnected !== true) return;
  const isInPause = isPaused(state);
  if (isEpochOver || !hasSequenceUnderWay(state)) timers.undecided = 0;
  else if (!isInPause) timers.undecided++;
  const deadline = dueShare * timeoutTicks(state);
  const decidedBatches = findDecidedBatches(state);
  timers.oldestDue = isEpochOver ? 0 : countDueTicks(state, isInPause, deadline, decidedBatches);

  const isSlow = !isInPause && isNeglectingBatches(state, decidedBatches);
  timers.slowPrimary = Math.max(0, Math.min(slowTicksMax, timers.slowPrimary + (isSlow ? 1 : -1)));
}

/**
 * True if a batch has waited for more than two pace intervals although the primary has few
 * sequences in flight. This is reported as a slow primary, and not a cause for suspicion: a primary
 * under high load looks the same, and the next one may be no faster.
 */
function isNeglectingBatches(state: SharedState, decidedBatches: Set<PooledBatch>): boolean {
  const { pool, accepted, decided, ticks, config } = state;
  if (accepted - decided >= config.depth / 4) return false;
  for (const waiting of pool.waitingByOrigin) {
    for (const batch of waiting) {
      if (decidedBatches.has(batch)) continue;
      if (!isFree(state, batch) || pool.unacknowledged?.has(batch.reference.digest)) continue;
      if (ticks - batch.readyAt > 2 * config.paceTicks + 1) return true;
    }
  }
  return false;
}

/** Call once per tick, before `synchronize`. `ticksPassed`: 1 plus the missed ticks. */
export function watchPrimary(state: SharedState, ticksPassed: number, out: Outbox): void {
  const { timers, peers } = state;
  let connections = 0;
  for (const { connected } of peers) if (connected) connections++;
  timers.quorumConnected = connections >= state.quorum ? timers.quorumConnected + 1 : 0;
  timers.behindCheckpoint =
    state.newestCheckpoint.sequence > state.decided ? timers.behindCheckpoint + 1 : 0;
  timers.primaryLost = isPrimaryLost(state) ? timers.primaryLost + 1 : 0;
  if (!isViewActive(state)) {
    if (isViewLate(state)) suspect(state, state.requestedView, 'the view does not begin', out);
    return;
  }

  updateTimers(state);
  const cause = findSuspicionCause(state);
  if (cause !== undefined) suspect(state, state.view, cause, out);
  timers.unsuspected += ticksPassed;
  const timeout = timeoutTicks(state);
  if (timers.unsuspected >= causeExpiryTimeouts * timeout) state.suspicionCause = undefined;
  if (timers.unsuspected >= 100 * timeout) {
    timers.unsuspected = 0;
    timers.doublings = Math.max(0, timers.doublings - 1);
  }
}

/**
 * Advances the timer of the requested view. True if that view has not begun within T. The timer starts when a
 * quorum requests this view or a higher one, and only entering the view stops it. If the next primary is unreachable
 * and a quorum is connected, the timeout is T/3, and not 0: others may still be connected to that primary and enter
 * its view.
 */
function isViewLate(state: SharedState): boolean {
  const { timers, requestedView } = state;
  if (isRequestedByQuorum(state)) timers.viewChange++;
  const isPrimaryUnreachable =
    3 * timers.viewChange >= timeoutTicks(state) &&
    timers.quorumConnected > 0 &&
    isUnreachable(state, primaryOf(state, requestedView));
  return isPrimaryUnreachable || timers.viewChange >= timeoutTicks(state);
}
