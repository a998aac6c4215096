/** Each mutant omits one check without which a faulty orderer could forge or block the transparency log. */
import type { Mutant } from './mutant.ts';

export const falseProofs: readonly Mutant[] = [
  {
    id: 'M329',
    bug: 'counts a cosignature that it has not verified',
    file: 'proofs/log/collector',
    was: 'key.verify(cosignedBytes(own.text, BigInt(seconds)), signature)',
    becomes: 'true',
    tests: ['proofs/transparency-log'],
  },
  {
    id: 'M330',
    bug: 'takes false tiles for a replaced history',
    file: 'proofs/consistency',
    was: '!leadsTo(later)',
    becomes: 'false',
    tests: ['proofs/transparency-log'],
  },
  {
    id: 'M331',
    bug: 'accepts a checkpoint without a quorum of cosignatures',
    file: 'proofs/checkpoint',
    was: '!hasQuorum(policy, cosigners)',
    becomes: 'false',
    tests: ['proofs/formats'],
  },
];
