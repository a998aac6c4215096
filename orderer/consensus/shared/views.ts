/** Requesting and entering a view (pbft/protocol.md §8). Each protocol sends its own messages for both. */

import type { ReplicaId, Sequence, View } from '../types.ts';
import { freeUndecided } from './batch-pool.ts';
import { resetDueTicks } from './due-batches.ts';
import { assert } from './invariants.ts';
import { nonVotingReason } from './rollback-check.ts';
import { renewSpeedLimit } from './speed-limit.ts';
import { isSkipped, isViewActive, primaryOf, type SharedState } from './state.ts';

/** Maximum number of times that the view timeout is doubled. */
export const timeoutDoublingsMax = 6;

/**
 * True if the connection to this replica is lost. A replica that was never connected since our own
 * start may still be starting: it counts as lost 2T₀ after a quorum is connected.
 */
export function isUnreachable({ config, peers, timers }: SharedState, replica: ReplicaId): boolean {
  const { connected, wasConnected } = peers[replica]!;
  if (connected || replica === config.self) return false;
  return wasConnected || timers.quorumConnected >= 2 * config.viewTimeoutTicks;
}

/** Stops voting in the views below this one. False if this replica does not vote at all. */
export function requestView(state: SharedState, view: View): boolean {
  const { timers, config } = state;
  // Such a replica requests no views. It enters those that the others begin.
  const nonVoting = nonVotingReason(state);
  if (nonVoting !== undefined) {
    config.trace?.('view change not requested', { reason: nonVoting, view });
    return false;
  }
  assert(view > state.requestedView, 'the requested view only rises');
  // If a view did not begin because its primary is down, a longer timeout would not have helped.
  const lackedPrimary =
    !isViewActive(state) && isUnreachable(state, primaryOf(state, state.requestedView));
  if (!lackedPrimary && !isSkipped(state, view - 1))
    timers.doublings = Math.min(timers.doublings + 1, timeoutDoublingsMax);
  state.requestedView = view;
  timers.viewChange = 0;
  state.peers[config.self]!.requestedView = view;
  return true;
}

/**
 * A view that has not begun is not suspected before this is true. In `hybrid`, a Byzantine replica could otherwise take
 * one correct replica from view to view by suspicions alone, which are not signed, and the others could not follow.
 */
export function isRequestedByQuorum(state: SharedState): boolean {
  return countViewRequests(state, state.requestedView) >= state.quorum;
}

/** The number of replicas that request this view or a higher one. */
export function countViewRequests({ peers }: SharedState, view: View): number {
  let requests = 0;
  for (const { requestedView } of peers) if (requestedView >= view) requests++;
  return requests;
}

/** `inherited`: the highest sequence that the view takes over from earlier ones. */
export function beginView(state: SharedState, view: View, inherited: Sequence): void {
  const { timers } = state;
  assert(view > state.view, 'the view only rises');
  state.view = view;
  state.requestedView = Math.max(state.requestedView, view);
  state.peers[state.config.self]!.requestedView = state.requestedView;
  state.proposed = 0;
  state.accepted = Math.max(state.decided, inherited);
  freeUndecided(state);
  renewSpeedLimit(state, inherited);
  timers.viewChange = 0;
  timers.undecided = 0;
  timers.oldestDue = 0;
  timers.slowPrimary = 0;
  resetDueTicks(state);
}
