/**
 * The faults with which one faulty orderer broke a promise of release c97ce103 (P) or ecc4a366 (B). They are the test bed of the
 * search without a script: `npm run mutants:search` shows which of them it finds.
 */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { Mutant } from './mutant.ts';

export type BrokenPromise = Mutant & {
  readonly fault: `${'P' | 'B'}${number}`;
  /** Where the search looks for it, and seeds that have found it. A change of the product can spoil some. */
  readonly search: { readonly faultModel: FaultModelName; readonly seeds: readonly number[] };
};

export const brokenPromises: readonly BrokenPromise[] = [
  {
    id: 'M293',
    fault: 'P1',
    bug: 'takes a certified block of another chain for one of its own',
    file: 'ledger/verify/audit',
    was: 'const foreign = checkChannelName(config, data) ??',
    becomes: 'const foreign = true ? undefined :',
    tests: ['ledger/foreign-blocks'],
    search: { faultModel: 'byzantine', seeds: [3] },
  },
  {
    id: 'M294',
    fault: 'P2',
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
    search: { faultModel: 'byzantine', seeds: [] },
  },
  {
    id: 'M295',
    fault: 'P3',
    bug: 'keeps every proposal that its sender requests back',
    file: 'orderer/consensus/pbft/data-requests',
    was: 'const proposal = slot && findProposal(state, slot, digest);',
    becomes:
      'const proposal = slot && findProposal(state, slot, digest); if (proposal) slot.proposals.set(digest, proposal);',
    tests: ['consensus/pre-prepare'],
    search: { faultModel: 'byzantine', seeds: [105, 432] },
  },
  {
    id: 'M296',
    fault: 'P4',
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
    search: { faultModel: 'byzantine', seeds: [76, 236, 253, 455] },
  },
  {
    id: 'M297',
    fault: 'P5',
    bug: 'cannot offer a batch whose register has held one of a later incarnation',
    file: 'orderer/payload/batch-life',
    was: 'if (current !== undefined && port.canTakeEffect(current))',
    becomes:
      'if (current && (reference.incarnation - current.incarnation || reference.number - current.number) <= 0) return; if (false)',
    tests: ['payload/batch-life'],
    search: { faultModel: 'byzantine', seeds: [82, 198, 331, 373] },
  },
  {
    id: 'M298',
    fault: 'P6',
    bug: 'orders an envelope again that has left the duplicate window',
    file: 'orderer/blocks/earlier-versions',
    was: 'options.strictBlocks',
    becomes: 'false',
    tests: ['simulation/ordered-once'],
    search: { faultModel: 'byzantine', seeds: [4] },
  },
  {
    // No batch counts by its senders any more, so this is the nearest equivalent. It needs fewer lies.
    id: 'M299',
    fault: 'P7',
    bug: 'bans the origin of a batch whose signature another replica has spoiled',
    file: 'orderer/payload/earlier-versions',
    was: 'if (!mayHaveUnsigned(this.#options))',
    becomes:
      "port.ban(received.reference.origin, 'inadmissible-batch'); if (!mayHaveUnsigned(this.#options))",
    tests: ['payload/batch-receiver'],
    search: { faultModel: 'byzantine', seeds: [111] },
  },
  {
    id: 'M300',
    fault: 'P8',
    bug: 'drops an invalid config at a replay, although it may be decided',
    file: 'orderer/payload/batch-receiver',
    was: "if (stored.state !== 'unsigned' || !verifyOrigin(",
    becomes: `if (stored.batch.isConfig && port.validateConfig(stored.batch.envelopes, received.reference.origin))
      return store.delete(stored);
      if (stored.state !== 'unsigned' || !verifyOrigin(`,
    tests: ['payload/batch-life'],
    search: { faultModel: 'hybrid', seeds: [1648, 1787] },
  },
  {
    id: 'M301',
    fault: 'P9',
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
    search: { faultModel: 'hybrid', seeds: [] },
  },
  {
    id: 'M1100',
    fault: 'B1',
    bug: 'lets a primary make every batch with an envelope stale',
    file: 'orderer/consensus/shared/checkpoint',
    was: 'beginSpeedLimit(state);',
    becomes: ';',
    also: [
      { file: 'orderer/admission/resubmission', was: 'this.#starvingCount > 0', becomes: 'false' },
    ],
    tests: ['simulation/stale-censorship'],
    search: { faultModel: 'byzantine', seeds: [97, 102, 130] },
  },
  {
    id: 'M1101',
    fault: 'B2',
    bug: 'stops the time of a batch for any decision of the sequence for which it was accepted',
    file: 'orderer/consensus/shared/due-batches',
    was: 'decidedBatches.has(batch)',
    becomes:
      'decidedBatches.has(batch) || (batch.sequence > state.assembled && batch.sequence <= decided)',
    tests: ['consensus/due-batches'],
    search: { faultModel: 'byzantine', seeds: [48, 203, 278] },
  },
];
