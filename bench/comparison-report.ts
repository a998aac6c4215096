/** The report of a bench that compares services. */
import type { LoadOptions, RunConditions } from './conditions.ts';
import type { ServiceFigures } from './services.ts';

/** The medians of all rounds, and the rounds. */
export type ServiceReport = ServiceFigures & {
  readonly service: string;
  readonly rounds: readonly ServiceFigures[];
};

export type ComparisonReport = RunConditions &
  LoadOptions & {
    readonly mode: 'comparison';
    readonly seconds: number;
    readonly rounds: number;
    /** Our orderers first. */
    readonly results: readonly ServiceReport[];
  };

const measured: Readonly<Record<keyof ServiceFigures, string>> = {
  transactionsPerSecond: 'transactions/s',
  cpuMicrosPerTransaction: 'CPU, µs per transaction',
  loadCpuMicrosPerTransaction: 'the same, load generator',
  p50Ms: 'confirmed, p50, ms',
  p99Ms: 'confirmed, p99, ms',
};

/** A column for each service, and the ratio of the first one to each other one. */
export function comparisonRows({
  results: [own, ...others],
}: Pick<ComparisonReport, 'results'>): Record<string, string>[] {
  if (own === undefined) return [];
  return Object.entries(measured).map(([member, name]) => {
    const read = (report: ServiceReport): number => report[member as keyof ServiceFigures];
    const columns = others.flatMap((other) => [
      [other.service, formatNumber(read(other))],
      [`ratio to ${other.service}`, formatNumber(read(own) / read(other), 2)],
    ]);
    return {
      measured: name,
      [own.service]: formatNumber(read(own)),
      ...Object.fromEntries(columns),
    };
  });
}

export const formatNumber = (value: number, digits = 3): string =>
  Number(value.toPrecision(digits)).toLocaleString('en', { maximumFractionDigits: 3 });
