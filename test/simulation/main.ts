/**
 * `npm run sim`: executes one simulation run or a range of them. `npm run sim -- --help` lists the
 * options.
 */

import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { caseOf, printResult, runAll, shrinkAndSave } from './batch-run.ts';
import { isPlacement, type Placement } from './byzantine/placement.ts';
import { type FaultModelChoice, faultModelChoices } from './fault-models.ts';
import { type FaultProfileName, faultProfiles, type RunKind } from './fault-profiles.ts';
import { readCase, runCase, type SimulationCase } from './regression-case.ts';
import { faultModelsFor, replayArgumentsOf, runOf } from './runs.ts';
import { WorkerPool } from './worker-pool.ts';

type CliOptions = {
  readonly seed?: bigint;
  readonly seeds?: readonly [bigint, bigint];
  readonly case?: string;
  readonly faultModel: FaultModelChoice;
  readonly profile: FaultProfileName;
  readonly byzantine?: Placement;
  readonly liar?: Placement;
  readonly jobs: number;
  readonly ignore?: string;
  readonly timed?: true;
  readonly trace?: true;
  readonly shrink?: boolean;
};

function parseSeed(text: string): bigint {
  if (!/^\d{1,20}$/.test(text) || BigInt(text) >= 2n ** 64n)
    throw new InvalidArgumentError('Seeds are integers from 0 to 2^64 - 1.');
  return BigInt(text);
}

function parseSeedRange(text: string): [bigint, bigint] {
  const [first = '', last = '', ...rest] = text.split('..');
  if (rest.length > 0) throw new InvalidArgumentError('A range has the form 1..200.');
  return [parseSeed(first), parseSeed(last)];
}

function parsePlacementOption(text: string): Placement {
  if (!isPlacement(text))
    throw new InvalidArgumentError(
      'Expected one or two strategies with their roles, such as B5@primary+B31@backup.',
    );
  return text;
}

function parseProfile(text: string): FaultProfileName {
  // `liars` is the former name of the profile `byzantine`.
  const name = text === 'liars' ? 'byzantine' : text;
  if (!(name in faultProfiles))
    throw new InvalidArgumentError(`Profiles are ${Object.keys(faultProfiles).join(', ')}.`);
  return name as FaultProfileName;
}

function parseJobs(text: string): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < 1)
    throw new InvalidArgumentError('It must be an integer of at least 1.');
  return Math.min(count, availableParallelism());
}

function* runsOf(
  kind: RunKind,
  choice: FaultModelChoice,
  [first, last]: readonly [bigint, bigint],
  isTimed: boolean,
) {
  for (let seed = first; seed <= last; seed++) yield { ...runOf(kind, seed, choice), isTimed };
}

async function runOne(
  simulationCase: SimulationCase,
  replayArguments: string,
  options: CliOptions,
): Promise<boolean> {
  const printLine = options.trace && ((line: string): void => console.log(line));
  const result = await runCase(simulationCase, printLine);
  printResult(result, replayArguments);
  const hasPassed = result.failures.length === 0;
  if (!hasPassed && options.shrink) {
    const workers = new WorkerPool(options.jobs);
    await shrinkAndSave(simulationCase, workers, options.jobs);
    workers.close();
  }
  return hasPassed;
}

async function run(options: CliOptions): Promise<boolean> {
  const { seed, seeds, faultModel } = options;
  const kind = options.byzantine ?? options.liar ?? options.profile;
  const isTimed = options.timed === true;
  if (isTimed && !isPlacement(kind))
    return command.error('The option --timed needs --byzantine.', { exitCode: 2 });
  if (options.case !== undefined)
    return runOne(readCase(options.case), `--case ${options.case}`, options);
  if (faultModelsFor(kind, faultModel).length === 0)
    return command.error(`There are no runs "${kind}" in the fault model ${faultModel}.`, {
      exitCode: 2,
    });
  if (seed !== undefined) {
    const one = { ...runOf(kind, seed, faultModel), isTimed };
    return runOne(caseOf(one, options.ignore), replayArgumentsOf(one), options);
  }
  if (seeds !== undefined) return runAll(runsOf(kind, faultModel, seeds, isTimed), options);
  return command.error('Missing option: --seed, --seeds or --case.', { exitCode: 2 });
}

const profileLines = Object.entries(faultProfiles).map(
  ([name, { description }]) => `  ${name.padEnd(14)}${description}`,
);
const command = new Command('npm run sim --')
  .description(
    'Simulate clusters of orderers under faults. A seed gives the same run on every machine.',
  )
  .addOption(new Option('--seed <number>', 'execute one run').argParser(parseSeed))
  .addOption(
    new Option(
      '--seeds <range>',
      'execute a range of runs, such as 1..200; failing ones are shrunk and saved',
    ).argParser(parseSeedRange),
  )
  .addOption(
    new Option('--fault-model <name>', 'of block 0; mixed divides the seeds between the three')
      .choices(faultModelChoices)
      .default('byzantine'),
  )
  .option('--case <file>', 'execute a saved case')
  .addOption(
    new Option('--profile <name>', 'kind of faults, see below')
      .argParser(parseProfile)
      .default('swarm'),
  )
  .addOption(
    new Option(
      '--byzantine <strategies>',
      'runs with one Byzantine strategy, such as B5@primary, or two: B5@primary+B31@backup',
    ).argParser(parsePlacementOption),
  )
  .addOption(
    // The former name of --byzantine.
    new Option('--liar <strategies>').argParser(parsePlacementOption).hideHelp(),
  )
  .addOption(
    new Option('--jobs <count>', 'number of parallel runs')
      .argParser(parseJobs)
      .default(availableParallelism()),
  )
  .option(
    '--timed',
    'with --byzantine: default settings, no other faults, and bounds on the latency',
  )
  .option('--ignore <pattern>', 'failures that match this regular expression do not count')
  .option('--trace', 'with one run: print every message, block and log entry')
  .option('--shrink', 'with one run: if it fails, shrink it and save the case')
  .option('--no-shrink', 'with a range of runs: only list those that fail')
  .addHelpText('after', `\nProfiles:\n${profileLines.join('\n')}`)
  .parse();
process.exitCode = (await run(command.opts() as CliOptions)) ? 0 : 1;
