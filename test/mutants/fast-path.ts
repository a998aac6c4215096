/** M157–M183: each breaks one rule of the fast path. */
import type { Mutant } from './mutant.ts';

const core = 'orderer/consensus/pbft';
const shared = 'orderer/consensus/shared';

export const fastPathBugs: readonly Mutant[] = [
  {
    id: 'M157',
    bug: 'new-view: has no rule B, and forgets a fast decision',
    file: `${core}/view-start`,
    was: 'if (config.fastPath === true) {',
    becomes: 'if (false) {',
  },
  {
    id: 'M158',
    bug: 'rule B: needs a quorum of entries in Q',
    file: `${core}/view-start`,
    was: 'newestFirst(later).find(isGenuine)',
    becomes:
      'newestFirst(later).find(({ digest }) => later.filter((entry) => entry.digest === digest).length >= config.quorum)',
  },
  {
    id: 'M159',
    bug: 'rule B: P always wins',
    file: `${core}/view-start`,
    was: 'if (voted !== undefined)',
    becomes: 'if (voted !== undefined && chosen === undefined)',
  },
  {
    id: 'M160',
    bug: 'rule B: takes the first digest with f+1 entries, whatever their views',
    file: `${core}/view-start`,
    was: 'newestFirst(later).find(isGenuine)',
    becomes:
      'later.toSorted((a, b) => (a.digest < b.digest ? -1 : 1)).find(({ digest }) => isGenuine({ digest, view: 0 }))',
  },
  {
    id: 'M161',
    bug: 'rule B: takes the highest claim as the view of a digest',
    file: `${core}/view-start`,
    was: 'newestFirst(later).find(isGenuine)',
    becomes: 'newestFirst(later).find(({ digest }) => isGenuine({ digest, view: 0 }))',
  },
  {
    id: 'M162',
    bug: 'rule B: skips a null request',
    file: `${core}/view-start`,
    was: 'newestFirst(later).find(isGenuine)',
    becomes:
      'newestFirst(later).find((entry) => entry.digest !== config.digests.proposal(nullProposal(sequence)) && isGenuine(entry))',
  },
  {
    id: 'M163',
    bug: 'rule B: always wins over P',
    file: `${core}/view-start`,
    was: 'view > (chosen?.view ?? -1)',
    becomes: 'true',
  },
  {
    id: 'M164',
    bug: 'rule B: wins a tie with P',
    file: `${core}/view-start`,
    was: 'view > (chosen?.view ?? -1)',
    becomes: 'view >= (chosen?.view ?? -1)',
  },
  {
    id: 'M165',
    bug: 'rule B: does not wait until A1 and A2 give a choice',
    file: `${core}/view-start`,
    was: 'chosen === undefined && !isNothingPrepared',
    becomes:
      'chosen === undefined && !isNothingPrepared && !(config.fastPath && prePrepared.some(isGenuine))',
  },
  {
    id: 'M166',
    bug: 'rule B: needs only f entries in Q',
    file: `${core}/view-start`,
    was: 'newestFirst(later).find(isGenuine)',
    becomes:
      'newestFirst(later).find(({ digest }) => later.filter((entry) => entry.digest === digest).length >= config.f)',
  },
  {
    id: 'M167',
    bug: 'holds a COMMIT without a timer',
    file: `${core}/step`,
    was: 'of watchHolds(state))',
    becomes: 'of [])',
  },
  {
    id: 'M168',
    bug: 'sends no COMMIT after it has decided',
    file: `${core}/fast-path`,
    was: 'if (isAskedToCommit(state, slot))',
    becomes: 'if (slot.decided === undefined && isAskedToCommit(state, slot))',
  },
  {
    id: 'M169',
    bug: "is not asked to commit by another replica's COMMIT",
    file: `${core}/fast-path`,
    was: 'of board.commits)',
    becomes: 'of [])',
  },
  {
    id: 'M170',
    bug: 'is not asked to commit by a status without progress',
    file: `${core}/retransmission`,
    was: 'slot.isCommitWanted = true;',
    becomes: '',
  },
  {
    id: 'M171',
    bug: 'emits a fast decision ahead of the record of its PREPARE',
    file: `${core}/commit`,
    was: "out.push({ kind: 'decide',",
    becomes: "out[state.config.fastPath ? 'unshift' : 'push']({ kind: 'decide',",
  },
  {
    id: 'M172',
    bug: 'lets a PREPARE overtake its record',
    file: `${core}/prepare`,
    was: "{ kind: 'multicast', message: vote }",
    becomes: "{ kind: 'multicast', message: vote, early: true }",
  },
  {
    id: 'M173',
    bug: 'decides fast with n−1 PREPAREs',
    file: `${core}/fast-path`,
    was: 'prepares < config.n',
    becomes: 'prepares < config.n - 1',
  },
  {
    id: 'M174',
    bug: 'decides fast without its own PREPARE',
    file: `${core}/advance`,
    was: 'if (own !== undefined) {',
    becomes:
      'if (own === undefined && slot.acceptedView === state.view) { const assumed = { view: state.view, sequence: slot.sequence, digest: slot.accepted }; decideFast(state, slot, assumed, 1 + countEqualVotes(slot.board.prepares, assumed)); } if (own !== undefined) {',
  },
  {
    id: 'M175',
    bug: 'decides fast with PREPAREs of different views',
    file: `${core}/advance`,
    was: 'decideFast(state, slot, own, prepares)',
    becomes:
      'decideFast(state, slot, own, slot.board.prepares.filter((vote) => vote?.digest === own.digest).length)',
  },
  {
    id: 'M176',
    bug: 'sends a held COMMIT after it has left the view',
    file: `${core}/advance`,
    was: 'if (isViewActive(state))',
    becomes: 'if (isViewActive(state) || slot.heldAt !== undefined)',
  },
  {
    id: 'M177',
    bug: 'holds its COMMIT although the last hold ran out',
    file: `${core}/fast-path`,
    was: 'fastPath.isFaster &&',
    becomes: 'fastPath.decisions > 0 &&',
  },
  {
    id: 'M178',
    bug: 'switches rule B off for a config that would do so, before its epoch begins',
    file: `${shared}/views`,
    was: 'state.requestedView = view;',
    becomes:
      "state.requestedView = view; if (state.slots.some((slot) => slot?.proposals.get(slot.accepted)?.content === 'config')) config.fastPath = false;",
  },
  {
    id: 'M179',
    bug: 'lets a replica delay every hold, as long as it wins the races',
    file: `${core}/fast-path`,
    was: 'fastPath.lateTicks >= lateTicksToPause',
    becomes: 'false',
    tests: ['consensus/fast-path'],
  },
  {
    id: 'M180',
    bug: 'never lets both paths race',
    file: `${core}/fast-path`,
    was: 'sequence % raceInterval !== 0 &&',
    becomes: '',
    tests: ['consensus/fast-path'],
  },
  {
    id: 'M181',
    bug: 'lets the view timeout ignore a slow network',
    file: 'orderer/consensus/shared/primary-watch',
    was: 'roundsPerTimeout * roundTicks',
    becomes: '0',
    tests: ['consensus/suspicion'],
  },
  {
    id: 'M182',
    bug: 'commits a proposal although another one was decided in a later view',
    file: `${core}/commit`,
    was: 'if ((slot.decided ?? digest) !== digest)',
    becomes: 'if (false)',
  },
  {
    id: 'M183',
    bug: 'passes a decision on before the record of its own PREPARE is durable',
    file: 'orderer/replica/replica-runner',
    was: "case 'decide':",
    becomes: "case 'decide': port.decide(effect); return; case 'never':",
    tests: ['replica/replica-runner'],
  },
];
