/**
 * Finds out why the order stands still, for the debug log only (`Trace`). Changes nothing in the
 * state.
 */

import { hasPendingWork } from '../shared/primary-watch.ts';
import { findSlot, isViewActive, primaryOf } from '../shared/state.ts';
import { countViewRequests } from '../shared/views.ts';
import { countEqualVotes } from './board.ts';
import { boardOf } from './slot.ts';
import type { Registers, Replica } from './state.ts';

/** Call once per status interval: explains why nothing was decided since the last status. */
export function explainStandstill(state: Replica): void {
  const { config, decided, lastStatus, quorum, requestedView, view } = state;
  const { trace } = config;
  if (trace === undefined || lastStatus?.decided !== decided || !hasPendingWork(state)) return;
  if (!isViewActive(state)) {
    const requests = countViewRequests(state, requestedView);
    const reason =
      requests < quorum ? 'too few replicas request it' : 'no valid new-view was received';
    const replica = primaryOf(state, requestedView);
    trace('view not entered', { reason, replica, view: requestedView, requests });
    return;
  }
  const sequence = decided + 1;
  const slot = findSlot(state, sequence);
  const digest = slot?.acceptedView === view ? slot.accepted : undefined;
  const count = (registers: Registers): number =>
    digest === undefined ? 0 : countEqualVotes(registers, { view, sequence, digest });
  const prepares = count(boardOf(state, sequence).prepares);
  const commits = count(boardOf(state, sequence).commits);
  let reason = 'too few COMMIT votes';
  if (state.transferTarget > 0) reason = 'a state transfer is running';
  else if (digest === undefined) reason = 'no proposal was accepted';
  else if (prepares < quorum) reason = 'too few PREPARE votes';
  else if (slot?.decided !== undefined) reason = 'the decision cannot be applied yet';
  const replica = primaryOf(state, view);
  trace('nothing decided', { reason, replica, view, sequence, prepares, commits });
}
