import { Failure } from '../cli/terminal/failure.ts';
import { setDataBytesMax, setDataModule } from './coordination/set-data.ts';
import { findZooKeeper, startZooKeeper } from './coordination/zookeeper.ts';
import { putBytesMax, putsModule } from './etcd/puts.ts';
import { findEtcd, startEtcd } from './etcd/servers.ts';
import type { LoadPlans } from './harness/load-processes.ts';
import { figuresOf, measurePlans, type Timing } from './harness/measure.ts';
import { compareServices, type Row, type Text } from './harness/report.ts';
import { planRequests } from './harness/request-load.ts';
import { measureInTurns } from './harness/rounds.ts';
import type { RunningService } from './harness/servers.ts';
import type { BenchOptions } from './options.ts';
import { type Build, findBuild } from './rest/build.ts';
import { describeRun, type Run as RestRun } from './rest/conditions.ts';
import { planSubmissions } from './rest/load.ts';
import { type BenchNetworkOptions, ordererPids, startBenchNetwork } from './rest/network.ts';

type Run = RestRun & BenchNetworkOptions;

/** A service to compare. Each start has empty storage. */
type Service = {
  readonly name: string;
  start(): Promise<Omit<RunningService, 'ports'> & { readonly load: LoadPlans }>;
};

export async function measureComparison(run: Run, timing: Timing, options: BenchOptions) {
  const { rounds = 3 } = options;
  const services = await findServices(run, timing, options);
  const results = await measureInTurns(services, rounds, async ({ name, start }) => {
    const { load, pids, close } = await start();
    const figures = figuresOf(await measurePlans(load, { ...timing, name, pids }).finally(close));
    return {
      transactionsPerSecond: figures.perSecond,
      cpuMicrosPerTransaction: figures.cpuMicros,
      loadCpuMicrosPerTransaction: figures.loadCpuMicros,
      p50Ms: figures.p50Ms,
      p99Ms: figures.p99Ms,
    };
  });
  return { mode: 'comparison', ...run, seconds: timing.seconds, rounds, results };
}

/** Our orderers come first. */
async function findServices(run: Run, timing: Timing, options: BenchOptions): Promise<Service[]> {
  const orderers = (build?: Build): Service => ({
    name: build?.folder ?? 'verbatim',
    async start() {
      const { network, close } = await startBenchNetwork({ ...run, build });
      return { pids: ordererPids({ network }), load: planSubmissions(network, run, timing), close };
    },
  });
  const servers = (
    name: string,
    start: () => Promise<RunningService>,
    module: string,
  ): Service => ({
    name,
    start: () =>
      start().then((service) => ({ ...service, load: planRequests(module, run, service.ports) })),
  });
  const requireSize = (option: string, bytesMax: number): string => {
    if (run.envelopeBytes <= bytesMax) return option;
    throw new Failure('usage', `With ${option}, --size is at most ${bytesMax}.`);
  };
  const services = [orderers()];
  if (options.compare !== undefined) services.push(orderers(findBuild(options.compare)));
  if (options.compareEtcd !== undefined) {
    const etcd = await findEtcd(requireSize('--compare-etcd', putBytesMax), options.compareEtcd);
    services.push(servers(`etcd ${etcd.version}`, () => startEtcd(etcd), putsModule));
  }
  if (options.compareZookeeper !== undefined) {
    const option = requireSize('--compare-zookeeper', setDataBytesMax);
    const program = await findZooKeeper(option, options.compareZookeeper);
    const start = () => startZooKeeper(program, { servers: 3 });
    services.push(servers(`ZooKeeper ${program.version}`, start, setDataModule));
  }
  return services;
}

type Report = Awaited<ReturnType<typeof measureComparison>>;

const rows: readonly Row<Report['results'][number]>[] = [
  ['transactions/s', (figures) => figures.transactionsPerSecond],
  ['CPU, µs per transaction', (figures) => figures.cpuMicrosPerTransaction],
  ['the same, load generator', (figures) => figures.loadCpuMicrosPerTransaction],
  ['confirmed, p50, ms', (figures) => figures.p50Ms],
  ['confirmed, p99, ms', (figures) => figures.p99Ms],
];

export const describeComparison = (report: Report): Text => ({
  lines: describeRun(report),
  table: compareServices(rows, report.results),
});
