/** Mutants that break promise 5 of docs/security.md: every admitted envelope is ordered. */
import type { Mutant } from './mutant.ts';

export const progress: readonly Mutant[] = [
  // A primary censors
  {
    id: 'M79',
    bug: 'does not suspect a primary that leaves out one batch of an origin',
    file: 'orderer/consensus/shared/primary-watch',
    was: 'timers.oldestDue >= dueShare * timeout',
    becomes: 'false',
    tests: ['consensus/transcripts'],
  },
  {
    id: 'M80',
    bug: 'lets a primary order the batches of an origin one at a time',
    file: 'orderer/consensus/shared/due-batches',
    was: 'const dueBatchesMax = 32;',
    becomes: 'const dueBatchesMax = 1;',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M294',
    bug: 'takes a batch for proposed although another proposal was decided for its sequence',
    file: 'orderer/consensus/shared/batch-pool',
    was: 'return sequence <= assembled;',
    becomes: 'return sequence === 0;',
    also: [
      {
        file: 'orderer/consensus/shared/checkpoint',
        was: 'markOrdered(state, effective);',
        becomes: `for (const { digest } of findSlot(state, sequence)?.decision?.references ?? [])
          if (state.pool.batches.has(digest)) state.pool.batches.get(digest).sequence = 0;
          markOrdered(state, effective);`,
      },
      {
        file: 'orderer/consensus/shared/catch-up',
        was: 'state.isEpochOver = isEpochOver;',
        becomes: `for (const batch of state.pool.batches.values()) if (batch.sequence <= sequence) batch.sequence = 0;
          state.isEpochOver = isEpochOver;`,
      },
    ],
    tests: ['consensus/pre-prepare'],
    // The same batch must be slipped to each backup in another sequence, and never be proposed in earnest.
    search: { fault: 'P2', faultModel: 'byzantine', seeds: [] },
  },
  {
    id: 'M1100',
    bug: 'lets a primary make every batch with an envelope stale',
    file: 'orderer/consensus/shared/checkpoint',
    was: 'beginSpeedLimit(state);',
    becomes: ';',
    also: [
      { file: 'orderer/admission/resubmission', was: 'this.#starvingCount > 0', becomes: 'false' },
    ],
    tests: ['simulation/stale-censorship'],
    search: { fault: 'B1', faultModel: 'byzantine', seeds: [97, 102, 130] },
  },
  {
    id: 'M1101',
    bug: 'stops the time of a batch for any decision of the sequence for which it was accepted',
    file: 'orderer/consensus/shared/due-batches',
    was: 'decidedBatches.has(batch)',
    becomes:
      'decidedBatches.has(batch) || (batch.sequence > state.assembled && batch.sequence <= decided)',
    tests: ['consensus/due-batches'],
    search: { fault: 'B2', faultModel: 'byzantine', seeds: [48, 203, 278] },
  },
  {
    id: 'M1102',
    bug: 'lets only the primary keep the speed limit',
    file: 'orderer/consensus/shared/speed-limit',
    was: '!hasRecentStaleBatch(state) ||',
    becomes: 'true ||',
    tests: ['consensus/speed-limit'],
  },
  // A batch does not reach the others
  {
    id: 'M51',
    bug: 'does not fetch a batch from replicas that attested it',
    file: 'orderer/payload/payload',
    was: 'this.#fetcher.onOffer(attestation, from);',
    becomes: ';',
    tests: ['payload/batch-fetcher'],
  },
  {
    id: 'M91',
    bug: 'does not send an own batch again that all others have lost',
    file: 'orderer/payload/batch-server',
    was: 'this.#remind();',
    becomes: ';',
    tests: ['payload/batch-server'],
  },
  {
    id: 'M297',
    bug: 'cannot offer a batch whose register has held one of a later incarnation',
    file: 'orderer/payload/batch-life',
    was: 'if (current !== undefined && port.canTakeEffect(current))',
    becomes:
      'if (current && (reference.incarnation - current.incarnation || reference.number - current.number) <= 0) return; if (false)',
    tests: ['payload/batch-life'],
    search: { fault: 'P5', faultModel: 'byzantine', seeds: [82, 198, 331, 373] },
  },
  {
    id: 'M300',
    bug: 'drops an invalid config at a replay, although it may be decided',
    file: 'orderer/payload/batch-receiver',
    was: "if (stored.state !== 'unsigned' || !verifyOrigin(",
    becomes: `if (stored.batch.isConfig && port.validateConfig(stored.batch.envelopes, received.reference.origin))
      return store.delete(stored);
      if (stored.state !== 'unsigned' || !verifyOrigin(`,
    tests: ['payload/batch-life'],
    search: { fault: 'P8', faultModel: 'hybrid', seeds: [1648, 1787] },
  },
  // Views and decisions stall
  {
    id: 'M43',
    bug: 'never shortens the view timeout again',
    file: 'orderer/consensus/shared/checkpoint',
    was: 'Math.max(0, timers.doublings - 1)',
    becomes: 'timers.doublings',
    tests: ['consensus/suspicion'],
  },
  {
    id: 'M55',
    bug: 'ignores a decision that f+1 replicas report',
    file: 'orderer/consensus/pbft/commit',
    was: 'slot.decided ??= reported;',
    becomes: '',
  },
  {
    id: 'M62',
    bug: 'ends a view after f+1 suspicions',
    file: 'orderer/consensus/shared/synchronizer',
    was: 'viewSuspectedBy(state, state.quorum)',
    becomes: 'viewSuspectedBy(state, state.weakQuorum)',
  },
  {
    id: 'M70',
    bug: 'starts the timer of the next view before a quorum has requested it',
    file: 'orderer/consensus/shared/primary-watch',
    was: 'isRequestedByQuorum(state)',
    becomes: 'true',
    tests: ['consensus/suspicion'],
  },
  {
    id: 'M233',
    bug: 'retransmission: the proof is not forwarded',
    file: 'orderer/consensus/two-phase/retransmission',
    was: "yield { kind: 'proof', reports: proof.reports };",
    becomes: ';',
  },
  {
    id: 'M254',
    bug: 'requests: a missing link is not requested',
    file: 'orderer/consensus/two-phase/requests',
    was: "out.push({ kind: 'multicast', message });",
    becomes: ';',
  },
  {
    id: 'M301',
    bug: 'can reach a checkpoint that it has signed only with the help of another signer',
    file: 'orderer/channel/stages',
    was: 'from, this.blocks.stateAt(certificate.sequence))',
    becomes: 'from)',
    also: [
      {
        file: 'orderer/channel/outcomes',
        was: 'journalCompactor.appendState(sequence);',
        becomes: ';',
      },
      {
        file: 'orderer/consensus/shared/catch-up',
        was: 'hasSigned || (state.peers[peer]?.status?.stable ?? 0) >= sequence',
        becomes: 'hasSigned',
      },
    ],
    tests: ['simulation/lone-signer'],
    // One signer must restart just after it has signed, and the other be gone before the next checkpoint.
    search: { fault: 'P9', faultModel: 'hybrid', seeds: [] },
  },
  {
    id: 'M340',
    bug: 'V1: keeps one new-view for each signer, and lets f+1 statuses stop the timer of a view',
    file: 'orderer/consensus/pbft/step',
    was: 'onNewView(state, from, message)',
    becomes: 'onNewView(state, message.view % state.config.n, message)',
    also: [
      {
        file: 'orderer/consensus/shared/primary-watch',
        was: 'timers.viewChange++;',
        becomes:
          'timers.viewChange = state.peers.filter(({ status }) => status?.view >= requestedView).length >= state.weakQuorum ? 0 : timers.viewChange + 1;',
      },
    ],
    tests: ['simulation/view-sync'],
  },
  {
    id: 'M343',
    bug: 'V8: forgets its suspicion in a restart',
    file: 'orderer/recovery/journal-replay',
    was: '!isSuspicion && ',
    becomes: '',
    tests: ['simulation/view-sync'],
  },
  // An orderer does not catch up with a pruned chain
  {
    id: 'M451',
    bug: 'V3: skips pruned blocks only after ten seconds without a new block',
    file: 'orderer/reconfiguration/observer-mode',
    was: 'isStalled || this.#mayHaveGap',
    becomes: 'isStalled',
    tests: ['simulation/pruning'],
  },
  {
    id: 'M452',
    bug: 'V3: takes any new block for enough progress towards the oldest block of another source',
    file: 'orderer/reconfiguration/pruned-gap',
    was: 'const isSlow = ',
    becomes: 'const isSlow = closedShare === 0 && ',
    tests: ['reconfiguration/pruned-gap'],
  },
  {
    id: 'M454',
    bug: 'V10: skips pruned blocks only if b+1 orderers claim that',
    file: 'orderer/reconfiguration/pruned-gap',
    was: '(isOffered || !isSlow)',
    becomes: 'true',
    tests: ['simulation/pruning'],
  },
];
