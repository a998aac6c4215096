import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { version } from '../../base/version.ts';
import { verbatim } from '../networks/command-line.ts';
import { root } from '../support/sources.ts';

t.test(
  'version: that of package.json, also in the lock file and on the command line',
  async (t) => {
    const read = (name: string) => JSON.parse(readFileSync(join(root, name), 'utf8'));
    t.match(version, /^\d+\.\d+\.\d+$/);
    t.equal(version, read('package.json').version);
    const lock = read('package-lock.json');
    t.strictSame([lock.version, lock.packages[''].version], [version, version]);
    t.match(await verbatim(['--version'], {}), { code: 0, stdout: `${version}\n` });
  },
);

t.test('version: the chart and the tags of the image have it, too', async (t) => {
  const find = (name: string, pattern: RegExp) => [
    ...new Set(readFileSync(join(root, name), 'utf8').match(pattern)),
  ];
  t.strictSame(find('deploy/helm/verbatim/Chart.yaml', /(?<=^(version|appVersion): ).+/gm), [
    version,
  ]);
  for (const name of ['Dockerfile', 'deploy/compose/compose.yaml', 'deploy/compose/member.yaml'])
    t.strictSame(find(name, /(?<=verbatim(-fabric-orderer)?:)\d+\.\d+\.\d+/g), [version], name);
});
