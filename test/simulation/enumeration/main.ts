/** `npm run enumerate`: tries lies in their numbered order. `npm run enumerate -- --help` lists the options. */
import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { failureKindOf } from '../regression-case.ts';
import { WorkerPool } from '../worker-pool.ts';
import { families, partNames } from './part.ts';
import { runSlice, type Slice, type SliceResult } from './slice.ts';

type Options = Pick<Slice, 'seed' | 'orderers' | 'family' | 'pairs' | 'trace'> & {
  readonly runs?: readonly [number, number];
  readonly except?: string;
  readonly rounds: number;
  readonly shard?: readonly [number, number];
  readonly jobs: number;
};

/** The runs of a part in one round. A faulty orderer in `crash` has few ways to do harm. */
function runsPerRound(part: string): number {
  const ofOrderers = /large-lists|faulty-member/.test(part) ? 5 : 25;
  const runs = part.startsWith('cores/') ? 1500 : ofOrderers;
  return part.includes('/crash/') ? runs / 5 : runs;
}

/** A worker that turns to another part has to record it first, so a slice has several rounds. */
const roundsPerSlice = 10;
const sliceSecondsMax = 3600;

const parseInteger = (min: number, max: number) => (text: string) => {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new InvalidArgumentError(`It must be an integer from ${min} to ${max}.`);
};

function parseRuns(text: string): [number, number] {
  const [, first, last = first] = /^(\d{1,15})(?:\.\.(\d{1,15}))?$/.exec(text) ?? [];
  if (Number(first) <= Number(last)) return [Number(first), Number(last)];
  throw new InvalidArgumentError('It must be a number, or a range such as 0..999.');
}

function parseShard(text: string): [number, number] {
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (index >= 1 && index <= count) return [index, count];
  throw new InvalidArgumentError('The second of three shards is 2/3.');
}

class Enumeration {
  readonly #options: Options;
  readonly #totals = new Map<string, { size: number; covered: number; equivalent: number }>();
  readonly #printedFailures = new Set<string>();
  failures = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** The parts take turns, so that an enumeration that is stopped has tried all of them. */
  *slicesOf(parts: readonly string[]): Generator<Slice> {
    const { runs, rounds, shard = [1, 1] } = this.#options;
    const open = new Set(parts);
    for (let turn = 0; open.size > 0; turn++) {
      for (const part of open) {
        const [first, last] = runs ?? [0, rounds * runsPerRound(part) - 1];
        const length = roundsPerSlice * runsPerRound(part);
        const from = first + turn * length;
        if (from > last || from >= (this.#totals.get(part)?.size ?? Number.POSITIVE_INFINITY))
          open.delete(part);
        else if ((turn + parts.indexOf(part)) % shard[1] === shard[0] - 1)
          yield { ...this.#options, part, from, to: Math.min(last + 1, from + length) };
      }
    }
  }

  add({ part, from, to }: Slice, result: SliceResult | string): void {
    if (typeof result === 'string') {
      this.#addFailure(part, `${from}..${to - 1}`, result);
      return;
    }
    for (const { number, plan, failure } of result.failed)
      this.#addFailure(part, `${number}`, `${failure}\n  ${plan}`);
    const total = this.#totals.get(part) ?? { size: result.size, covered: 0, equivalent: 0 };
    total.covered += result.covered;
    total.equivalent += result.equivalent;
    this.#totals.set(part, total);
    const failed = result.failed.length > 0 ? `; ${result.failed.length} FAILED` : '';
    console.log(`${part.padEnd(36)} ${describeCoverage([total])}${failed}`);
  }

  /** Prints the first failure of each kind in each part. */
  #addFailure(part: string, runs: string, failure: string): void {
    const { seed, pairs, orderers, family } = this.#options;
    const kind = `${part} ${failureKindOf(failure)}`;
    this.failures++;
    if (this.#printedFailures.has(kind)) return;
    this.#printedFailures.add(kind);
    const flags = [
      `--seed ${seed}`,
      pairs && '--pairs',
      orderers && `--orderers ${orderers}`,
      family && `--family ${family}`,
    ]
      .filter(Boolean)
      .join(' ');
    console.log(
      `FAILED: ${failure}\n  replay: npm run enumerate -- ${part} ${flags} --runs ${runs}`,
    );
  }

  describe(): string {
    return `${describeCoverage([...this.#totals.values()])}; ${this.failures} failed`;
  }
}

function describeCoverage(totals: readonly Omit<SliceResult, 'failed'>[]): string {
  const sum = (name: keyof (typeof totals)[number]) =>
    totals.reduce((all, each) => all + each[name], 0);
  const [covered, size] = [sum('covered'), sum('size')];
  const percent = ((100 * covered) / size).toLocaleString('en', { maximumSignificantDigits: 2 });
  const share = Number.isFinite(size)
    ? `of ${size.toLocaleString('en')} runs (${percent} %)`
    : 'pairs';
  return `${covered.toLocaleString('en')} ${share}, ${sum('equivalent')} of them equivalent to others`;
}

const command = new Command('npm run enumerate --')
  .description(
    'Try each lie at each step of short situations. A number gives the same run on every machine.',
  )
  .argument('[words...]', 'only the parts whose name contains one of these')
  .option(
    '--rounds <count>',
    'a round of all parts takes about 10 minutes of CPU',
    parseInteger(1, 1e9),
    1,
  )
  .option('--runs <range>', 'these runs of each part instead, such as 7 or 0..999', parseRuns)
  .addOption(new Option('--family <name>', 'only these runs').choices(families).conflicts('pairs'))
  .option('--except <word>', 'not the parts whose name contains this')
  .option('--pairs', 'runs with two lies')
  .option('--seed <number>', 'determines the order of the runs', parseInteger(0, 2 ** 32 - 1), 1)
  .option('--orderers <count>', 'by default the fewest that tolerate a fault', parseInteger(4, 7))
  .option('--shard <share>', 'only this share of the runs, such as 2/3', parseShard)
  .option(
    '--jobs <count>',
    'number of parallel runs',
    parseInteger(1, 1024),
    availableParallelism(),
  )
  .option('--trace', 'print every step and message')
  .addHelpText('after', `\nParts:\n  ${partNames.join('\n  ')}`)
  .parse();
const [options, words] = [command.opts() as Options, command.args];
const unknown = words.find((word) => !partNames.some((name) => name.includes(word)));
if (unknown !== undefined) command.error(`No part has "${unknown}" in its name.`, { exitCode: 2 });

const enumeration = new Enumeration(options);
const slices = enumeration.slicesOf(
  partNames
    .filter((name) => words.length === 0 || words.some((word) => name.includes(word)))
    .filter((name) => options.except === undefined || !name.includes(options.except)),
);
const workers = new WorkerPool(options.jobs, sliceSecondsMax);
async function work(): Promise<void> {
  for (const slice of slices)
    enumeration.add(slice, await (options.trace ? runSlice(slice) : workers.enumerate(slice)));
}
await Promise.all(Array.from({ length: options.trace ? 1 : options.jobs }, work));
workers.close();
console.log(`In all: ${enumeration.describe()}; ${Math.round(workers.cpuSeconds)} s of CPU`);
process.exitCode = enumeration.failures === 0 ? 0 : 1;
