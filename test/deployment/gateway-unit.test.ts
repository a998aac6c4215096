/**
 * Installs a gateway by the steps of docs/coordination-deployment.md, and runs the command of its unit.
 * The paths of the system are in a temporary folder, and the gateway runs as the user of this test.
 */
import { strict as assert } from 'node:assert';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { findMissing, isForGateways, readAlerts } from '../networks/monitoring-queries.ts';
import { outputOf, readProjectFile } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { until } from '../support/until.ts';
import { apiPort, createOrderers, hostOf, ids } from './orderers.ts';
import { commandOf, valuesOf } from './unit-file.ts';

t.test(
  'gateway unit: it serves after the steps of the manual, with all metrics of the alerts',
  async (t) => {
    const orderers = await createOrderers(t);
    const { folder, home } = orderers;
    const [operations, clients] = [`${hostOf(5)}:19181`, `${hostOf(5)}:12181`];
    const relocate = (content: string): string =>
      content
        .replace(/\/(etc|var\/lib)\//g, `${folder}$&`)
        .replaceAll('/opt/verbatim', root)
        .replace(/\bh(\d):8001/g, (_, id) => `${hostOf(Number(id))}:${apiPort}`)
        .replace('127.0.0.1:9181', operations);
    for (const path of ['etc/default', 'etc/systemd/system', 'var/lib/verbatim-gateway'])
      mkdirSync(join(folder, path), { recursive: true });
    copyFileSync(join(folder, 'ca.pem'), join(home, 'ca.pem'));
    for (const id of ids) orderers.start(id);
    await orderers.untilReady();

    const section = readProjectFile('docs/coordination-deployment.md').split(/^## /m)[1]!;
    const steps = section.match(/(?<=```sh\n)[^`]+/g)!.join('');
    const urls = ids.map((id) => `https://${hostOf(id)}:${apiPort}`);
    const script = `
    export VERBATIM_HOME=${home} VERBATIM_API=${urls.join()}
    verbatim() { ${process.execPath} ${commandLine} "$@"; }
    useradd() { :; }
    systemctl() { :; }
    mkdir ${folder}/work && cd ${folder}/work
    ${relocate(steps).replace(/ -[go] verbatim-gateway/g, '')}`;
    await outputOf(['sh', '-ec', script]);

    const unitFile = join(folder, 'etc/systemd/system/verbatim-gateway.service');
    const unit = relocate(readFileSync(unitFile, 'utf8'));
    const variables = [
      ...valuesOf(unit, 'Environment'),
      ...readFileSync(valuesOf(unit, 'EnvironmentFile')[0]!, 'utf8').trim().split('\n'),
      `VERBATIM_GATEWAY_LISTEN=${clients}`,
      `PATH=${dirname(process.execPath)}`,
    ];
    // Otherwise the gateway would look for the hosts of the manual.
    assert(variables.includes(`VERBATIM_API=${urls.join().replaceAll('https://', '')}`));
    const gateway = spawn('env', ['-i', ...variables, ...commandOf(unit)], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const log = text(gateway.stderr);
    t.teardown(() => gateway.kill('SIGKILL'));
    const get = (path: string) => fetch(`http://${operations}${path}`).catch(() => undefined);
    await until(async () => gateway.exitCode !== null || (await get('/readyz'))?.status === 200);
    if (gateway.exitCode !== null) throw new Error(await log);
    const create = ['coordination', 'create', '/a', 'b', '--server', clients];
    t.match(await verbatim(create, {}), { code: 0 });

    const metrics = await (await get('/metrics'))!.text();
    // This one has a value only with TLS for clients.
    const expiry = 'verbatim_gateway_certificate_expiry_timestamp_seconds';
    t.match(metrics, `# TYPE ${expiry} `);
    const series = [...metrics.match(/^verbatim_\S+/gm)!, expiry];
    for (const { expr, annotations } of readAlerts().filter(isForGateways))
      t.strictSame(findMissing(expr, annotations.summary, series), [], expr);
    gateway.kill('SIGTERM');
    t.strictSame(await once(gateway, 'exit'), [0, null]);
  },
);
