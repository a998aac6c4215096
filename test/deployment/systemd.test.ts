/** The files of `deploy/systemd/`, against the image and systemd's own checks. The tests with machines run them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { version } from '../../base/version.ts';
import { nodeOptions } from '../../cli/machine/launch.ts';
import { readProjectFile, run, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { imageCommand } from './chart.ts';

const unit = readProjectFile('deploy/systemd/verbatim-orderer@.service');
const fabricUnit = readProjectFile('deploy/systemd/verbatim-fabric-orderer@.service');

t.test('unit and image: they start Node with the options of launch.ts', async (t) => {
  const shell = imageCommand.slice(0, 4);
  const options = nodeOptions.filter((option) => option !== '--disable-sigusr1');
  t.strictSame(imageCommand, [...shell, ...options, '/opt/verbatim/out/orderer/main.js']);
  const start = `-c '${shell[2]!.replaceAll('$', '$$$$')}' \\\n  node ${options.join(' ')} /opt/verbatim/`;
  for (const text of [unit, fabricUnit]) t.match(text, start);
  t.match(readProjectFile('deploy/container/verbatim.sh'), shell[2]);
  for (const part of [shell[2], options.join(' ')])
    for (const name of ['orderer', 'member'])
      t.match(readProjectFile(`deploy/container/${name}.sh`), part);
});

t.test('deployments: orderers, counters and gateways start with --no-memory-reducer', async (t) => {
  t.ok(nodeOptions.includes('--no-memory-reducer'));
  for (const file of [
    'compose/compose.yaml',
    'helm/verbatim/templates/statefulset.yaml',
    'helm/verbatim/templates/_counter.tpl',
    'systemd/verbatim-counter@.service',
    'systemd/verbatim-gateway.service',
    'container/verbatim.sh',
  ])
    t.match(readProjectFile(`deploy/${file}`), '--no-memory-reducer', file);
});

t.test('unit and image: Node gets --disable-sigusr1 if it knows that option', async (t) => {
  const folder = await makeTempFolder(t);
  const versions = {
    'case $1 in --disable-*) exit 9; esac': 'main.js\n',
    '': '--disable-sigusr1 main.js\n',
  };
  for (const [check, stdout] of Object.entries(versions)) {
    writeFileSync(join(folder, 'node'), `#!/bin/sh\n${check}\necho "$@"\n`, { mode: 0o755 });
    const command = ['env', `PATH=${folder}`, '/bin/sh', ...imageCommand.slice(1, 4), 'main.js'];
    t.strictSame(await run(command), { code: 0, stdout, stderr: '' });
  }
});

t.test('chart and compose file: they name this version', async (t) => {
  t.match(readProjectFile('deploy/helm/verbatim/Chart.yaml'), `\nappVersion: ${version}\n`);
  const tags = ['compose', 'member'].flatMap((name) =>
    readProjectFile(`deploy/compose/${name}.yaml`).match(/(?<=:-verbatim:)[^}]+/g),
  );
  t.strictSame(new Set(tags), new Set([version]));
});

t.test('units: they are valid and confined', { skip: skipReason('systemd-analyze') }, async (t) => {
  const folder = await makeTempFolder(t);
  const [orderer, fabric, gateway, counter] = [
    'orderer@2',
    'fabric-orderer@o2',
    'gateway',
    'counter@2',
  ].map((name) => join(folder, `verbatim-${name}.service`)) as [string, string, string, string];
  writeFileSync(fabric, fabricUnit);
  writeFileSync(orderer, unit);
  mkdirSync(`${orderer}.d`);
  writeFileSync(`${orderer}.d/log-file.conf`, readProjectFile('deploy/systemd/log-file.conf'));
  writeFileSync(gateway, readProjectFile('deploy/systemd/verbatim-gateway.service'));
  writeFileSync(counter, readProjectFile('deploy/systemd/verbatim-counter@.service'));
  for (const file of [orderer, fabric, gateway, counter]) {
    const verified = await run(['systemd-analyze', 'verify', '--man=no', file]);
    t.equal(verified.code, 0);
    t.notMatch(verified.stderr, folder);
    const security = ['systemd-analyze', 'security', '--offline=true', '--threshold=20', file];
    t.match(await run(security), { code: 0 }, 'exposure of at most 2.0');
  }
});
