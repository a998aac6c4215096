/** What `.ci/run` records of a run. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { makeTempFolder } from '../support/temp-folder.ts';
import { type Checkout, makeCheckout } from './checkout.ts';

const start = async (t: Test) =>
  makeCheckout(await makeTempFolder(t), ['.ci/run', '.gitignore', 'package.json']);
const recordOf = ({ folder }: Checkout): string => join(folder, '.ci/passed-tree');

t.test('ci: `all` records the tree in a file that git ignores', async (t) => {
  const checkout = await start(t);
  t.match(checkout.run('.ci/run all'), {
    status: 0,
    stdout: /can be released.*\n2 passed, 0 failed\n$/,
  });
  const tree = checkout.run('git rev-parse HEAD^{tree}').stdout;
  t.equal(readFileSync(recordOf(checkout), 'utf8'), tree);
  t.equal(checkout.run('git status --porcelain').stdout, '');
});

t.test('ci: any other run records no tree', async (t) => {
  const checkout = await start(t);
  for (const command of ['.ci/run', '.ci/run first second']) {
    t.match(checkout.run(command), { status: 0 });
    t.notOk(existsSync(recordOf(checkout)), command);
  }
});

t.test('ci: `all` withdraws the record unless everything has passed', async (t) => {
  const checkout = await start(t);
  const cases = [
    [{ SECOND: 'false' }, '1 tests failed'],
    [{ COUNTS: '1 skipped\\n1 passed, 0 failed' }, '1 were skipped'],
    [{ SECOND: 'echo >>package.json' }, 'files have changed during the run'],
    [{ SECOND: 'kill $$' }, 'set-up'],
    [{ SECOND: 'kill $BASHPID' }, '1 tests failed'],
  ] as const;
  for (const [variables, cause] of cases) {
    checkout.run('.ci/run all');
    t.ok(existsSync(recordOf(checkout)));
    t.match(checkout.run('.ci/run all', variables).stdout, cause);
    t.notOk(existsSync(recordOf(checkout)), cause);
  }
});

t.test('ci: runs the usual parts, and counts the failures of both lanes', async (t) => {
  const checkout = await start(t);
  const failing = { SECOND: 'false', COUNTS: '3 passed, 2 failed' };
  t.match(checkout.run('.ci/run', failing), { status: 1, stdout: /\n3 passed, 2 failed\n$/ });
  t.match(checkout.run('.ci/run all', failing), { status: 1, stdout: /\n3 passed, 3 failed\n$/ });
});
