/** The output of all benchmarks: the progress line, and a report as JSON, as lines or as a table. */
import { cpus, loadavg } from 'node:os';
import { machine } from '../../base/limits/machine.ts';
import { printJson, printTable } from '../../cli/terminal/output.ts';
import { ed25519Arithmetic, ed25519Tables } from '../../native/crypto.ts';

/** Where a benchmark runs. `load` is the load average of the last minute before its start. */
export const host = {
  machine: `${cpus()[0]?.model.trim() || process.arch}, ${machine.cores} cores, Node ${process.versions.node}`,
  ed25519: ed25519Tables === undefined ? 'libsodium' : ed25519Arithmetic,
  load: loadavg()[0] ?? 0,
};

/** Replaces the progress line. Prints nothing if standard error is not a terminal. */
export function showProgress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
}

export type Line = readonly [name: string, text: string];

/** A report without `--json`. */
export type Text = {
  readonly lines?: readonly Line[];
  readonly table?: readonly object[];
  /** A second table, which ends the report. */
  readonly summary?: readonly object[];
};

/** Prints the report of a benchmark when it has ended. */
export async function runAndPrint<Report>(
  { json }: { readonly json?: true },
  measuring: Promise<Report>,
  describe: (report: Report) => Text,
): Promise<void> {
  const report = roundNumbers(await measuring.finally(() => showProgress('')));
  if (json) return printJson({ ...host, ...report });
  const { lines = [], table, summary = [] } = describe(report);
  const machine: Line = ['machine', `${host.machine}, load average ${host.load} before the start`];
  for (const [name, text] of [machine, ['Ed25519', host.ed25519], ...lines])
    console.log(`${name.padEnd(12)}${text}`);
  if (table !== undefined) printTable(table);
  if (summary.length === 0) return;
  console.log();
  printTable(summary);
}

/** Rounds fractions to three significant digits, since no measurement is more precise. */
export function roundNumbers<T>(report: T): T {
  return JSON.parse(JSON.stringify(report), (_, value) =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(3)) : value,
  );
}

export const formatCount = (value: number): string => Math.round(value).toLocaleString('en');

export const formatNumber = (value: number | undefined, digits: number): string =>
  value === undefined ? '' : Number(value.toPrecision(digits)).toLocaleString('en');

/** Empty if one of the figures is missing or zero. */
export const formatRatio = (own: number | undefined, other: number | undefined): string =>
  formatNumber(own && other ? own / other : undefined, 2);

type Row<Result> = readonly [name: string, read: (result: Result) => number | undefined];

/** A row for each of these members of what `read` finds in a result. */
export const rowsOf = <Result, Figures>(
  read: (result: Result) => Figures | undefined,
  titles: { readonly [Name in keyof NoInfer<Figures>]?: string },
): Row<Result>[] =>
  (Object.keys(titles) as (keyof Figures)[]).map((name) => [
    titles[name]!,
    (result) => read(result)?.[name] as number | undefined,
  ]);

/**
 * A table with a column for each service, and the ratio of the first one to each other one. It lacks the rows that
 * were not measured.
 */
export function compareServices<Figures extends { readonly service: string }>(
  rows: readonly Row<Figures>[],
  results: readonly Figures[],
): Record<string, string>[] {
  const measuredRows = rows.filter(([, read]) => read(results[0]!) !== undefined);
  return measuredRows.map(([measured, read]) => {
    const cells: Record<string, string> = { measured };
    const own = read(results[0]!);
    for (const [index, figures] of results.entries()) {
      const value = read(figures);
      cells[figures.service] = formatNumber(value, 3);
      const ratio = results.length > 2 ? `ratio to ${figures.service}` : 'ratio';
      if (index > 0) cells[ratio] = formatRatio(own, value);
    }
    return cells;
  });
}
