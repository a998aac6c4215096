/** Checks that every mutant can be applied. `npm run mutants` runs the tests against them. */

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../support/seeded-random.ts';
import { root } from '../support/sources.ts';
import { allMutants, areaOf, drawSample } from './all-mutants.ts';
import { checksFor } from './checks.ts';
import { omittedMutants } from './known-bugs.ts';
import { applyMutant } from './mutant.ts';

t.test('mutants: the original code of each occurs exactly once', async (t) => {
  const stale = allMutants.filter((mutant) => !applyMutant(root, mutant));
  t.strictSame(
    stale.map(({ id, file, was }) => `${id} in ${file}: ${was}`),
    [],
  );
});

t.test('mutants: the IDs are unique', async (t) => {
  const ids = [...allMutants, ...omittedMutants].map(({ id }) => id);
  t.strictSame(ids, [...new Set(ids)]);
});

t.test('mutants: each has checks, and `npm test` runs the tests that a mutant names', async (t) => {
  const env = { ...process.env, VERBATIM_PORTABLE: '' };
  const args = [join(root, 'out/test/run.js'), '--list'];
  const quickTests = execFileSync(process.execPath, args, { env, encoding: 'utf8' }).split('\n');
  const programs = allMutants.flatMap((mutant) => checksFor(mutant).map(({ program }) => program));
  t.strictSame(
    programs.filter((program) => !existsSync(join(root, 'out', program))),
    [],
  );
  const named = allMutants.flatMap(({ tests = [] }) => tests);
  t.strictSame(
    named.filter((name) => !quickTests.includes(`${name}.test.js`)),
    [],
  );
});

t.test('mutants: a sample of as many as there are areas has one of each', async (t) => {
  const sample = drawSample(
    allMutants,
    new Set(allMutants.map(areaOf)).size,
    new SeededRandom(1n, 'mutants'),
  );
  t.strictSame(new Set(sample.map(areaOf)), new Set(allMutants.map(areaOf)));
});
