/** Mutants that break promise 2 of docs/security.md: what was answered stays. */
import type { Mutant } from './mutant.ts';

export const answeredStays: readonly Mutant[] = [
  // Payload and decisions are durable before they count
  {
    id: 'M16',
    bug: 'votes PREPARE without the payload',
    file: 'orderer/consensus/pbft/prepare',
    was: 'if (!isPayloadReady(state, slot, digest, proposal))',
    becomes: 'if (false)',
  },
  {
    id: 'M239',
    bug: 'vote: for a batch that is not ready',
    file: 'orderer/consensus/two-phase/completeness',
    was: 'const reason = hasPayload(state, link)',
    becomes: 'const reason = true',
  },
  {
    id: 'M264',
    bug: 'decide: emits a decision without its batches',
    file: 'orderer/consensus/two-phase/deciding',
    was: 'if (!hasPayload(state, link))',
    becomes: 'if (false)',
  },
  {
    id: 'M265',
    bug: 'decide: a block is signed before its link is durable',
    file: 'orderer/consensus/two-phase/deciding',
    was: 'journalDecisions(state, out);',
    becomes: '',
  },
  {
    id: 'M183',
    bug: 'passes a decision on before the record of its own PREPARE is durable',
    file: 'orderer/replica/replica-runner',
    was: "case 'decide':",
    becomes: "case 'decide': port.decide(effect); return; case 'never':",
    tests: ['replica/replica-runner'],
  },
  {
    id: 'M288',
    bug: 'deletes at a checkpoint a batch for which it may have voted',
    file: 'orderer/payload/batch-life',
    was: 'if (!this.#canBecomeReady(stored.state, batch))',
    becomes: 'if (false)',
    tests: ['payload/batch-life'],
  },
  {
    id: 'M33',
    bug: 'accepts an incomplete group at the end of the journal',
    file: 'orderer/journal/scan',
    was: 'group.length !== size || crc32(group.subarray(recordsOffset)) !== header.crc',
    becomes: 'group.length !== size',
  },
  {
    id: 'M34',
    bug: 'accepts groups of an earlier use of a segment file',
    file: 'orderer/journal/scan',
    was: 'const words =',
    becomes:
      'if (bytes.length > 0) serial = decodeHeader(bytes.subarray(0, sectorBytes))?.serial ?? serial; const words =',
  },
  {
    id: 'M35',
    bug: 'writes the tip file before the ledger',
    file: 'ledger/store/chain-store',
    was: 'await chain.append(batch);',
    becomes:
      'if (height > tip.value.height) await tip.write({ height, hash }); await chain.append(batch);',
    tests: ['ledger/store/chain-store'],
  },
  // The restart after a lost quorum
  {
    id: 'M314',
    bug: 'restarts after a loss that the operator has not accepted',
    file: 'orderer/restart/restart-plan',
    was: 'losses.every(({ id }) => isLossAccepted(acceptedLosses, id))',
    becomes: 'true',
    tests: ['simulation/restart'],
  },
  {
    id: 'M316',
    bug: 'keeps one of two different blocks for one place',
    file: 'orderer/restart/choose-blocks',
    was: 'isSettled ? losers : rivals',
    becomes: '[]',
    tests: ['simulation/restart'],
  },
  {
    id: 'M401',
    bug: 'R1: believes both the address that one orderer names, and the number that is given there',
    file: 'orderer/restart/operator/contact',
    was: 'attempt(() => provenId(config, nonce, claim)) === id',
    becomes: 'true',
    also: [
      {
        file: 'cli/client/responders',
        was: 'size > Math.max(1, faultModel.b)',
        becomes: 'size > 0',
      },
    ],
    tests: ['cli/responders'],
  },
  {
    id: 'M420',
    bug: 'R1: believes the number that an orderer gives itself',
    file: 'orderer/restart/operator/contact',
    was: 'attempt(() => provenId(config, nonce, claim)) === id',
    becomes: 'true',
    tests: ['simulation/restart-liars'],
  },
  {
    id: 'M421',
    bug: 'R2: announces a restart block that an earlier command has signed',
    file: 'orderer/restart/operator/channel-restart',
    was: 'signed === undefined',
    becomes: 'true',
    tests: ['simulation/abandoned-blocks'],
  },
  {
    id: 'M435',
    bug: 'ranks a voted block by the requested view',
    file: 'orderer/consensus/two-phase/journalling',
    was: 'state.own.votedView',
    becomes: 'state.own.view',
    tests: ['consensus/journalled-order'],
  },
  {
    id: 'M438',
    bug: 'does not journal which of two links was decided',
    file: 'orderer/consensus/two-phase/journalling',
    was: 'journalledCount > 1',
    becomes: 'false',
    tests: ['consensus/journalled-order'],
  },
];
