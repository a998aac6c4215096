/** The report of `verbatim bench --fabric`, with medians over all rounds. */
import { mediansOf } from '../harness/rounds.ts';
import type { IdleFigures } from './idle-channels.ts';
import type { LoadFigures } from './load-process.ts';
import { type LoadKind, loadKinds } from './loads.ts';

/** The figures of one executable in one round. */
export type Round = Readonly<Record<LoadKind, LoadFigures>> & { readonly idleChannel: IdleFigures };

export type OrdererReport = Round & { readonly orderer: string };

export type FabricReport = {
  readonly machine: string;
  /** Load average of the last minute before the start, caused by other processes. */
  readonly load: number;
  readonly envelopeBytes: number;
  readonly rounds: number;
  /** Our orderers, and then those they are compared with. */
  readonly results: readonly OrdererReport[];
};

export function createOrdererReport(orderer: string, rounds: readonly Round[]): OrdererReport {
  const loads = loadKinds.map((kind) => [kind, mediansOf(rounds.map((round) => round[kind]))]);
  return {
    orderer,
    ...(Object.fromEntries(loads) as Record<LoadKind, LoadFigures>),
    idleChannel: mediansOf(rounds.map(({ idleChannel }) => idleChannel)),
  };
}

const measured: readonly (readonly [name: string, read: (report: OrdererReport) => number])[] = [
  ['many on a stream, tx/s', ({ stream }) => stream.perSecond],
  ['  CPU, µs per tx', ({ stream }) => stream.cpuMicros],
  ['a stream for each, to all orderers, tx/s', ({ gateway }) => gateway.perSecond],
  ['  CPU, µs per tx', ({ gateway }) => gateway.cpuMicros],
  ['a stream for each, to one orderer, tx/s', (report) => report['gateway-one'].perSecond],
  ['  CPU, µs per tx', (report) => report['gateway-one'].cpuMicros],
  ['one at a time, p50 until delivery, ms', ({ single }) => single.p50Ms],
  ['  CPU, µs per tx', ({ single }) => single.cpuMicros],
  ['an idle channel more, % of a core', ({ idleChannel }) => idleChannel.cpuPercent],
  ['  memory, MiB', ({ idleChannel }) => idleChannel.mebibytes],
];

/** The rows of the table: a column for each executable, and the ratio of the first to the second. */
export function reportRows({ results }: FabricReport): Record<string, string>[] {
  return measured.map(([name, read]) => {
    const values = results.map((report) => [report.orderer, formatNumber(read(report))]);
    const [own, other] = results.map(read);
    const ratio = own && other ? formatNumber(Number((own / other).toPrecision(2))) : '';
    return {
      measured: name,
      ...Object.fromEntries(values),
      ...(results.length > 1 && { ratio }),
    };
  });
}

const formatNumber = (value: number): string => value.toLocaleString('en');
