/** The machinery of the search. `npm run mutants:search` shows what it finds. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { createCase, readCase, runCase, writeCase } from './regression-case.ts';
import type { ProfileOverrides } from './run-profile.ts';

function findCase(isWanted: (profile: ProfileOverrides) => boolean) {
  for (let seed = 1n; ; seed++) {
    const drawn = createCase(seed, 'search', 'hybrid');
    if (drawn.profile?.n === 3 && isWanted(drawn.profile)) return drawn;
  }
}

t.test('search: a saved run with lies and a second chain is repeated exactly', async (t) => {
  const drawn = findCase(
    ({ mutations = [], otherChain, isUndisturbed }) =>
      mutations.length > 20 && otherChain !== undefined && !isUndisturbed,
  );
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-case-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  writeCase(join(folder, 'case.json'), drawn);
  const result = await runCase(drawn);
  t.strictSame(result.failures, []);
  t.ok(result.eventCounts.get('mutation'), 'the adversary has lied');
  t.equal((await runCase(readCase(join(folder, 'case.json')))).traceHash, result.traceHash);
});
