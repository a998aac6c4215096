/** The report of `verbatim bench calls`: a line for each row and interface, and the gaps to the references. */
import { medianOf } from '../harness/contest.ts';
import { formatCount, formatNumber, type Line, type Text } from '../harness/report.ts';
import { titleOfPart } from './chain.ts';
import type { InterfaceName } from './interfaces/calls.ts';
import type { Result } from './measure.ts';
import type { Row } from './rows.ts';

type Measured = Omit<Result, 'kind' | 'isOther'>;

export type ReportLine = Measured & {
  readonly row: string;
  readonly interface: InterfaceName;
  /** The same interface of the other build. */
  readonly other?: Measured | undefined;
  /** Its rate, divided by that of each of these. */
  readonly ratios: { readonly [Name in 'other' | 'orderer' | 'etcd']?: number | undefined };
};

/** `gap`: how many times as fast the reference is. */
export type Gap = Pick<ReportLine, 'row' | 'interface'> & {
  readonly reference: InterfaceName;
  readonly gap: number;
};

/** The events and blocks of a part of the chain, at this build and at the other. */
type ChainPart = { readonly events: number; readonly blocks: readonly number[] };

export type Comparison = {
  readonly chain: Readonly<Record<string, ChainPart>>;
  readonly lines: readonly ReportLine[];
  /** The worst comes first. */
  readonly gaps: readonly Gap[];
};

export type Report = Comparison & {
  readonly other?: string | undefined;
  readonly etcd?: string | undefined;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
};

/** Turns of one round are neighbours in time, so each round gives a ratio, and the median of these counts. */
const ratioOf = (own: Result, other: Result | undefined): number | undefined =>
  other && medianOf(own.rounds.map((each, i) => each.perSecond / other.rounds[i]!.perSecond));

const measuredOf = ({ kind: _kind, isOther: _isOther, ...measured }: Result): Measured => measured;

function linesOf(row: Row, results: readonly Result[]): ReportLine[] {
  const find = (kind: InterfaceName, isOther = false) =>
    results.find((each) => each.kind === kind && each.isOther === isOther);
  return results
    .filter(({ isOther }) => !isOther)
    .map((own) => {
      const other = find(own.kind, true);
      const ratios = {
        other: ratioOf(own, other),
        orderer: row.interfaces.includes(own.kind) ? ratioOf(own, find('orderer')) : undefined,
        etcd: own.kind === 'etcd' ? undefined : ratioOf(own, find('etcd')),
      };
      const names = { row: row.title, interface: own.kind };
      return { ...names, ...measuredOf(own), other: other && measuredOf(other), ratios };
    });
}

/** The reference is etcd where that was measured, and otherwise one orderer. */
function gapsOf({ row, interface: name, ratios }: ReportLine): Gap[] {
  const reference = ratios.etcd === undefined ? 'orderer' : 'etcd';
  const ratio = name === 'orderer' ? undefined : ratios[reference];
  return ratio === undefined ? [] : [{ row, interface: name, reference, gap: 1 / ratio }];
}

export function compareResults(
  rows: readonly Row[],
  results: ReadonlyMap<Row, readonly Result[]>,
): Comparison {
  const chain: Record<string, ChainPart> = {};
  const lines = rows.flatMap((row) => {
    const ofRow = linesOf(row, results.get(row)!);
    const { events = 0, blocks, other } = ofRow[0]!;
    if (row.part !== undefined && blocks)
      chain[titleOfPart(row.part)] = { events, blocks: [blocks, other?.blocks ?? []].flat() };
    return ofRow;
  });
  return { chain, lines, gaps: lines.flatMap(gapsOf).sort((a, b) => b.gap - a.gap) };
}

export function describeCalls(report: Report): Text {
  const { other, etcd, rounds, seconds, warmupSeconds, chain, lines, gaps } = report;
  const timing = `medians of ${rounds} rounds of ${seconds} s, after a warm-up of ${warmupSeconds} s; outside the group manual, a third of these times`;
  const parts = Object.entries(chain).map(([title, { events, blocks }]): Line => {
    const counts = blocks.map(formatCount).join(' blocks, and at the other build in ');
    return ['read', `${title}: ${formatCount(events)} events in ${counts} blocks`];
  });
  return {
    lines: [
      ['figures', timing],
      ['ratios', 'the rate of the line, divided by that which the column names'],
      ...(other === undefined ? [] : [['other', other] as const]),
      ...(etcd === undefined ? [] : [['etcd', `${etcd}, 3 servers, through etcd3`] as const]),
      ...parts,
    ],
    table: lines.map(({ ratios, ...line }, index) => ({
      row: line.row === lines[index - 1]?.row ? '' : line.row,
      interface: line.interface,
      'per second': formatNumber(line.perSecond, 3),
      'p50, ms': formatNumber(line.p50Ms, 2),
      'p99, ms': formatNumber(line.p99Ms, 2),
      ...(other && {
        'other, per second': formatNumber(line.other?.perSecond, 3),
        'to other': formatNumber(ratios.other, 2),
      }),
      'to orderer': formatNumber(ratios.orderer, 2),
      ...(etcd && { 'to etcd': formatNumber(ratios.etcd, 2) }),
    })),
    summary: gaps.map(({ gap, ...line }) => ({ ...line, 'times as fast': formatNumber(gap, 2) })),
  };
}
