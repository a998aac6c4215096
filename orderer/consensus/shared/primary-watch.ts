/**
 * Suspicion of the primary, and the timers of view changes (pbft/protocol.md §8). A replica that
 * suspects the primary says so in its status and continues to vote; the view ends when a quorum
 * suspects. The same holds for a view that does not begin, so no replica runs ahead of the others
 * by its own timer. Timeouts count only the ticks that this replica received, so a starved machine suspects
 * no primary. Missed ticks do count for the withdrawal of a suspicion.
 */

import type { View } from '../types.ts';
import { hasWaitingBatches, isFree } from './batch-pool.ts';
import { countDueTicks } from './due-batches.ts';
import { countVotes } from './quorum.ts';
import { isNonVoting } from './rollback-check.ts';
import {
  isViewActive,
  type Peer,
  primaryOf,
  type SharedState,
  type SuspicionCause,
} from './state.ts';
import { countViewRequests, findViewToJoin, isUnreachable, timeoutDoublingsMax } from './views.ts';

/**
 * A suspicion without new cause is withdrawn after this many view timeouts. Otherwise replicas that
 * were busy at different times would add up to a quorum.
 */
const suspicionExpiryTimeouts = 8;
/**
 * Durable writes, one after the other, that a decision may have to wait for: payload, pre-prepared
 * and prepared record, each behind a write that is under way; and the same again at its beginning.
 */
const diskWritesPerDecision = 8;

/** A decision takes two rounds of votes, and the view timeout is three times as long. */
const roundsPerTimeout = 6;

/** A decided sequence must be certified within this many view timeouts. */
export const certificateTimeouts = 4;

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

/**
 * A replica that has left the view cannot return: its view-change promised not to vote there. It left because a
 * quorum suspected the view, so those who have withdrawn their suspicion since then take it up again. A Byzantine
 * replica that only claims to have left moves no one else.
 */
function hasLeftPeerAlone({ peers, view, highestSuspectedView }: SharedState): boolean {
  if (highestSuspectedView < view) return false;
  return peers.some(({ connected, requestedView }) => connected && requestedView > view);
}

/** The reason to suspect the primary of the active view, from this replica's own observations. */
function findSuspicionCause(state: SharedState): SuspicionCause | undefined {
  const { timers, config } = state;
  const primary = primaryOf(state, state.view);
  if (hasLeftPeerAlone(state)) return 'another orderer has left the view';
  if (primary === config.self) {
    // A primary that suspects itself ends the view for all, so the timers below are no cause for it.
    return state.recovering || state.view === state.restoredView ? 'restarted' : undefined;
  }
  const timeout = timeoutTicks(state);
  if (hasPendingWork(state) && isUnreachable(state, primary)) return 'disconnected';
  if (timers.primaryLost > (config.idleTimeoutTicks ?? 0)) return 'disconnected';
  if (timers.noProgress >= timeout) return 'no progress';
  if (timers.oldestDue >= dueShare * timeout) return 'a batch is overdue';
  return timers.uncertified >= certificateTimeouts * timeout ? 'no certificates' : undefined;
}

/** Updates the timers from which causes are derived. Call once per tick. */
function updateTimers(state: SharedState): void {
  const { timers, config, peers } = state;
  timers.undecided = hasSequenceUnderWay(state) ? timers.undecided + 1 : 0;
  // A lagging replica cannot assess the primary. Nor can one that has not reached it yet since its start.
  if (timers.behindCheckpoint > 0 || state.transferTarget > 0) return;
  if (peers[primaryOf(state, state.view)]?.wasConnected !== true) return;

  // Nothing can be proposed until decided sequences are certified. Sequences that are accepted and
  // undecided do not excuse the primary, even if they fill the window.
  const isFull = state.decided >= state.lowWatermark + config.window;
  const lacksRoom = state.uncertifiedBytes >= config.uncertifiedBytesMax;
  const isPaused = state.accepted <= state.decided && (isFull || lacksRoom);
  // A primary that filled the window with sequences without effect is not excused.
  const isExcused = isPaused && (lacksRoom || state.lastEffective > state.lowWatermark);
  if (!hasPendingWork(state)) timers.noProgress = 0;
  else if (!isExcused) timers.noProgress++;
  timers.oldestDue = state.isEpochOver ? 0 : countDueTicks(state, isExcused);

  const isSlow = !isPaused && isNeglectingBatches(state);
  timers.slowPrimary = Math.max(0, Math.min(slowTicksMax, timers.slowPrimary + (isSlow ? 1 : -1)));

  const isUncertified =
    state.assembled > state.certified || state.pendingCheckpoints.some(({ signed }) => signed);
  timers.uncertified = isUncertified ? timers.uncertified + 1 : 0;
}

/**
 * True if a batch has waited for more than two pace intervals although the primary has few
 * sequences in flight. This is reported as a slow primary, and not a cause for suspicion: a primary
 * under high load looks the same, and the next one may be no faster.
 */
function isNeglectingBatches(state: SharedState): boolean {
  const { pool, accepted, decided, ticks, config } = state;
  if (accepted - decided >= config.depth / 4) return false;
  for (const waiting of pool.waitingByOrigin) {
    for (const batch of waiting)
      if (isFree(state, batch) && ticks - batch.readyAt > 2 * config.paceTicks + 1) return true;
  }
  return false;
}

/** Call once per tick, before `countSuspicions`. `ticksPassed`: 1 plus the missed ticks. */
export function watchPrimary(state: SharedState, ticksPassed: number): void {
  const { timers, peers } = state;
  let connections = 0;
  for (const { connected } of peers) if (connected) connections++;
  timers.quorumConnected = connections >= state.quorum ? timers.quorumConnected + 1 : 0;
  timers.behindCheckpoint =
    state.newestCheckpoint.sequence > state.decided ? timers.behindCheckpoint + 1 : 0;
  timers.primaryLost = isPrimaryLost(state) ? timers.primaryLost + 1 : 0;
  if (!isViewActive(state)) {
    if (isViewLate(state)) suspect(state, 'the view does not begin');
    return;
  }

  updateTimers(state);
  const cause = findSuspicionCause(state);
  if (cause !== undefined) suspect(state, cause);
  timers.unsuspected += ticksPassed;
  const timeout = timeoutTicks(state);
  if (timers.unsuspected >= suspicionExpiryTimeouts * timeout) {
    state.suspectedView = Math.min(state.suspectedView, state.view - 1);
  }
  if (timers.unsuspected >= 100 * timeout) {
    timers.unsuspected = 0;
    timers.doublings = Math.max(0, timers.doublings - 1);
  }
}

/**
 * Suspects the requested view, which may be active or not. That lasts until the view ends, or until it is
 * withdrawn. The replica continues to vote.
 */
export function suspect(state: SharedState, cause: SuspicionCause): void {
  if (state.suspectedView < state.requestedView) state.suspicionCause = cause;
  state.suspectedView = state.requestedView;
  state.highestSuspectedView = state.requestedView;
  state.timers.unsuspected = 0;
}

/**
 * Counts the suspicions of the requested view: f+1 make this replica suspect too, and a quorum ends
 * the view. Returns the view to request, if any.
 */
export function countSuspicions(state: SharedState): View | undefined {
  const { config, requestedView: view } = state;
  const joined = findViewToJoin(state);
  if (joined !== undefined && !isNonVoting(state)) return joined;
  if (!isViewActive(state) && countViewRequests(state, view) < state.quorum) return joined;
  const primary = primaryOf(state, view);
  let others = 0;
  let hasPrimaryGivenUp = primary === config.self && state.suspectedView >= view;
  for (let replica = 0; replica < config.n; replica++) {
    const peer = state.peers[replica] as Peer;
    const isSuspecting = peer.suspectedView >= view || peer.requestedView > view;
    if (replica === config.self || !isSuspecting) continue;
    others++;
    hasPrimaryGivenUp ||= replica === primary;
  }
  // If the primary itself suspects, all others do.
  if (hasPrimaryGivenUp || others >= state.weakQuorum) suspect(state, 'others suspect the primary');
  const own = state.suspectedView >= view ? 1 : 0;
  return others + own >= state.quorum ? view + 1 : joined;
}

/**
 * Advances the timer of the requested view. True if that view has not begun within T. The timer runs while a
 * quorum requests this view or a higher one, and stops when f+1 replicas have entered it: they will
 * send the new-view. If the next primary is unreachable and a quorum is connected, the timeout is T/3, and
 * not 0: others may still be connected to that primary and enter its view.
 */
function isViewLate(state: SharedState): boolean {
  const { timers, requestedView, peers, config } = state;
  const isInView = (replica: number): boolean =>
    (peers[replica]?.status?.view ?? 0) >= requestedView;
  const hasBegun = countVotes(config.n, true, isInView) >= state.weakQuorum;
  const isRequested = countViewRequests(state, requestedView) >= state.quorum && !hasBegun;
  timers.viewChange = isRequested ? timers.viewChange + 1 : 0;
  const isPrimaryUnreachable =
    3 * timers.viewChange >= timeoutTicks(state) &&
    timers.quorumConnected > 0 &&
    isUnreachable(state, primaryOf(state, requestedView));
  return isPrimaryUnreachable || timers.viewChange >= timeoutTicks(state);
}
