/** The list of mutants. `npm run mutants` checks that they fit the code, and runs the tests against them. */

import t from 'tap';
import { SeededRandom } from '../support/seeded-random.ts';
import { allMutants, drawSample, mutantsByPromise } from './all-mutants.ts';

t.test('mutants: the IDs are unique', async (t) => {
  const ids = allMutants.map(({ id }) => id);
  t.strictSame(ids, [...new Set(ids)]);
});

// Each mutant quotes code, and so makes a change of that code more work.
t.test('mutants: there are at most 150', async (t) => {
  t.ok(allMutants.length <= 150, `there are ${allMutants.length}`);
});

t.test('mutants: a sample of as many as there are promises has one of each', async (t) => {
  const sample = drawSample(allMutants, mutantsByPromise.length, new SeededRandom(1n, 'mutants'));
  for (const ofPromise of mutantsByPromise)
    t.equal(sample.filter((mutant) => ofPromise.includes(mutant)).length, 1);
});
