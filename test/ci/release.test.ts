/** The refusals of `npm run release`. `npm run test:package` builds a release, and installs it. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { version } from '../../base/version.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { type Checkout, makeCheckout } from './checkout.ts';

const chart = 'deploy/helm/verbatim/Chart.yaml';

async function start(t: Test): Promise<Checkout> {
  const files = [
    '.ci/run',
    '.ci/release.mjs',
    '.gitignore',
    'deploy/addons.mjs',
    'deploy/requirements.mjs',
    'package.json',
    chart,
  ];
  const checkout = makeCheckout(await makeTempFolder(t), files);
  checkout.write('CHANGELOG.md', `# Changelog\n\n## ${version}\n\n## 0.1.0\n`);
  checkout.commit();
  return checkout;
}

/** The objections to the tree. There is no compiler, so that nothing is built if it has none. */
function objectionsOf(t: Test, { run, folder }: Checkout): string[] {
  const { status, stderr } = run('node .ci/release.mjs', { CXX: 'none' });
  t.equal(status, 1);
  t.match(stderr, `addons for linux-${process.arch} would be missing`);
  t.notOk(existsSync(join(folder, 'release')) || existsSync(join(folder, '.release')));
  return stderr.match(/(?<=^- )(?!The addons|The chart).*/gm) ?? [];
}

t.test('release: needs a run of `.ci/run all` for exactly this tree', async (t) => {
  const checkout = await start(t);
  const notPassed = /^`.ci\/run all` has not passed in this checkout\. Run it/;
  t.match(objectionsOf(t, checkout).join(), notPassed);
  checkout.write('.ci/passed-tree', `${'0'.repeat(40)}\n`);
  t.match(objectionsOf(t, checkout).join(), notPassed, 'a tree that git does not have');
  checkout.run('.ci/run all');
  t.strictSame(objectionsOf(t, checkout), []);
  checkout.write('new.txt', '');
  checkout.commit();
  t.match(objectionsOf(t, checkout).join(), /passed for a tree that differs in new\.txt\. Run it/);
});

t.test('release: needs all files committed, before or after that run', async (t) => {
  const checkout = await start(t);
  checkout.write('new/file.txt', '');
  checkout.run('echo >>package.json && .ci/run all');
  t.match(
    objectionsOf(t, checkout)[0],
    /last commit: package\.json, new\/file\.txt\. Commit or remove/,
  );
  checkout.commit();
  t.strictSame(objectionsOf(t, checkout), []);
});

t.test('release: needs one version in package, chart and changelog', async (t) => {
  const checkout = await start(t);
  const objectionsAfter = (path: string, text: string): string => {
    checkout.write(path, text);
    checkout.commit();
    checkout.run('.ci/run all');
    return objectionsOf(t, checkout).join('\n');
  };
  const chartOf = (own: string, app: string) => `version: ${own}\nappVersion: "${app}"\n`;
  t.match(objectionsAfter(chart, chartOf('9.0.0', version)), /`version` in .* is 9\.0\.0\. Make/);
  t.match(
    objectionsAfter(chart, chartOf(version, '9.0.0')),
    /`appVersion` in .* is 9\.0\.0\. Make/,
  );
  t.equal(objectionsAfter(chart, chartOf(version, version)), '');
  t.match(objectionsAfter('CHANGELOG.md', `## 9.0.0\n## ${version}\n`), /md is 9\.0\.0\. Make/);
  t.match(objectionsAfter('CHANGELOG.md', ''), /md is missing\. Make/);
});

t.test('release: takes no arguments, and needs a clone', async (t) => {
  const { run } = await start(t);
  t.match(run('node .ci/release.mjs --force'), { status: 1, stderr: 'takes no arguments' });
  t.match(run('rm -rf .git && node .ci/release.mjs'), { status: 1, stderr: 'no git checkout' });
});
