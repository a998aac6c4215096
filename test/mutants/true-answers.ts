/** Mutants that break promise 4 of docs/security.md: answers are true. */
import type { Mutant } from './mutant.ts';

export const trueAnswers: readonly Mutant[] = [
  {
    id: 'M526',
    bug: 'the read index forgets the journal after a restart',
    file: 'orderer/deliver/read-index',
    was: 'this.#journalledAtStart = lastJournalled',
    becomes: 'this.#journalledAtStart = 0',
    tests: ['deliver/read-index'],
  },
  {
    id: 'M527',
    bug: 'the read index ignores the end of an epoch',
    file: 'orderer/deliver/read-index',
    was: 'channel.state.chain.lastConfigBlock <= channel.config.block',
    becomes: 'true',
    tests: ['deliver/read-index'],
  },
  {
    id: 'M606',
    bug: 'tells a client to repeat a key whose block is pruned',
    file: 'api/rest/idempotency',
    was: "block.code === 'pruned'",
    becomes: 'false',
    tests: ['api/idempotency'],
  },
  {
    id: 'M780',
    bug: 'reports the rejection of an item by one orderer',
    file: 'client/envelope-submission',
    was: 'attempts?.hasDoubtfulRejection(ranking)',
    becomes: 'false',
    tests: ['api/client-outcomes'],
  },
];
