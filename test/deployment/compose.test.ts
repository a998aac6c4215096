/** Runs the commands, variables and volumes of `deploy/compose/compose.yaml`, from empty volumes. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { makeHosts } from '../support/network-namespaces.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import {
  type Container,
  image,
  makeVolume,
  runContainer,
  runRedirected,
  startContainer,
  type Variables,
} from './containers.ts';
import { dashboardQueries } from './queries.ts';
import { outputOf, skipReason, until } from './tools.ts';

type Service = {
  readonly entrypoint: readonly string[] | null;
  readonly command: readonly string[] | null;
  readonly environment?: Variables;
  readonly volumes: readonly { type: string; source: string; target: string; read_only?: true }[];
  readonly ports?: readonly { readonly host_ip: string }[];
  readonly healthcheck?: { readonly test?: readonly string[] };
};

async function readServices(): Promise<Record<string, Service>> {
  const command = 'docker-compose --file deploy/compose/compose.yaml --profile * config';
  const json = await outputOf([...command.split(' '), '--format=json']);
  return JSON.parse(json.replaceAll('$$', '$')).services;
}

const ids = [1, 2, 3, 4];
/** The user of Prometheus in its image. */
const prometheusUser = 65_534;

t.test('compose: all services are confined', { skip: skipReason('docker-compose') }, async (t) => {
  const services = await readServices();
  for (const [name, service] of Object.entries(services)) {
    t.match(service, { read_only: true, cap_drop: ['ALL'], logging: { options: Object } }, name);
    for (const port of service.ports ?? []) t.equal(port.host_ip, '127.0.0.1', name);
  }
  for (const id of ids) {
    const volumes = services[`orderer${id}`]!.volumes.map(({ source }) => source);
    t.strictSame(volumes, [`orderer${id}`, 'shared']);
  }
  t.strictSame(
    services['gateway']!.volumes.map(({ source }) => source),
    ['gateway'],
  );
});

t.test(
  'compose: starts from nothing, is monitored, and survives the loss of a volume',
  { skip: skipReason('docker-compose', 'containers', 'prometheus', 'curl') },
  async (t) => {
    const [services, folder, hosts] = [
      await readServices(),
      await makeTempFolder(t),
      await makeHosts(t, 4),
    ];
    await outputOf([...hosts[4]!.commandPrefix, 'ip', 'link', 'set', 'lo', 'up']);
    const application = join(folder, 'application');
    await outputOf(['sh', 'deploy/container/add-verbatim.sh', application]);
    const hostsFile = join(folder, 'hosts');
    const hostNames = ids.map((id) => `10.0.0.${id} orderer${id}\n`).join('');
    writeFileSync(hostsFile, `${hostNames}${hosts[4]!.address} gateway\n`);
    const containerOf = (name: string, ...args: string[]): Container => {
      const { entrypoint, command, environment, volumes } = services[name]!;
      const mounts = volumes.map(({ type, source, target, read_only: isReadOnly }) => {
        if (type === 'bind') return { source, target, isReadOnly };
        const imageOwner = image.ownFolders.includes(target) ? image.user : 0;
        const owner = source === 'prometheus' ? prometheusUser : imageOwner;
        return { source: makeVolume(folder, source, owner), target, isReadOnly };
      });
      return {
        host: /^(init|seed)/.test(name) ? undefined : hosts[Number(/\d|$/.exec(name)![0] || 5) - 1],
        command: entrypoint ? [...entrypoint, ...args] : (command ?? image.command),
        environment,
        application,
        mounts: [...mounts, { source: hostsFile, target: '/etc/hosts', isReadOnly: true }],
      };
    };
    const job = (name: string, ...args: string[]) => runContainer(containerOf(name, ...args), 'hi');
    const exec = (id: number, command: readonly string[]) =>
      runContainer({ ...containerOf(`orderer${id}`), command });
    const curl = (...args: string[]) =>
      runContainer({ ...containerOf('verbatim'), command: ['curl', '-sf', ...args] });
    const untilReady = (id: number) =>
      until(async () => (await curl(`orderer${id}:8001/readyz`)).code === 0);
    const readinessCheck = services['orderer1']!.healthcheck!.test!.slice(1);

    t.match(await job('init'), { code: 0, stdout: 'Created a network.' });
    const prometheus = containerOf('prometheus');
    const command = ['prometheus', ...prometheus.command];
    startContainer(t, { ...prometheus, command, user: prometheusUser });
    for (const result of await Promise.all(ids.map((id) => job(`seed${id}`))))
      t.match(result, { code: 0, stdout: 'has its first folder' });
    const start = (id: number) => startContainer(t, containerOf(`orderer${id}`));
    const first = start(1);
    await until(() => first.log().includes('ready for clients'));
    t.match(await exec(1, image.healthCheck), { code: 0 }, 'healthy without a quorum');
    t.match(await exec(1, readinessCheck), { code: 1, stderr: 'is not ready' });
    const [, , last] = [2, 3, 4].map(start);
    for (const id of ids) await untilReady(id);
    t.match(await exec(1, readinessCheck), { code: 0 });
    t.match(await job('verbatim', 'submit'), { code: 0, stdout: 'block 1, index 0' });
    t.match(await curl('orderer1:8001/v1/chain'), { code: 22 }, 'a token is needed');
    t.match(await curl('-H', 'accept: text/html', 'orderer1:8001'), { stdout: /<script/ });
    const shared = readdirSync(join(folder, 'shared'));
    t.notMatch(shared.map((name) => readFileSync(join(folder, 'shared', name))).join(), 'PRIVATE');

    t.equal(await last!.stop(), 0);
    rmSync(join(folder, 'orderer4'), { recursive: true });
    t.strictSame(await job('init'), { code: 0, stdout: '', stderr: '' }, 'the second `up`');
    t.match(await job('seed1'), { code: 0, stdout: 'keeps its folder' });
    t.match(await job('seed4'), { code: 0, stdout: 'had a folder before' });
    const emptied = start(4);
    await untilReady(4);
    const next = await job('verbatim', 'submit');
    t.match(next, { stdout: 'block 3, index 0' }, 'block 2 begins the new epoch');

    const backupFile = join(folder, 'orderer4.backup');
    const transfer = (action: string, redirection: '<' | '>') =>
      runRedirected(
        { ...containerOf('orderer4'), command: ['verbatim', action, '-'] },
        redirection,
        backupFile,
      );
    t.match(await transfer('backup', '>'), { code: 0, stderr: /blocks 0 to \d.*verified/ });
    t.not((await transfer('restore', '<')).code, 0, 'a running orderer is not restored');
    t.equal(await emptied.stop(), 0);
    t.match(await transfer('restore', '<'), { code: 0 });
    t.match(await job('seed4'), { code: 0, stdout: 'keeps its folder' });
    start(4);
    await untilReady(4);
    t.match(await job('verbatim', 'submit'), { stdout: 'block 5, index 0' }, 'in a third epoch');

    const query = async (expression: string): Promise<unknown[]> => {
      const url = '127.0.0.1:9090/api/v1/query';
      const { code, stdout } = await curl('--data-urlencode', `query=${expression}`, url);
      return code === 0 ? JSON.parse(stdout).data.result : [];
    };
    await until(async () => (await query('rate(verbatim_envelopes_total[1m])')).length > 0);
    for (const expression of dashboardQueries()) {
      // These have no values without TLS, or without faulty orderers.
      if (/certificate_expiry|suspicions|offences/.test(expression)) continue;
      await until(async () => (await query(expression)).length > 0);
      t.pass(expression);
    }
    t.match((await curl('127.0.0.1:9090/api/v1/rules')).stdout, 'VerbatimNoQuorum');

    t.strictSame(await query('up{job="verbatim-gateways"}'), [], 'no gateway without its profile');
    for (const _ of [1, 2]) t.match(await job('init-gateway'), { code: 0 });
    const gateway = startContainer(t, containerOf('gateway'));
    const probe = services['gateway']!.healthcheck!.test!.slice(1);
    const probeGateway = () => runContainer({ ...containerOf('gateway'), command: probe });
    await until(async () => (await probeGateway()).code === 0);
    t.match(await job('verbatim', 'coordination', 'create', '/greeting', 'hello'), { code: 0 });
    await until(async () => (await query('verbatim_gateway_serving == 1')).length > 0);
    t.equal(await gateway.stop(), 0);
    t.match(await probeGateway(), { code: 1 });

    rmSync(join(folder, 'admin'), { recursive: true });
    t.match(await job('init'), { code: 3, stderr: 'a network exists' }, 'no second network');
  },
);
