/** Bugs by which a liar stops a timer, ends the view of a correct primary, or keeps a correct replica out. */
import type { Mutant } from './mutant.ts';

const shared = 'orderer/consensus/shared';

export const stalledOrderBugs: readonly Mutant[] = [
  {
    id: 'M620',
    bug: 'watches no batch while it lags',
    file: `${shared}/primary-watch`,
    was: 'countDueTicks(state, true)',
    becomes: '0',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M621',
    bug: 'begins the time of a due batch again after a state transfer',
    file: `${shared}/catch-up`,
    was: 'timers.noProgress = 0;',
    becomes:
      'timers.noProgress = 0; for (const batch of state.pool.batches.values()) batch.dueTicks = 0;',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M622',
    bug: 'excuses a primary whose window is full in every tick',
    file: `${shared}/due-batches`,
    was: 'batch.dueAbove ??= decided',
    becomes: 'if (batch.dueTicks === 0) batch.dueAbove = decided',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M623',
    bug: 'blames the primary for null requests whose cause it has not seen',
    file: `${shared}/checkpoint`,
    was: 'state.timers.noProgress = 0;',
    becomes:
      'if (effective.length > 0 || sequence <= state.nullRequestsTo) state.timers.noProgress = 0;',
    tests: ['simulation/null-floods'],
  },
  {
    id: 'M624',
    bug: 'refuses a config for which b+1 replicas have voted',
    file: 'orderer/payload/payload',
    was: 'onNeeded(stored, areVoted)',
    becomes: 'onNeeded(stored, false)',
    tests: ['simulation/announced-versions'],
  },
  {
    id: 'M625',
    bug: 'gives all handshakes to the address that comes first',
    file: 'orderer/transport/handshake-budget',
    was: 'taken >= this.#left',
    becomes: 'this.#left === 0',
    tests: ['transport/transport-tcp-channels'],
  },
];
