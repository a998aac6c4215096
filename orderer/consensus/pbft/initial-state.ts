/** The state with which a replica enters an epoch. A restart uses `restore.ts`. */

import { initialSharedState, listOf } from '../shared/initial-state.ts';
import type { CheckpointCertificate } from '../types.ts';
import type { CoreConfig } from './config.ts';
import type { Replica, Slot } from './state.ts';

/** `certificate`: the checkpoint of ledger and channel state; sequence 0 for a new channel. */
export function initialState(
  config: CoreConfig,
  { certificate }: { readonly certificate: CheckpointCertificate },
): Replica {
  const { n, window } = config;
  const { sequence } = certificate;
  const none = (): undefined => undefined;
  return {
    lastLearned: sequence,
    newView: undefined,
    evidence: [],
    chosenAbove: 0,
    chosenTo: 0,
    viewChanges: listOf(n, none),
    newViews: listOf(n, none),
    newViewRejectedAt: listOf(n, () => -1),
    viewChangeRequestAt: listOf(n, () => 0),
    referencedViewChanges: new Map(),
    draft: undefined,
    boards: listOf(window, () => ({
      prePrepares: listOf(n, none),
      prepares: listOf(n, none),
      commits: listOf(n, none),
    })),
    fastPath: { isFaster: false, lateTicks: 0, pausedTo: 0, decisions: 0 },
    ...initialSharedState<CoreConfig, Slot>(config, certificate),
  };
}
