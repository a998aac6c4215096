/** Bugs by which the claim of a liar keeps correct replicas from a common view. */
import type { Mutant } from './mutant.ts';

const shared = 'orderer/consensus/shared';

const keepNewViewBySigner = {
  file: 'orderer/consensus/pbft/step',
  was: 'onNewView(state, from, message)',
  becomes: 'onNewView(state, message.view % state.config.n, message)',
};

const stopTimerAfter = (statuses: string) => ({
  file: `${shared}/primary-watch`,
  was: 'timers.viewChange++;',
  becomes: `timers.viewChange = state.peers.filter(({ status }) => status?.view >= requestedView).length >= ${statuses} ? 0 : timers.viewChange + 1;`,
});

export const viewSyncBugs: readonly Mutant[] = [
  {
    id: 'M340',
    bug: 'V1: keeps one new-view for each signer, and lets f+1 statuses stop the timer of a view',
    ...keepNewViewBySigner,
    also: [stopTimerAfter('state.weakQuorum')],
    tests: ['simulation/view-sync'],
  },
  {
    id: 'M341',
    bug: 'keeps one new-view for each signer',
    ...keepNewViewBySigner,
    tests: ['consensus/view-sync'],
  },
  {
    id: 'M342',
    bug: 'lets one status stop the timer of a view',
    ...stopTimerAfter('1'),
    tests: ['consensus/view-sync'],
  },
  {
    id: 'M343',
    bug: 'V8: forgets its suspicion in a restart',
    file: 'orderer/recovery/journal-replay',
    was: '!isSuspicion && ',
    becomes: '',
    tests: ['simulation/view-sync'],
  },
  {
    id: 'M344',
    bug: "counts the primary's suspicion before a quorum requests its view",
    file: `${shared}/synchronizer`,
    was: '!isRequestedByQuorum(state)',
    becomes: 'false',
    tests: ['consensus/view-sync'],
  },
  {
    id: 'M345',
    bug: 'V2: makes the first consenter the primary of every new epoch',
    file: 'orderer/epoch/restart-pace',
    was: 'isRotating && isRestart',
    becomes: 'false',
    tests: ['simulation/epoch-flood'],
  },
  {
    id: 'M346',
    bug: 'never checks the limit on epochs',
    file: 'orderer/channel/proposed-configs',
    was: 'findRestartObstacle(configs.upTo(epoch.config.block), next, timeMs)',
    becomes: 'undefined',
    tests: ['simulation/epoch-flood'],
  },
  {
    id: 'M347',
    bug: 'continues a vote from a view that the epoch skips',
    file: 'orderer/consensus/two-phase/voting',
    was: ' && !isForbidden(report)',
    becomes: '',
    tests: ['consensus/skipped-views'],
  },
];
