/** Defines the commands below `verbatim bench`, and the options that they share with it. */
import { Command, type CommandUnknownOpts, InvalidArgumentError, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { exampleHelp, integerParser } from '../../cli/terminal/output.ts';
import type { Timing } from './measure.ts';
import { runAndPrint, type Text } from './report.ts';

export type Scenario<Options, Report> = {
  readonly description: string;
  readonly examples: readonly string[];
  readonly options?: readonly Option[];
  measure(options: Options): Promise<Report>;
  describe(report: Report): Text;
};

/** The command also has `--json`. */
export function subcommand<Options, Report>(name: string, scenario: Scenario<Options, Report>) {
  const created = new Command(name)
    .description(scenario.description)
    .option('--json', 'print JSON')
    .addHelpText('after', exampleHelp(...scenario.examples))
    .action((_, command) => {
      const options = optionsOf(command);
      return runAndPrint(options, () => scenario.measure(options as Options), scenario.describe);
    });
  for (const option of scenario.options ?? []) created.addOption(option);
  return created;
}

/** `bench` parses the options before the name of a subcommand. Its defaults do not apply there. */
export const optionsOf = (command: CommandUnknownOpts): Record<string, unknown> => ({
  ...command.opts(),
  ...givenOptions(command.parent!),
  ...givenOptions(command),
});

/** A hook for a subcommand in which the other options of `bench` have no meaning. */
export function rejectOtherOptions(command: CommandUnknownOpts): void {
  const parent = command.parent!;
  const given = parent.options.filter((option) => option.attributeName() in givenOptions(parent));
  const other = given.find((option) => !command.options.some(({ long }) => long === option.long));
  if (other)
    throw new Failure('usage', `${other.long} is not an option of \`bench ${command.name()}\`.`);
}

/** The options that the command line has given to this command. */
function givenOptions(command: CommandUnknownOpts): Record<string, unknown> {
  const isGiven = ([name]: [string, unknown]) => command.getOptionValueSource(name) === 'cli';
  return Object.fromEntries(Object.entries(command.opts()).filter(isGiven));
}

export const positiveInteger = integerParser(1, 1_000_000);

const [secondsMin, secondsMax] = [0.1, 24 * 3600];

export function durationSeconds(text: string): number {
  const seconds = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (seconds >= secondsMin && seconds <= secondsMax) return seconds;
  throw new InvalidArgumentError(`It must be a number from ${secondsMin} to ${secondsMax}.`);
}

export const sizeOption = (about: string) =>
  new Option('--size <bytes>', about).argParser(positiveInteger);

export const writersOption = () =>
  new Option('--writers <policy>', 'anyone: signatures are not verified; listed: they are').choices(
    ['anyone', 'listed'],
  );

export const defaultWarmupSeconds = 20;

export type TimingOptions = { readonly duration: number; readonly warmup: number };

export const roundsOption = (about = 'measure this often, and report medians') =>
  new Option('--rounds <number>', about).argParser(integerParser(1, 100));

export const timingOptions = (defaults: TimingOptions): Option[] => [
  new Option('--duration <seconds>', 'length of a measurement')
    .argParser(durationSeconds)
    .default(defaults.duration),
  new Option(
    '--warmup <seconds>',
    'length of the load before the first measurement, while V8 compiles',
  )
    .argParser(durationSeconds)
    .default(defaults.warmup),
];

export const timingOf = ({ warmup, duration }: TimingOptions): Timing => ({
  warmupSeconds: warmup,
  seconds: duration,
});
