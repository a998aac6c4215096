/** `verbatim bench --compare…` and `--beside`: several services under one load, in turns. */
import { findContenders, type Run } from './contenders.ts';
import { measureContest } from './harness/contest.ts';
import type { Timing } from './harness/measure.ts';
import { compareServices, type Row, type Text } from './harness/report.ts';
import type { BenchOptions } from './options.ts';
import { describeRun } from './rest/conditions.ts';

export async function measureComparison(run: Run, timing: Timing, options: BenchOptions) {
  const { rounds = 3 } = options;
  const results = await measureContest(await findContenders(run, options), timing, rounds);
  return { mode: 'comparison', ...run, seconds: timing.seconds, rounds, results };
}

type Report = Awaited<ReturnType<typeof measureComparison>>;

const rows: readonly Row<Report['results'][number]>[] = [
  ['transactions/s', (figures) => figures.transactionsPerSecond],
  ['CPU, µs per transaction', (figures) => figures.cpuMicrosPerTransaction],
  ['the same, load generator', (figures) => figures.loadCpuMicrosPerTransaction],
  ['the same, busiest thread', (figures) => figures.busiestThreadMicrosPerTransaction],
  ['confirmed, p50, ms', (figures) => figures.p50Ms],
  ['confirmed, mean, ms', (figures) => figures.meanMs],
  ['confirmed, p99, ms', (figures) => figures.p99Ms],
  ['the others at rest, % of a core', (figures) => figures.restingPercentOfCore],
  ['first second: transactions/s', ({ firstSecond }) => firstSecond?.transactionsPerSecond],
  ['first second: p50, ms', ({ firstSecond }) => firstSecond?.p50Ms],
  ['first second: p99, ms', ({ firstSecond }) => firstSecond?.p99Ms],
];

export const describeComparison = (report: Report): Text => ({
  lines: describeRun(report),
  table: compareServices(rows, report.results),
});
