/**
 * `verbatim bench coordination`: measures a gateway with its orderers, and ZooKeeper in turns with
 * it under the same loads.
 */

import { Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { faultModelOption } from '../../cli/terminal/output.ts';
import { withStarted } from '../harness/closing.ts';
import {
  joinParts,
  leadInSecondsOf,
  loadPart,
  measureContest,
  type Part,
  withServices,
} from '../harness/contest.ts';
import { type LoadFigures, latencyTitles, loadTitles, type Timing } from '../harness/measure.ts';
import {
  compareServices,
  formatCount,
  type Line,
  rowsOf,
  showProgress,
  type Text,
} from '../harness/report.ts';
import {
  defaultWarmupSeconds,
  durationOption,
  type Flags,
  integerOption,
  rejectOtherOptions,
  roundsOption,
  sizeOption,
  subcommand,
  timingOf,
  writersOption,
} from '../harness/subcommand.ts';
import { warnIfInMemory } from '../harness/temporary-home.ts';
import { ordererCountOf } from '../rest/conditions.ts';
import { nodeData } from './frames.ts';
import { type CoordinationService, type OrdererOptions, startWithGateway } from './gateways.ts';
import { holderTimeoutMs, measureHandOver } from './hand-over.ts';
import { measureTree } from './large-tree.ts';
import { type LoadName, loadNames, loads, planLoads } from './loads.ts';
import { measureLoneWrites } from './lone-writes.ts';
import { findZooKeeper, startZooKeeper } from './zookeeper.ts';

const coordinationOptions = [
  new Option(
    '--compare-zookeeper <path>',
    'measure three servers of this `zkServer.sh` in turns with the gateway and its orderers',
  ),
  durationOption(5),
  integerOption(
    '--warmup <seconds>',
    'length of each load before the first round',
    0,
    3600,
  ).default(defaultWarmupSeconds),
  roundsOption().default(3),
  integerOption(
    '--nodes <number>',
    `nodes of ${nodeData.length} bytes for the memory measurement, which runs once after the rounds`,
    1,
    10_000_000,
  ).default(1_000_000),
  new Option('--writes', 'only setData by one client and by 64'),
  faultModelOption().default('byzantine'),
  writersOption().default('listed'),
  sizeOption('size of the nodes that are read and written').default(nodeData.length),
] as const;

type Options = Flags<typeof coordinationOptions>;

/**
 * The limit of ZooKeeper's heap: the default of Apache's distribution, or 1.5 KiB for each node if
 * that is more. Without a limit, resident memory would depend on the memory of the machine.
 */
const heapMebibytesFor = (nodes: number): number => Math.max(1000, Math.ceil((1.5 * nodes) / 1024));

/** Thousands of writes are in flight, and must fit into that heap. */
const dataBytesMax = 65_536;

/** `nodes`: the size of the tree that the service must be able to hold. */
export type Service = { readonly name: string; start(nodes: number): Promise<CoordinationService> };

/** Ours comes first. Throws a Failure before anything has started if the path is wrong. */
export async function findServices(
  options: OrdererOptions & Pick<Options, 'compareZookeeper'>,
): Promise<Service[]> {
  const ours = { name: 'verbatim', start: () => startWithGateway(options) };
  if (options.compareZookeeper === undefined) return [ours];
  const program = await findZooKeeper('--compare-zookeeper', options.compareZookeeper);
  const start = (nodes: number) =>
    startZooKeeper(program, { servers: 3, heapMebibytesMax: heapMebibytesFor(nodes) });
  return [ours, { name: `ZooKeeper ${program.version}`, start }];
}

async function measure(options: Options) {
  const { faultModel, writers, size: dataBytes, rounds, nodes } = options;
  if (dataBytes > dataBytesMax)
    throw new Failure('usage', `With \`bench coordination\`, --size is at most ${dataBytesMax}.`);
  const services = await findServices(options);
  warnIfInMemory();
  const run = { faultModel, writers, dataBytes, ...timingOf(options), rounds };
  if (options.writes)
    return { ...run, results: await measureRounds(services, ['writes', 'loneWrite'], run) };
  const results = await measureAll(services, run, nodes);
  const zooKeeperHeapMiB = services.length > 1 ? heapMebibytesFor(nodes) : undefined;
  return { ...run, nodes, zooKeeperHeapMiB, results };
}

type Figures = Record<LoadName, LoadFigures> & {
  readonly loneWrite: Awaited<ReturnType<typeof measureLoneWrites>>;
  readonly handOver: Awaited<ReturnType<typeof measureHandOver>>;
};

type Run = Timing & { readonly dataBytes: number; readonly rounds: number };

/** A round has the parts with these names. The warm-up is that of each part that has one. */
export function measureRounds<Name extends keyof Figures>(
  services: readonly Service[],
  names: readonly Name[],
  { warmupSeconds, seconds, dataBytes, rounds }: Run,
) {
  const withPlans = services.map(({ name, start }) => ({
    name,
    async start() {
      const running = await start(0);
      return { ...running, plans: planLoads(running.ports, dataBytes) };
    },
  }));
  return withServices(withPlans, async (contenders) => {
    const parts = names.map((name): Part<(typeof contenders)[number], object> => {
      if (name === 'handOver')
        return { name, contenders, measure: ({ ports }) => measureHandOver(ports) };
      if (name !== 'loneWrite') return loadPart(contenders, name, { name }, seconds);
      return {
        name,
        contenders,
        warmUp: (each, share) => measureLoneWrites(each, share, 0, dataBytes),
        measure: (each) => measureLoneWrites(each, leadInSecondsOf(seconds), seconds, dataBytes),
      };
    });
    const warmUps = parts.filter(({ warmUp }) => warmUp).length;
    const results = await measureContest(parts, rounds, warmUps * warmupSeconds);
    return joinParts<Pick<Figures, Name>>(parts, results);
  });
}

async function measureAll(services: readonly Service[], run: Run, nodes: number) {
  const turns = await measureRounds(services, [...loadNames, 'loneWrite', 'handOver'], run);
  const results = [];
  for (const [index, { name, start }] of services.entries()) {
    // New processes, because the heaps of the others have grown under the loads.
    showProgress(`Starting ${name} for the large tree …`);
    const tree = await withStarted(start(nodes), (running) => measureTree(running, nodes));
    results.push({ ...turns[index]!, tree });
  }
  return results;
}

type Report = Awaited<ReturnType<typeof measure>> & {
  nodes?: number;
  zooKeeperHeapMiB?: number | undefined;
};
type Result = Partial<Figures> & {
  readonly service: string;
  readonly tree?: Awaited<ReturnType<typeof measureTree>>;
};

function listRows(nodes: number, { tree }: Result) {
  const source = tree?.secondGateway?.hasSnapshot ? 'a snapshot' : 'block 0';
  return [
    ...loadNames.flatMap((name) => {
      const { operation, clients, outstanding } = loads[name];
      const title = `${operation}/s, ${clients} clients with ${outstanding} outstanding`;
      return rowsOf((result: Result) => result[name], { ...loadTitles(title), ...latencyTitles });
    }),
    ...rowsOf(({ loneWrite }: Result) => loneWrite, {
      ...latencyTitles,
      p50Ms: 'one setData alone, p50, ms',
      orderingP50Ms: '  one transaction at the orderers, p50, ms',
      fastestOrdererP50Ms: '  at the fastest orderer, p50, ms',
      addedP50Ms: '  added to that of the orderers, ms',
    }),
    ...rowsOf(({ handOver }: Result) => handOver, {
      p50Ms: `lock hand-over beyond ${holderTimeoutMs / 1000} s, p50, ms`,
      maxMs: '  at most, ms',
    }),
    ...rowsOf(({ tree }: Result) => tree, {
      residentMiB: `${formatCount(nodes)} nodes of ${nodeData.length} bytes, MiB of one process`,
      totalResidentMiB: '  MiB of all processes',
      createdPerSecond: '  created per second',
    }),
    ...rowsOf(({ tree }: Result) => tree?.secondGateway, {
      readySeconds: `  start of a second gateway from ${source}, s`,
      residentMiB: '  MiB of that gateway',
    }),
  ];
}

function describe(report: Report): Text {
  const { dataBytes, warmupSeconds, seconds, rounds } = report;
  const timing = `${seconds} s of each load after one warm-up of ${warmupSeconds} s, rounds: ${rounds}`;
  const orderers = `${ordererCountOf(report)} orderers, fault model ${report.faultModel}`;
  const lines: Line[] = [
    ['run', `coordination, 1 gateway, ${orderers}, writers ${report.writers}, sync`],
    ['load', `${dataBytes}-byte nodes, ${timing}`],
  ];
  const { nodes = 0, zooKeeperHeapMiB: heap, results } = report;
  if (heap)
    lines.push(['ZooKeeper', `3 servers, with at most ${heap} MiB of heap for the large tree`]);
  return { lines, table: compareServices<Result>(listRows(nodes, results[0]!), results) };
}

export const coordinationCommand = subcommand(
  'coordination',
  {
    description: 'measure reads, writes, lock hand-over and memory of the coordination service',
    examples: [
      'verbatim bench coordination --rounds 1 --nodes 100000',
      'verbatim bench coordination --compare-zookeeper /usr/share/zookeeper/bin/zkServer.sh',
      'verbatim bench coordination --writes --rounds 5 --duration 1',
    ],
    options: coordinationOptions,
  },
  measure,
  describe,
).hook('preAction', rejectOtherOptions);
