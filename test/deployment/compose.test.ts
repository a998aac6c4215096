/** The services of `deploy/compose/compose.yaml`, as Compose reads them. `built/compose.ts` runs them. */
import t from 'tap';
import { idsUpTo } from '../../cli/machine/network-file.ts';
import { outputOf, skipReason } from '../support/programs.ts';

type Service = {
  readonly environment?: Readonly<Record<string, string>>;
  readonly volumes: readonly { readonly source: string }[];
  readonly ports?: readonly { readonly host_ip: string }[];
  readonly deploy?: { readonly replicas?: number };
};

type Services = Record<string, Service>;

/** The services that have a container. `variables`: as in the file `.env`. */
async function readServices(...variables: string[]): Promise<Services> {
  const command = 'docker-compose --file deploy/compose/compose.yaml --profile * config';
  const json = await outputOf(['env', ...variables, ...command.split(' '), '--format=json']);
  const all: Services = JSON.parse(json).services;
  return Object.fromEntries(Object.entries(all).filter(([, { deploy }]) => deploy?.replicas !== 0));
}

const choose = (count: number, model: string): string[] => [
  `VERBATIM_ORDERERS=${count}`,
  `VERBATIM_FAULT_MODEL=${model}`,
];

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
    t.match(services[`counter${id}`], { user: '10002:10001', network_mode: 'none' });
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
