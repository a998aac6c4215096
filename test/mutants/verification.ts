/** Mutants that break what docs/security.md promises under "Whom you trust": a reader that verifies need not trust an orderer. */
import type { Mutant } from './mutant.ts';

export const verification: readonly Mutant[] = [
  // Certificates and anchors
  {
    id: 'M49',
    bug: 'accepts signatures of consenters that were removed',
    file: 'ledger/verify/audit',
    was: 'config: audited }',
    becomes: 'config: { ...audited, consenters: config.consenters } }',
    tests: ['ledger/config/update'],
  },
  {
    id: 'M331',
    bug: 'accepts a checkpoint without a quorum of cosignatures',
    file: 'proofs/checkpoint',
    was: '!hasQuorum(policy, cosigners)',
    becomes: 'false',
    tests: ['proofs/formats'],
  },
  {
    id: 'M464',
    bug: 'takes a summary that less than a quorum has signed',
    file: 'orderer/pruning/summary',
    was: 'Math.max(1, config.faultModel.quorum)',
    becomes: 'config.faultModel.b + 1',
    tests: ['pruning/summary'],
  },
  {
    id: 'M1032',
    bug: 'counts the signatures of former keys',
    file: 'ledger/verify/anchor',
    was: 'hasFormerKey(config, last) ||',
    becomes: '',
    tests: ['cli/anchors'],
  },
  // The light client, and commands
  {
    id: 'M348',
    bug: 'R3: asks all orderers, and takes the highest config that verifies without any doubt',
    file: 'client/light/witnesses',
    was: 'const config = witnessed[0] ?? candidates[0];',
    becomes: 'const [config] = candidates; return { config, undisputed: config, isFinal: false };',
    tests: ['cli/faulty-orderers'],
  },
  {
    id: 'M361',
    bug: 'R4: lets a forged restart say how many witnesses it needs',
    file: 'client/light/witnesses',
    was: 'Math.max(faultModel.b + 1, witnessesAmong(sourceCount))',
    becomes: 'faultModel.b + 1',
    tests: ['client/light-client'],
  },
  {
    id: 'M362',
    bug: 'R1: sends requests to an address that one orderer has named',
    file: 'cli/client/responders',
    was: 'size > Math.max(1, faultModel.b)',
    becomes: 'size > 0',
    tests: ['cli/responders'],
  },
  {
    id: 'M363',
    bug: 'R1: believes the number that an orderer gives itself',
    file: 'cli/client/responders',
    was: 'isProven || !needsProof',
    becomes: 'true',
    tests: ['cli/responders'],
  },
  {
    id: 'M364',
    bug: 'counts an orderer without a proof in a hardened channel',
    file: 'client/light/witnesses',
    was: 'config.settings.hardened ? [] : source.url',
    becomes: 'source.url',
    tests: ['client/light-client'],
  },
  {
    id: 'M365',
    bug: 'lets a liar and an orderer that lags confirm an outdated config',
    file: 'client/light/witnesses',
    was: 'successor !== undefined && !isFinal',
    becomes: 'false',
    tests: ['client/light-client'],
  },
  // Gateways
  {
    id: 'M397',
    bug: 'G3: tells chains apart only by their configs',
    file: 'coordination/chain/current-chain',
    was: 'return mayHaveParted &&',
    becomes: 'return false &&',
    tests: ['coordination/restored-chain'],
  },
];
