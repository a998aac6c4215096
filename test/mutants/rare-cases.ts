/** Bugs that show only with more than four orderers, with a second chain, or after one particular lie. */
import type { Mutant } from './mutant.ts';

const pbft = 'orderer/consensus/pbft';

export const rareCases: readonly Mutant[] = [
  {
    id: 'M302',
    bug: 'takes its own signature in another chain for a forgotten one',
    file: 'orderer/reconfiguration/history-check',
    was: 'await this.#requireOwnChain(chain, forgotten);',
    becomes: ';',
    tests: ['reconfiguration/foreign-chain'],
  },
  {
    id: 'M303',
    bug: 'reports a conflict because of a block that names no chain',
    file: 'orderer/verification/received-blocks',
    was: 'isSignedForEpoch(configs.at(block.number), certificate)',
    becomes: 'true',
    tests: ['reconfiguration/foreign-chain'],
  },
  {
    id: 'M304',
    bug: 'counts the signature of a block that names another chain',
    file: 'orderer/blocks/certifier',
    was: 'findRequiredNonce(options, dependencies.epoch.id)',
    becomes: 'undefined',
    tests: ['blocks/certifier'],
  },
  {
    id: 'M305',
    bug: 'decides fast with 3f+1 PREPAREs, also among five or six replicas',
    file: `${pbft}/fast-path`,
    was: 'prepares < config.n',
    becomes: 'prepares < 3 * config.f + 1',
    tests: ['consensus/fast-decisions'],
  },
  {
    id: 'M306',
    bug: 'leaves a sequence out of Q after it has decided it',
    file: `${pbft}/view-change`,
    was: 'prePrepared.push(...[...slot.prePrepared].sort(byDigest));',
    becomes:
      'if (slot.decided === undefined || state.fastPath.decisions === 0) prePrepared.push(...[...slot.prePrepared].sort(byDigest));',
    tests: ['consensus/fast-decisions'],
  },
  {
    id: 'M307',
    bug: 'chooses by rule B what two replicas have in Q, in place of f+1',
    file: `${pbft}/view-start`,
    was: 'newestFirst(later).find(isGenuine)',
    becomes:
      'newestFirst(later).find(({ digest, view }) => byDigest.get(digest).filter((entry) => entry.view >= view).length >= 2)',
    tests: ['consensus/fast-decisions'],
  },
  {
    id: 'M308',
    bug: 'takes an alias with another incarnation for the batch itself',
    file: 'orderer/consensus/references',
    was: 'a.incarnation === b.incarnation &&',
    becomes: '',
    tests: ['consensus/aliases'],
  },
  {
    id: 'M309',
    bug: 'lets the request for an alias with another incarnation stand for that of the batch',
    file: 'orderer/payload/batch-fetcher',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: this is the code of a template
    was: ' ${incarnation}',
    becomes: '',
    tests: ['payload/batch-fetcher'],
  },
  {
    id: 'M310',
    bug: 'lets only the origin verify the envelopes of a batch in hybrid',
    file: 'orderer/payload/batch-verifier',
    was: "faultModel === 'crash' &&",
    becomes: "faultModel !== 'byzantine' &&",
    tests: ['simulation/forged-envelopes'],
  },
  {
    id: 'M311',
    bug: 'counts attestations in hybrid as for 3f+1 orderers',
    file: 'orderer/payload/batch-verifier',
    was: 'this.#countOtherAttesters(batch) > this.#options.faultModel.b',
    becomes: 'this.#countOtherAttesters(batch) > Math.floor((this.#options.n - 1) / 3)',
    tests: ['simulation/forged-envelopes'],
  },
  {
    id: 'M312',
    bug: 'proposes as the primary of a view that it has entered by a report',
    file: 'orderer/consensus/two-phase/reports',
    was: 'state.restoredView = state.view;',
    becomes: '',
    tests: ['consensus/two-phase/entered-view'],
  },
];
