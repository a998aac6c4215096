/** `npm run history`: real orderers under faults, and a check of all that their clients were told. */
import { randomInt } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { checkHistory } from './checker.ts';
import { type FaultName, faults } from './faults.ts';
import type { History } from './history.ts';
import type { FaultModel } from './network.ts';
import { type RunOptions, run } from './run.ts';

const faultModels: readonly FaultModel[] = ['byzantine', 'hybrid', 'crash'];
const usage = `npm run history -- [options]
  --minutes 3           time of faults, which the fault models share; the last fault is finished
  --seed 7              chooses the faults, their orderers and their durations (default: a new one)
  --fault-model mixed   ${faultModels.join(', ')}, or mixed for one after the other
  --faults kill,pause   only these of: ${Object.keys(faults).join(', ')}
  --pruning on          on or off, for the second of the two channels
  --build FOLDER        another built checkout, whose orderers and commands are tested`;

/** A longer run takes several networks, because an orderer that often loses its votes may rejoin ever later. */
const networkMinutesMax = 5;

function fail(message: string): never {
  console.error(`${message}\n\n${usage}`);
  process.exit(2);
}

function readFlags() {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const options = {
    minutes: text('3'),
    seed: text(String(randomInt(1e9))),
    'fault-model': text('mixed'),
    faults: text(Object.keys(faults).join()),
    pruning: text('on'),
    build: text(resolve(import.meta.dirname, '../../..')),
    help: { type: 'boolean' },
  } as const;
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return fail((error as Error).message);
  }
}

function readRuns(): Omit<RunOptions, 'home'>[] {
  const { minutes, seed, pruning, build, help, ...flags } = readFlags();
  if (help) {
    console.log(usage);
    process.exit(0);
  }
  const faultNames = flags.faults.split(',') as FaultName[];
  const needsCounters = faultNames.every((name) => name === 'counter');
  const models = faultModels.filter((name) => ['mixed', name].includes(flags['fault-model']));
  const unknown = faultNames.find((name) => !Object.hasOwn(faults, name));
  if (!(Number(minutes) > 0)) fail(`--minutes must be a positive number, not "${minutes}".`);
  if (models.length === 0) fail(`There is no fault model "${flags['fault-model']}".`);
  if (unknown !== undefined) fail(`There is no fault "${unknown}".`);
  if (needsCounters && flags['fault-model'] !== 'hybrid') fail('Only hybrid has counters.');
  if (pruning !== 'on' && pruning !== 'off') fail(`--pruning must be on or off, not "${pruning}".`);
  if (!existsSync(join(build, 'out/deploy/cli.js'))) fail(`${build} is not a built checkout.`);
  const minutesOfModel = Number(minutes) / models.length;
  const roundCount = Math.ceil(minutesOfModel / networkMinutesMax);
  const durationMs = (60_000 * minutesOfModel) / roundCount;
  const common = { faultNames, durationMs, isPruning: pruning === 'on', build: resolve(build) };
  return Array.from({ length: roundCount }, (_, round) =>
    round === 0 ? seed : `${seed}.${round}`,
  ).flatMap((seed) => models.map((faultModel) => ({ ...common, seed, faultModel })));
}

function formatCounts(counts: Iterable<readonly [string, number]>): string {
  return [...counts]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, count]) => `${name} ${count}`)
    .join(', ');
}

function count(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

function printHistory({ operations, channels, healings }: History): void {
  const answers = operations.map((each) =>
    'answer' in each ? `${each.kind} ${each.answer.kind}` : each.kind,
  );
  console.log(`  ${operations.length} operations: ${formatCounts(count(answers))}`);
  for (const { name, blocks, gaps } of channels) {
    const unread = gaps.reduce((sum, { from, to }) => sum + to - from, 0);
    console.log(`  ${name}: ${blocks.length} blocks; at most ${unread} were pruned unread`);
  }
  console.log(`  ${healings.length} healings`);
}

/** Violations of one kind that are printed. The folder of the run has them all. */
const examplesMax = 3;

/** Returns true if the run has passed. Otherwise its folder is kept. */
async function runAndCheck(options: Omit<RunOptions, 'home'>): Promise<boolean> {
  console.log(`${options.faultModel}, seed ${options.seed}`);
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-history-'));
  const { history, steps, failure } = await run({ ...options, home: join(folder, 'network') });
  const violations = checkHistory(history);
  console.log(`  faults: ${formatCounts(steps)}`);
  printHistory(history);
  if (failure !== undefined) console.log(`  FAILED: ${failure.message}`);
  for (const [kind, total] of count(violations.map(({ kind }) => kind))) {
    console.log(`  FAILED: ${kind}, ${total} times`);
    const examples = violations.filter((each) => each.kind === kind).slice(0, examplesMax);
    for (const { channel, detail } of examples)
      console.log(`    ${channel}: ${detail.slice(0, 700)}`);
  }
  if (failure === undefined && violations.length === 0) {
    rmSync(folder, { recursive: true });
    return true;
  }
  writeFileSync(join(folder, 'violations.json'), JSON.stringify(violations, null, 1));
  const { operations, ...rest } = history;
  writeFileSync(join(folder, 'blocks.json'), JSON.stringify(rest));
  writeFileSync(
    join(folder, 'operations.jsonl'),
    operations.map((each) => JSON.stringify(each)).join('\n'),
  );
  console.log(`  The history, and the logs and files of the orderers, are in ${folder}`);
  return false;
}

// The handler of `exit` ends the orderers.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => process.exit(130));
const results: boolean[] = [];
for (const options of readRuns()) results.push(await runAndCheck(options));
const passed = results.filter(Boolean).length;
console.log(`${passed} passed, ${results.length - passed} failed`);
process.exit(passed === results.length ? 0 : 1);
