/** The report of `verbatim bench coordination`, with medians over all rounds. */
import { formatNumber } from '../comparison-report.ts';
import { mediansOf } from '../harness/rounds.ts';
import { type HandOverFigures, holderTimeoutMs } from './hand-over.ts';
import type { TreeFigures } from './large-tree.ts';
import { type LoadFigures, type LoadName, loadNames, loads } from './loads.ts';
import type { LoneWriteFigures } from './lone-writes.ts';

/** The figures of one service in one round. */
export type Round = Readonly<Record<LoadName, LoadFigures>> & {
  readonly loneWrite: LoneWriteFigures;
  readonly handOver: HandOverFigures;
};

/** The medians of all rounds, and the rounds. The large tree is measured once. */
export type ServiceReport = Round & {
  readonly service: string;
  readonly tree: TreeFigures;
  readonly rounds: readonly Round[];
};

export type CoordinationReport = {
  readonly machine: string;
  /** Load average of the last minute before the start, caused by other processes. */
  readonly load: number;
  readonly dataBytes: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly nodes: number;
  /** The limit of the heap of each server of ZooKeeper, with the large tree. */
  readonly zooKeeperHeapMiB?: number;
  /** Verbatim first. */
  readonly results: readonly ServiceReport[];
};

export function createServiceReport(
  service: string,
  rounds: readonly Round[],
  tree: TreeFigures,
): ServiceReport {
  const names = [...loadNames, 'loneWrite', 'handOver'] as const;
  const medians = names.map((name) => [name, mediansOf(rounds.map((round) => round[name]))]);
  return { service, ...(Object.fromEntries(medians) as Round), tree, rounds };
}

export function formatHeading(report: CoordinationReport): string {
  const { dataBytes, warmupSeconds, seconds, rounds, machine, load, zooKeeperHeapMiB } = report;
  const zooKeeper = `3 servers, with a heap of at most ${zooKeeperHeapMiB} MiB for the large tree`;
  return [
    'run         coordination, 1 gateway, 4 orderers, writers listed, sync',
    ...(zooKeeperHeapMiB === undefined ? [] : [`ZooKeeper   ${zooKeeper}`]),
    `machine     ${machine}, load average ${load} before the start`,
    `load        ${dataBytes}-byte nodes, ${seconds} s of each load after ${warmupSeconds} s, rounds: ${rounds}`,
  ].join('\n');
}

type Row = readonly [name: string, read: (report: ServiceReport) => number | undefined];

function loadRows(name: LoadName): Row[] {
  const { operation, clients, outstanding } = loads[name];
  const title = `${operation}/s, ${clients} clients with ${outstanding} outstanding`;
  return [
    [title, (report) => report[name].perSecond],
    ['  CPU, µs per operation', (report) => report[name].cpuMicros],
    ['  the same, load generator', (report) => report[name].loadCpuMicros],
    ['  p50, ms', (report) => report[name].p50Ms],
    ['  p99, ms', (report) => report[name].p99Ms],
  ];
}

const rowsFor = (nodes: number, source: string): readonly Row[] => [
  ...loadNames.flatMap(loadRows),
  ['one setData alone, p50, ms', ({ loneWrite }) => loneWrite.p50Ms],
  ['  p99, ms', ({ loneWrite }) => loneWrite.p99Ms],
  ['  one transaction at the orderers, p50, ms', ({ loneWrite }) => loneWrite.orderingP50Ms],
  ['  at the fastest orderer, p50, ms', ({ loneWrite }) => loneWrite.fastestOrdererP50Ms],
  ['  added to that of the orderers, ms', ({ loneWrite }) => loneWrite.addedP50Ms],
  [`lock hand-over beyond ${holderTimeoutMs / 1000} s, p50, ms`, ({ handOver }) => handOver.p50Ms],
  ['  at most, ms', ({ handOver }) => handOver.maxMs],
  [`${nodes.toLocaleString('en')} nodes, MiB of one process`, ({ tree }) => tree.residentMiB],
  ['  MiB of all processes', ({ tree }) => tree.totalResidentMiB],
  ['  created per second', ({ tree }) => tree.createdPerSecond],
  [`  start of a second gateway from ${source}, s`, ({ tree }) => tree.secondGateway?.readySeconds],
  ['  MiB of that gateway', ({ tree }) => tree.secondGateway?.residentMiB],
];

/** The rows of the table: a column for each service, and the ratio of the first to the second. */
export function reportRows({ nodes, results }: CoordinationReport): Record<string, string>[] {
  const source = results[0]?.tree.secondGateway?.hasSnapshot ? 'a snapshot' : 'block 0';
  return rowsFor(nodes, source).map(([name, read]) => {
    const values = results.map(read);
    const cells = values.map((value) => (value === undefined ? '' : formatNumber(value)));
    const [own = 0, other = 0] = values;
    const ratio = own > 0 && other > 0 ? formatNumber(own / other, 2) : '';
    return {
      measured: name,
      ...Object.fromEntries(results.map(({ service }, index) => [service, cells[index]])),
      ...(results.length > 1 && { ratio }),
    };
  });
}
