/** Mutants that break promise 6 of docs/security.md: what a liar costs has a bound. */
import type { Mutant } from './mutant.ts';

export const boundedCost: readonly Mutant[] = [
  // Time
  {
    id: 'M88',
    bug: 'lets a Byzantine replica raise the view without a limit',
    file: 'orderer/consensus/shared/synchronizer',
    was: 'viewSuspectedBy(state, state.weakQuorum)',
    becomes: 'viewSuspectedBy(state, 1)',
    tests: ['consensus/view-sync'],
  },
  {
    id: 'M296',
    bug: 'lets the primary lengthen the view timeout, and order one batch of an origin in each',
    file: 'orderer/replica/round-timer',
    was: 'Math.min(quorum - 1, awaited.size)',
    becomes: 'awaited.size',
    also: [
      {
        file: 'orderer/consensus/shared/due-batches',
        was: 'const dueBatchesMax = 32;',
        becomes: 'const dueBatchesMax = 1;',
      },
    ],
    tests: ['replica/round-timer'],
    search: { fault: 'P4', faultModel: 'byzantine', seeds: [76, 236, 253, 455] },
  },
  {
    id: 'M325',
    bug: 'gives a silent primary the time that the echo waits for it',
    file: 'orderer/replica/round-timer',
    was: 'echo === undefined || lacksPrimary',
    becomes: 'echo === undefined',
    tests: ['replica/round-timer'],
  },
  {
    id: 'M328',
    bug: 'waits for the pushes of an origin that always sends them late',
    file: 'orderer/payload/batch-fetcher',
    was: '!isPushed || isLate',
    becomes: '!isPushed',
    tests: ['payload/batch-fetcher'],
  },
  {
    id: 'M345',
    bug: 'V2: makes the first consenter the primary of every new epoch',
    file: 'orderer/epoch/restart-pace',
    was: 'isRotating && isRestart',
    becomes: 'false',
    tests: ['simulation/epoch-flood'],
  },
  // A correct orderer is blamed
  {
    // No batch counts by its senders any more, so this is the nearest equivalent. It needs fewer lies.
    id: 'M299',
    bug: 'bans the origin of a batch whose signature another replica has spoiled',
    file: 'orderer/payload/earlier-versions',
    was: 'if (!mayHaveUnsigned(this.#options))',
    becomes:
      "port.ban(received.reference.origin, 'inadmissible-batch'); if (!mayHaveUnsigned(this.#options))",
    tests: ['payload/batch-receiver'],
    search: { fault: 'P7', faultModel: 'byzantine', seeds: [111] },
  },
  {
    id: 'M491',
    bug: 'V5: lets a late attestation excuse a verifier',
    file: 'orderer/payload/verification-schedule',
    was: '!this.#isWaitOver(plan, 0, timers.nowMs())',
    becomes: 'true',
    tests: ['payload/verification-schedule'],
  },
  {
    id: 'M492',
    bug: 'V6: keeps a share of the block for origins that are idle',
    file: 'orderer/consensus/shared/due-batches',
    was: 'Math.max(2, busyOrigins.length)',
    becomes: 'config.n',
    tests: ['simulation/primary-blame'],
  },
  {
    id: 'M493',
    bug: 'V7: blames the primary for any ready batch, and fetches offered ones into a small account, in any order',
    file: 'orderer/payload/batch-receiver',
    was: 'isAttested ?',
    becomes: 'false ?',
    also: [
      {
        file: 'orderer/channel/ticks',
        was: 'stages.payload.life.findUnacknowledged()',
        becomes: 'undefined',
      },
      {
        file: 'orderer/payload/batch-fetcher',
        was: 'offers.sort(',
        becomes: 'offers.toSorted(',
      },
      {
        file: 'orderer/payload/batch-life',
        was: 'this.#store.moveToOriginAccount(stored);',
        becomes: '',
      },
    ],
    tests: ['simulation/primary-blame'],
  },
  // Memory and work
  {
    id: 'M44',
    bug: 'keeps view-changes to which no new-view refers, without a limit',
    file: 'orderer/consensus/pbft/view-change',
    was: 'if (state.newViews.some(',
    becomes: 'if (true || state.newViews.some(',
    tests: ['consensus/bounded-state'],
  },
  {
    id: 'M274',
    bug: 'bounds: a peer can cause any number of verifications',
    file: 'orderer/consensus/two-phase/reports',
    was: 'checks >= signatureChecksMax',
    becomes: 'false',
    tests: ['consensus/two-phase/authentication'],
  },
  {
    id: 'M295',
    bug: 'keeps every proposal that its sender requests back',
    file: 'orderer/consensus/pbft/data-requests',
    was: 'const proposal = slot && findProposal(state, slot, digest);',
    becomes:
      'const proposal = slot && findProposal(state, slot, digest); if (proposal) slot.proposals.set(digest, proposal);',
    tests: ['consensus/pre-prepare'],
    search: { fault: 'P3', faultModel: 'byzantine', seeds: [105, 432] },
  },
];
