/** Runs the commands, variables and volumes of `deploy/compose/compose.yaml`, from empty volumes. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { idsUpTo } from '../../cli/machine/orderer-ids.ts';
import { dashboardQueries } from '../networks/monitoring-queries.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { outputOf, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import {
  type Container,
  image,
  makeVolume,
  runContainer,
  runRedirected,
  startContainer,
  type Variables,
} from './containers.ts';

type Service = {
  readonly entrypoint: readonly string[] | null;
  readonly command: readonly string[] | null;
  readonly environment?: Variables;
  readonly volumes: readonly { type: string; source: string; target: string; read_only?: true }[];
  readonly ports?: readonly { readonly host_ip: string }[];
  readonly user?: string;
  readonly network_mode?: string;
  readonly deploy?: { readonly replicas?: number };
  readonly healthcheck?: { readonly test?: readonly string[] };
};

type Services = Record<string, Service>;

/** The services that have a container. `variables`: as in the file `.env`. */
async function readServices(...variables: string[]): Promise<Services> {
  const command = 'docker-compose --file deploy/compose/compose.yaml --profile * config';
  const json = await outputOf(['env', ...variables, ...command.split(' '), '--format=json']);
  const all: Services = JSON.parse(json.replaceAll('$$', '$')).services;
  return Object.fromEntries(Object.entries(all).filter(([, { deploy }]) => deploy?.replicas !== 0));
}

const choose = (count: number, model: string): string[] => [
  `VERBATIM_ORDERERS=${count}`,
  `VERBATIM_FAULT_MODEL=${model}`,
];

/** The user of Prometheus in its image. */
const prometheusUser = 65_534;

/** The container of a service, whose volumes are in `folder`. */
function toContainer(service: Service, folder: string, args: readonly string[] = []): Container {
  const { entrypoint, command, environment, volumes } = service;
  const mounts = volumes.map(({ type, source, target, read_only: isReadOnly }) => {
    if (type === 'bind') return { source, target, isReadOnly };
    const [owner, group] = image.owners.get(target) ?? [
      source === 'prometheus' ? prometheusUser : 0,
    ];
    return { source: makeVolume(folder, source, owner, group), target, isReadOnly };
  });
  const [user, group] = service.user?.split(':').map(Number) ?? [];
  const words = entrypoint ? [...entrypoint, ...args] : (command ?? image.command);
  return { command: words, environment, mounts, user, group };
}

t.test('compose: all services are confined', { skip: skipReason('docker-compose') }, async (t) => {
  const services = await readServices(...choose(5, 'hybrid'));
  for (const [name, service] of Object.entries(services)) {
    t.match(service, { read_only: true, cap_drop: ['ALL'], logging: { options: Object } }, name);
    for (const port of service.ports ?? []) t.equal(port.host_ip, '127.0.0.1', name);
  }
  const volumesOf = (name: string) => services[name]!.volumes.map(({ source }) => source);
  for (const id of idsUpTo(5)) {
    t.strictSame(volumesOf(`orderer${id}`), [`orderer${id}`, 'shared', `socket${id}`]);
    t.strictSame(volumesOf(`counter${id}`), [`counter${id}`, `socket${id}`]);
    t.match(services[`counter${id}`], { user: `10002:${image.user}`, network_mode: 'none' });
  }
  t.strictSame(volumesOf('gateway'), ['gateway']);
});

t.test(
  'compose: two variables choose the services',
  { skip: skipReason('docker-compose') },
  async (t) => {
    t.strictSame(
      Object.keys(await readServices()),
      Object.keys(await readServices(...choose(4, 'byzantine'))),
    );
    for (const count of [1, 3, 4, 5]) {
      for (const model of [count === 4 ? 'byzantine' : 'crash', 'hybrid']) {
        const services = await readServices(...choose(count, model));
        const kinds = [
          'orderer',
          'card',
          'seed',
          ...(model === 'hybrid' ? ['counter', 'seed-counter'] : []),
        ];
        t.strictSame(
          new Set(Object.keys(services).filter((name) => /\d$/.test(name))),
          new Set(kinds.flatMap((kind) => idsUpTo(count).map((id) => kind + id))),
        );
        const urls = idsUpTo(count).map((id) => `orderer${id}:8001`);
        t.equal(services['gateway']!.environment!['VERBATIM_API'], urls.join());
      }
    }
  },
);

t.test(
  'compose: a network with all keys in the volume admin keeps them, and its size',
  { skip: skipReason('docker-compose', 'containers') },
  async (t) => {
    const folder = await makeTempFolder(t);
    const init = async (...variables: string[]) =>
      runContainer(toContainer((await readServices(...variables))['init']!, folder));
    const services = await readServices(...choose(4, 'hybrid'));
    const asVersion04 = `cd; verbatim network init --fault-model hybrid --hosts orderer1 orderer2 orderer3 orderer4
      verbatim counter show --home network/counter1 > network/counter1/entry
      mkdir -m 770 records; chmod g+x network; chmod -R g+rX network/counter1`;
    const tools = toContainer(services['verbatim']!, folder);
    t.match(await runContainer({ ...tools, command: ['sh', '-ec', asVersion04] }), { code: 0 });
    for (const name of ['seed-counter1', 'card1', 'init', 'seed1'])
      t.match(await runContainer(toContainer(services[name]!, folder)), { code: 0 }, name);
    for (const kind of ['orderer', 'counter'])
      t.strictSame(
        readFileSync(join(folder, `${kind}1/${kind}/key.pem`)),
        readFileSync(join(folder, `admin/network/${kind}1/key.pem`)),
      );
    const { api, transport } = JSON.parse(
      readFileSync(join(folder, 'shared/orderer.json'), 'utf8'),
    );
    for (const addresses of [api.endpoints, transport.addresses])
      t.strictSame(Object.keys(addresses), ['1', '2', '3', '4']);
    t.match(await init(...choose(5, 'crash')), { code: 3, stderr: 'Set VERBATIM_ORDERERS=4' });
  },
);

t.test(
  'compose: three orderers and their counters start from nothing, are monitored, and survive the loss of a volume',
  { skip: skipReason('docker-compose', 'containers', 'prometheus', 'curl') },
  async (t) => {
    const ids = idsUpTo(3);
    const [services, folder, hosts] = [
      await readServices(...choose(3, 'hybrid')),
      await makeTempFolder(t),
      await makeHosts(t, 3),
    ];
    await outputOf([...hosts[3]!.commandPrefix, 'ip', 'link', 'set', 'lo', 'up']);
    const application = join(folder, 'application');
    await outputOf(['sh', 'deploy/container/add-verbatim.sh', application]);
    const hostsFile = join(folder, 'hosts');
    const hostNames = ids.map((id) => `10.0.0.${id} orderer${id}\n`).join('');
    writeFileSync(hostsFile, `${hostNames}${hosts[3]!.address} gateway\n`);
    const containerOf = (name: string, ...args: string[]): Container => {
      const container = toContainer(services[name]!, folder, args);
      const host = hosts[Number(/\d|$/.exec(name)![0] || 4) - 1];
      return {
        ...container,
        host: services[name]!.network_mode === 'none' ? undefined : host,
        application,
        mounts: [
          ...container.mounts,
          { source: hostsFile, target: '/etc/hosts', isReadOnly: true },
        ],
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

    for (const result of await Promise.all(ids.map((id) => job(`seed-counter${id}`))))
      t.match(result, { code: 0, stdout: 'has its first instance' });
    for (const id of ids) t.match(await job(`card${id}`), { code: 0 });
    t.match(await job('init'), { code: 0, stdout: 'Created a network.' });
    const prometheus = containerOf('prometheus');
    const command = ['prometheus', ...prometheus.command];
    startContainer(t, { ...prometheus, command, user: prometheusUser });
    for (const result of await Promise.all(ids.map((id) => job(`seed${id}`))))
      t.match(result, { code: 0, stdout: 'has its first folder' });
    const startCounter = (id: number) => startContainer(t, containerOf(`counter${id}`));
    const [, secondCounter] = ids.map(startCounter);
    const start = (id: number) => startContainer(t, containerOf(`orderer${id}`));
    const first = start(1);
    await until(() => first.log().includes('ready for clients'));
    t.match(await exec(1, image.healthCheck), { code: 0 }, 'healthy without a quorum');
    t.match(await exec(1, readinessCheck), { code: 1, stderr: 'is not ready' });
    const [second, last] = [2, 3].map(start);
    for (const id of ids) await untilReady(id);
    t.match(await exec(1, readinessCheck), { code: 0 });
    t.match(await job('verbatim', 'submit'), { code: 0, stdout: 'block 1, index 0' });
    t.match(await curl('orderer1:8001/v1/chain'), { code: 22 }, 'a token is needed');
    t.match(await curl('-H', 'accept: text/html', 'orderer1:8001'), { stdout: /<script/ });
    const search = ['grep', '-rl', 'PRIVATE KEY', join(folder, 'admin'), join(folder, 'shared')];
    const keys = (await outputOf(search)).replaceAll(`${folder}/admin/network/`, '');
    t.strictSame(keys.trim().split('\n').sort(), ['admin/key.pem', 'client/key.pem']);

    t.equal(await last!.stop(), 0);
    rmSync(join(folder, 'orderer3'), { recursive: true });
    for (const name of ['card1', 'card3']) t.match(await job(name), { code: 0 });
    t.strictSame(await job('init'), { code: 0, stdout: '', stderr: '' }, 'the second `up`');
    t.match(await job('seed1'), { code: 0, stdout: 'keeps its folder' });
    t.match(await job('seed3'), { code: 0, stdout: 'has its first folder' });
    const emptied = start(3);
    await until(() => emptied.log().includes('ready for clients'));
    const administer = (words: string) => job('verbatim', 'network', ...words.split(' '));
    const card = (id: number) => `/home/verbatim/orderer${id}.card`;
    t.match(await administer(`replace 3 --card ${card(1)}`), { code: 2, stderr: 'orderer1' });
    t.match(await administer(`replace 3 --card ${card(3)}`), { code: 0 });
    const next = await job('verbatim', 'submit');
    t.match(next, { stdout: 'block 3, index 0' }, 'block 2 lists its new key');

    const backupFile = join(folder, 'orderer3.backup');
    const transfer = (action: string, redirection: '<' | '>') =>
      runRedirected(
        { ...containerOf('orderer3'), command: ['verbatim', action, '-'] },
        redirection,
        backupFile,
      );
    t.match(await transfer('backup', '>'), { code: 0, stderr: /blocks 0 to \d.*verified/ });
    t.not((await transfer('restore', '<')).code, 0, 'a running orderer is not restored');
    t.equal(await emptied.stop(), 0);
    t.match(await transfer('restore', '<'), { code: 0 });
    t.match(await job('seed3'), { code: 0, stdout: 'keeps its folder' });
    const restored = start(3);
    await untilReady(3);
    t.match(await job('verbatim', 'submit'), { stdout: 'block 5, index 0' }, 'in a third epoch');

    const counterCheck = services['counter2']!.healthcheck!.test!.slice(1);
    const checkCounter = () => runContainer({ ...containerOf('counter2'), command: counterCheck });
    t.match(await checkCounter(), { code: 0 });
    t.equal(await secondCounter!.stop(), 0);
    t.match(await checkCounter(), { code: 4 });
    await Promise.all([second!.stop(), restored.stop()]);
    for (const name of ['counter2', 'orderer2', 'orderer3'])
      rmSync(join(folder, name), { recursive: true });
    for (const name of ['seed-counter2', 'card2', 'card3', 'seed2', 'seed3'])
      t.match(await job(name), { code: 0 }, name);
    startCounter(2);
    for (const { log } of [2, 3].map(start)) await until(() => log().includes('ready for clients'));
    t.match(await administer(`restart --replace 2 3 --cards ${card(2)} ${card(3)}`), { code: 0 });
    for (const id of ids) await untilReady(id);
    t.match(await job('verbatim', 'submit'), { code: 0 }, 'after the loss of three volumes');

    const query = async (expression: string): Promise<unknown[]> => {
      const url = '127.0.0.1:9090/api/v1/query';
      const { code, stdout } = await curl('--data-urlencode', `query=${expression}`, url);
      return code === 0 ? JSON.parse(stdout).data.result : [];
    };
    await until(async () => (await query('rate(verbatim_envelopes_total[1m])')).length > 0);
    for (const expression of dashboardQueries()) {
      // These have no values without TLS, without a limit of the disk, or without faulty orderers.
      if (/certificate_expiry|disk_limit|suspicions|offences/.test(expression)) continue;
      await until(async () => (await query(expression)).length > 0);
      t.pass(expression);
    }
    await until(async () => (await query('verbatim_counter_reachable == 1')).length === 3);
    t.equal((await query('up')).length, 3, 'only members are targets');
    t.match((await curl('127.0.0.1:9090/api/v1/rules')).stdout, 'VerbatimNoQuorum');

    t.strictSame(await query('up{job="verbatim-gateways"}'), [], 'no gateway without its profile');
    t.match(await job('init-gateway'), { code: 0 });
    const gatewayKey = join(folder, 'gateway/client/key.pem');
    const ownersKey = readFileSync(join(folder, 'admin/network/client/key.pem'), 'utf8');
    t.not(readFileSync(gatewayKey, 'utf8'), ownersKey);
    writeFileSync(gatewayKey, ownersKey);
    for (const _ of [1, 2]) t.match(await job('init-gateway'), { code: 0 });
    t.not(readFileSync(gatewayKey, 'utf8'), ownersKey, 'also in a volume of version 0.4');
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
