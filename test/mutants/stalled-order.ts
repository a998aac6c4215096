/** Bugs by which a liar stops a timer, ends the view of a correct primary, or keeps a correct replica out. */
import type { Mutant } from './mutant.ts';

const shared = 'orderer/consensus/shared';

export const stalledOrderBugs: readonly Mutant[] = [
  {
    id: 'M620',
    bug: 'watches no batch while it lags',
    file: `${shared}/primary-watch`,
    was: 'countDueTicks(state, isInPause)',
    becomes:
      '(state.newestCheckpoint.sequence > state.decided ? 0 : countDueTicks(state, isInPause))',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M621',
    bug: 'begins the time of a due batch again after a state transfer',
    file: `${shared}/catch-up`,
    was: 'timers.undecided = 0;',
    becomes:
      'timers.undecided = 0; for (const batch of state.pool.batches.values()) batch.dueTicks = 0;',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M622',
    bug: 'excuses a primary whose window is full in every tick',
    file: `${shared}/due-batches`,
    was: 'batch.firstPausedAt ??=',
    becomes: 'batch.firstPausedAt =',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M623',
    bug: 'blames the primary for null requests whose cause it has not seen',
    file: `${shared}/progress`,
    was: 'state.timers.undecided = 0;',
    becomes:
      'if (proposal.references.length > 0 || sequence <= state.nullRequestsTo) state.timers.undecided = 0;',
    tests: ['simulation/null-floods'],
  },
  {
    id: 'M624',
    bug: 'refuses a config for which b+1 replicas have voted',
    file: 'orderer/payload/payload',
    was: 'onNeeded(stored, areVoted, voters)',
    becomes: 'onNeeded(stored, false, voters)',
    tests: ['payload/batch-life'],
  },
  {
    id: 'M625',
    bug: 'gives all handshakes to the address that comes first',
    file: 'orderer/transport/handshake-budget',
    was: 'taken >= this.#left',
    becomes: 'this.#left === 0',
    tests: ['transport/transport-tcp-channels'],
  },
  {
    id: 'M740',
    bug: 'lets a proposal with a false size displace the request for a batch',
    file: 'orderer/payload/batch-fetcher',
    was: 'const neededKeyOf = (reference) =>',
    becomes: 'const neededKeyOf = (reference) => keyOf(reference).concat("!") ||',
    tests: ['payload/batch-fetcher'],
  },
  {
    id: 'M741',
    bug: 'waits for a batch as long as its claimed size would take',
    file: 'orderer/payload/batch-fetcher',
    was: ', this.#batchBytesMax)',
    becomes: ')',
    tests: ['payload/batch-fetcher'],
  },
  {
    id: 'M742',
    bug: 'lets a proposal of an earlier view delay the offers at the primary',
    file: 'orderer/payload/batch-fetcher',
    was: 'this.#port.isPrimary() ? []',
    becomes: 'false ? []',
    tests: ['payload/batch-fetcher'],
  },
  {
    id: 'M743',
    bug: 'counts the claimed size of an obsolete batch as uncertified',
    file: `${shared}/checkpoint`,
    was: 'onEffective(state, sequence, effective);',
    becomes:
      'onEffective(state, sequence, effective); else if (input.obsolete.length > 0) onEffective(state, sequence, input.obsolete);',
    tests: ['simulation/false-sizes'],
  },
  {
    id: 'M744',
    bug: 'lets no voter vouch for a config',
    file: 'orderer/payload/batch-verifier',
    was: '...voters, ',
    becomes: '',
    tests: ['simulation/announced-versions'],
  },
  {
    id: 'M745',
    bug: 'lets replicas vouch for a config that have not voted for it',
    file: 'orderer/consensus/two-phase/requests',
    was: 'hasVotedFor(state, replica, link)',
    becomes: 'true',
    tests: ['simulation/announced-versions'],
  },
  {
    id: 'M991',
    bug: 'lets replicas vouch for a config that have voted for another head',
    file: 'orderer/consensus/two-phase/requests',
    was: 'chain.at(-1)?.head === head',
    becomes: 'true',
    tests: ['consensus/two-phase/step'],
  },
  {
    id: 'M746',
    bug: 'suspects the primary while its connection is renewed',
    file: 'orderer/channel/peers',
    was: 'isRenewal ? nowMs',
    becomes: 'false ? nowMs',
    tests: ['simulation/key-renewal'],
  },
];
