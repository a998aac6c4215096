/** Finds out why the order stands still, for the debug log only (`Trace`). Changes nothing in the state. */

import { hasPendingWork } from '../shared/primary-watch.ts';
import { nonVotingReason } from '../shared/rollback-check.ts';
import { isViewActive, primaryOf } from '../shared/state.ts';
import type { Replica } from './state.ts';

/** Call once per status interval: explains why nothing was decided since the last status. */
export function explainStandstill(state: Replica): void {
  const { config, decided, lastStatus, requestedView: view } = state;
  if (config.trace === undefined || lastStatus?.decided !== decided || !hasPendingWork(state))
    return;
  const replica = primaryOf(state, view);
  config.trace('nothing decided', {
    reason: findReason(state),
    replica,
    view,
    sequence: decided + 1,
  });
}

function findReason(state: Replica): string {
  const { decided } = state;
  if (state.transferTarget > 0) return 'a state transfer is running';
  if (state.missingLinks.size > 0) return 'links are missing';
  if (state.proof.sequence > decided) return 'the decision cannot be applied yet';
  if (state.call !== undefined) return 'the counter has not answered';
  if (!isViewActive(state)) return 'the view has not begun';
  if (state.highest.sequence <= decided) return 'the primary has not voted';
  return nonVotingReason(state) ?? 'too few replicas voted';
}
