/** The content of a table of `verbatim bench report`, and the rows of a load. */
import type { LoadFigures } from './harness/measure.ts';
import { formatNumber } from './harness/report.ts';

export type Row = readonly string[];
export type Content = {
  readonly header: Row;
  readonly rows: readonly Row[];
  readonly note?: string;
};

export const loadHeader = [
  'load',
  'service',
  'per second',
  'p50, ms',
  'mean, ms',
  'p99, ms',
  'CPU, µs',
];

/** The rows of one load: one for each service. Missing figures stay empty. */
export function loadRows<Result extends { readonly service: string }>(
  label: string,
  results: readonly Result[],
  read: (result: Result) => Partial<LoadFigures>,
): Row[] {
  return results.map((result, index) => {
    const { perSecond, p50Ms, meanMs, p99Ms, cpuMicros } = read(result);
    const cells = [perSecond, p50Ms, meanMs, p99Ms, cpuMicros].map((each) => formatNumber(each, 3));
    return [index === 0 ? label : '', result.service, ...cells];
  });
}
