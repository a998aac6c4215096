/** `verbatim bench sweep`: latency and CPU time against throughput, from one client to hundreds. */

import { accessSync, constants, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Option } from 'commander';
import { Failure } from '../base/failure.ts';
import { type Figures, measureClients } from './comparison.ts';
import { contenderOptions, findContenders, variantOptions } from './contenders.ts';
import { drawPlot } from './harness/plot.ts';
import { formatNumber, formatRatio, host, type Text } from './harness/report.ts';
import {
  type Flags,
  listOption,
  roundsOption,
  sizeOption,
  subcommand,
  timingOf,
  timingOptions,
} from './harness/subcommand.ts';
import { conditionsOf, describeNetwork, describeRun } from './rest/conditions.ts';

const defaultClients = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512];

const sweepOptions = [
  listOption('--clients <numbers>', 'numbers of concurrent requests', [1, 10_000], defaultClients),
  new Option('--plot <file>', 'write latency against throughput as SVG'),
  sizeOption().default(300),
  // Four orderers on two cores are still compiling after 30 s, when that time is divided among many loads.
  ...timingOptions({ duration: 1, warmup: 60 }),
  roundsOption().default(5),
  ...variantOptions,
  ...contenderOptions,
] as const;

async function measureSweep(options: Flags<typeof sweepOptions>) {
  const { rounds, wait, fault, plot, duration: seconds } = options;
  const clients: readonly number[] = [...new Set(options.clients)].sort((a, b) => a - b);
  if (plot !== undefined) requireWritableFolder(plot);
  const load = { envelopeBytes: options.size, perRequest: 1, rate: null, wait };
  const run = { ...conditionsOf(options), fault, ...load };
  const services = await findContenders({ ...run, connections: clients.at(-1)! }, options);
  const results = await measureClients(services, clients, timingOf(options), rounds);
  return { mode: 'sweep', ...run, clients, seconds, rounds, results };
}

/** A wrong path must not cost the minutes of a sweep. */
function requireWritableFolder(file: string): void {
  try {
    accessSync(dirname(file), constants.W_OK);
  } catch {
    throw new Failure('usage', `--plot ${file}: its folder is missing, or cannot be written.`);
  }
}

type Report = Awaited<ReturnType<typeof measureSweep>>;

const columns = [
  ['tx/s', 'tx/s', 'transactionsPerSecond'],
  ['p50, ms', 'p50', 'p50Ms'],
  ['mean, ms', 'mean', 'meanMs'],
  ['p99, ms', 'p99', 'p99Ms'],
  ['CPU, µs per tx', 'CPU', 'cpuMicrosPerTransaction'],
] as const;

export function describeSweep(report: Report): Text {
  const { clients, results, rounds, seconds } = report;
  /** One row for each service that has these figures. */
  const rowsOf = (label: string, all: readonly (Figures | undefined)[]) =>
    all.flatMap((figures, index) => {
      if (figures === undefined) return [];
      const row: Record<string, string> = { clients: label, service: results[index]!.service };
      for (const [title, , name] of columns) row[title] = formatNumber(figures[name], 3);
      for (const [, title, name] of all.length > 1 ? columns : [])
        row[`ratio ${title}`] = index > 0 ? formatRatio(all[0]?.[name], figures[name]) : '';
      return [row];
    });
  const resting = results.flatMap(({ points }) => points.map((each) => each.restingPercentOfCore));
  return {
    lines: [
      ...describeRun(report),
      [
        'figures',
        `medians of ${rounds} rounds of ${seconds} s; a ratio is verbatim's figure divided by that of the row`,
      ],
      ['at rest', `the services without load took up to ${Math.max(...resting)} % of a core`],
    ],
    table: [
      ...clients.flatMap((count, index) =>
        rowsOf(
          String(count),
          results.map(({ points }) => points[index]),
        ),
      ),
      ...rowsOf(
        `${clients[0]}, first second`,
        results.map(({ firstSecond }) => firstSecond),
      ),
    ],
  };
}

function plotSweep(report: Report): string {
  const { envelopeBytes, wait, rounds, seconds, results } = report;
  return drawPlot({
    title: 'Latency against throughput',
    notes: [
      `${describeNetwork(report)}; ${envelopeBytes} bytes, until ${wait}`,
      `${host.machine}; medians of ${rounds} rounds of ${seconds} s; the numbers at the points are clients`,
    ],
    xTitle: 'transactions per second',
    yTitle: 'latency, p50, ms',
    curves: results.map(({ service, points }) => ({
      name: service,
      points: points.map(({ transactionsPerSecond, p50Ms, clients }) => ({
        x: transactionsPerSecond,
        y: p50Ms,
        label: String(clients),
      })),
    })),
  });
}

export const sweepCommand = subcommand(
  'sweep',
  {
    description:
      'measure latency and CPU time against throughput, from one client to hundreds, with one envelope in each request',
    examples: [
      'verbatim bench sweep --compare-etcd /usr/bin/etcd --plot sweep.svg',
      'verbatim bench sweep --clients 1,16 --wait decided --beside provider=tcp --beside fast-path=false',
    ],
    options: sweepOptions,
  },
  async (options) => {
    const report = await measureSweep(options);
    if (options.plot !== undefined) writeFileSync(options.plot, plotSweep(report));
    return report;
  },
  describeSweep,
);
