/** The files of `deploy/systemd/`, against systemd's own checks and the real logrotate. */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { version } from '../../base/version.ts';
import { nodeOptions } from '../../cli/machine/launch.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { ordererProgram } from '../../cli/network/orderers.ts';
import { readProjectFile, run, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { image } from './containers.ts';
import { createOrderers, hostOf, metricsPort } from './orderers.ts';
import { commandOf } from './unit-file.ts';

const unit = readProjectFile('deploy/systemd/verbatim-orderer@.service');
const fabricUnit = readProjectFile('deploy/systemd/verbatim-fabric-orderer@.service');

t.test('unit and image: they start Node with the options of launch.ts', async (t) => {
  const shell = image.command.slice(0, 4);
  const options = nodeOptions.filter((option) => option !== '--disable-sigusr1');
  t.strictSame(image.command, [...shell, ...options, '/opt/verbatim/out/orderer/main.js']);
  t.strictSame(commandOf(unit).slice(1, -2), image.command.slice(1));
  t.strictSame(commandOf(fabricUnit).slice(1, -2), image.command.slice(1, -1));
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
    const command = ['env', `PATH=${folder}`, ...commandOf(unit).slice(0, 4), 'main.js'];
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

t.test(
  'logrotate: the log continues in a new file',
  { skip: skipReason('logrotate') },
  async (t) => {
    const { folder, home } = await createOrderers(t);
    const logs = join(folder, 'logs');
    mkdirSync(logs, { mode: 0o750 });
    const log = join(logs, 'orderer1.log');
    const output = openSync(log, 'a');
    const orderer = spawn(process.execPath, [ordererProgram, '--home', ordererHome(home, 1)], {
      env: { VERBATIM_OPERATIONS_LISTEN: `${hostOf(1)}:${metricsPort}` },
      stdio: ['ignore', output, output],
    });
    t.teardown(() => orderer.kill('SIGKILL'));
    const hasLine = (text: string) => existsSync(log) && readFileSync(log, 'utf8').includes(text);
    await until(() => hasLine('ready for clients'));

    const config = join(folder, 'logrotate.conf');
    const adapted = readProjectFile('deploy/systemd/logrotate.conf')
      .replace('/var/log/verbatim', logs)
      .replace(' verbatim verbatim', '')
      .replace(/systemctl kill --signal=HUP .*/, `kill -HUP ${orderer.pid}`);
    writeFileSync(config, adapted, { mode: 0o644 });
    for (const _ of [1, 2]) {
      const result = await run(['logrotate', '--force', '--state', join(folder, 'state'), config]);
      t.match(result, { code: 0, stderr: /^$/ });
      await until(() => hasLine('log opened again'));
    }
    t.strictSame(readdirSync(logs).sort(), ['orderer1.log', 'orderer1.log.1', 'orderer1.log.2.gz']);
  },
);
