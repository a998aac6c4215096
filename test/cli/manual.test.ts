/** Checks that `docs/commands.md` matches the code. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { exitCodes } from '../../base/failure.ts';
import { root } from '../support/sources.ts';

const manual = readFileSync(join(root, 'docs/commands.md'), 'utf8');

t.test('docs/commands.md: the table of exit codes matches the code', async (t) => {
  const documented = [...manual.matchAll(/^\| (\d+) \| /gm)].map(([, code]) => Number(code));
  t.strictSame(documented, [0, ...Object.values(exitCodes), 130]);
});
