/** `verbatim bench --compare…` and `--beside`: several services under one load, in turns. */
import { type ContenderOptions, findContenders } from './contenders.ts';
import {
  loadPart,
  measureContest,
  type Service,
  type Target,
  withServices,
} from './harness/contest.ts';
import { type LoadFigures, latencyTitles, type Timing } from './harness/measure.ts';
import { compareServices, rowsOf, type Text } from './harness/report.ts';
import { startClock } from './harness/usage.ts';
import { describeRun, type Run } from './rest/conditions.ts';

export async function measureComparison(
  run: Run,
  timing: Timing,
  options: ContenderOptions,
  rounds = 3,
) {
  const services = await findContenders(run, options);
  const all = await measureClients(services, [run.connections], timing, rounds);
  const results = all.map(({ points, ...result }) => ({ ...result, ...points[0]! }));
  return { mode: 'comparison', ...run, seconds: timing.seconds, rounds, results };
}

/**
 * Returns a point for each service and number of clients. A round has all numbers, so that a slow minute of the
 * machine bends no curve. The first second after the start of a service is one sample, with the first number.
 */
export async function measureClients(
  services: readonly Service[],
  clientCounts: readonly number[],
  timing: Timing,
  rounds: number,
) {
  const firstSeconds = new Map<string, Figures>();
  const measureFirstSecond = async (running: readonly Target[]): Promise<void> => {
    const target = running.at(-1)!;
    const { measure } = loadPart([target], 'first second', { clients: clientCounts[0] }, 1, 0);
    firstSeconds.set(target.name, await measureTurn(measure, target, running));
  };
  const measureWarm = (targets: readonly Target[]) => {
    const parts = clientCounts.map((clients) => {
      const part = loadPart(targets, `${clients} clients`, { clients }, timing.seconds);
      return { ...part, measure: (target: Target) => measureTurn(part.measure, target, targets) };
    });
    return measureContest(parts, rounds, timing.warmupSeconds);
  };
  const results = await withServices(services, measureWarm, measureFirstSecond);
  return services.map(({ name }, index) => ({
    service: name,
    firstSecond: firstSeconds.get(name),
    points: clientCounts.map((clients, part) => {
      const { service, ...figures } = results[part]![index]!;
      return { clients, ...figures };
    }),
  }));
}

export type Figures = Awaited<ReturnType<typeof measureTurn>>;

/** The figures of a turn under their names in JSON, and what the services without load took meanwhile. */
async function measureTurn(
  measure: (target: Target) => Promise<LoadFigures>,
  target: Target,
  running: readonly Target[],
) {
  const allPids = new Set(running.flatMap(({ pids }) => pids));
  const readResting = startClock([...allPids].filter((pid) => !target.pids.includes(pid)));
  const { perSecond, cpuMicros, loadCpuMicros, busiestThreadMicros, signedLate, ...others } =
    await measure(target);
  const resting = readResting();
  return {
    transactionsPerSecond: perSecond,
    cpuMicrosPerTransaction: cpuMicros,
    loadCpuMicrosPerTransaction: loadCpuMicros,
    busiestThreadMicrosPerTransaction: busiestThreadMicros,
    ...others,
    restingPercentOfCore: resting.cpuMicros / (1e4 * resting.seconds),
  };
}

type Report = Awaited<ReturnType<typeof measureComparison>>;

type Result = Report['results'][number];

const rows = [
  ...rowsOf((result: Result) => result, {
    transactionsPerSecond: 'transactions/s',
    cpuMicrosPerTransaction: '  CPU, µs for each',
    loadCpuMicrosPerTransaction: '  the same, load generator',
    busiestThreadMicrosPerTransaction: '  the same, busiest thread',
    ...latencyTitles,
    restingPercentOfCore: 'the others at rest, % of a core',
  }),
  ...rowsOf(({ firstSecond }: Result) => firstSecond, {
    transactionsPerSecond: 'first second: transactions/s',
    ...latencyTitles,
  }),
];

export const describeComparison = (report: Report): Text => ({
  lines: describeRun(report),
  table: compareServices(rows, report.results),
});
