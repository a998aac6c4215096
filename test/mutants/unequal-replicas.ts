/** Each mutant omits one rule against a liar that treats the replicas unequally, or a damaged block at one of them. */
import type { Mutant } from './mutant.ts';

export const unequalReplicas: readonly Mutant[] = [
  {
    id: 'M323',
    bug: 'takes an envelope in a damaged block for a new one',
    file: 'orderer/blocks/stale-batches',
    was: 'found.length > 0 && this.#canBeRepaired',
    becomes: 'false',
    tests: ['blocks/stale-batches'],
  },
  {
    id: 'M324',
    bug: 'judges a config only by the version that its origin has announced here',
    file: 'orderer/channel/proposed-configs',
    was: 'obstacles.includes(undefined)',
    becomes: 'false',
    tests: ['simulation/announced-versions'],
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
    id: 'M326',
    bug: 'forwards links more slowly than a primary can propose them',
    file: 'orderer/consensus/two-phase/requests',
    was: 'proposal.sequence <= proposalsSentTo',
    becomes: 'true',
    tests: ['consensus/two-phase/bounded-state'],
  },
  {
    id: 'M327',
    bug: 'makes room for a batch whose size a proposal understates',
    file: 'orderer/payload/batch-fetcher',
    was: 'this.#requests.get(neededKeyOf(batch))',
    becomes: '[...this.#requests.values()].find(({ id }) => keyOf(id) === keyOf(batch))',
    tests: ['payload/batch-receiver'],
  },
  {
    id: 'M328',
    bug: 'waits for the pushes of an origin that always sends them late',
    file: 'orderer/payload/batch-fetcher',
    was: '!isPushed || isLate',
    becomes: '!isPushed',
    tests: ['payload/batch-fetcher'],
  },
];
