/** Defines the commands below `verbatim bench`, and the options that they share with it. */
import { type Command, type CommandUnknownOpts, InvalidArgumentError, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { defineCommand, type FlagsOf, integerParser } from '../../cli/terminal/output.ts';
import type { Timing } from './measure.ts';
import { runAndPrint, type Text } from './report.ts';

declare const anyCommand: Command;

/** The values that commander parses for this list of options. */
export type Flags<Options> = Options extends readonly [
  Option<infer Usage, infer Preset, infer Default, infer Parsed, infer IsMandatory, infer Choices>,
  ...infer Others,
]
  ? FlagsOf<typeof anyCommand.addOption<Usage, Preset, Default, Parsed, IsMandatory, Choices>> &
      Flags<Others>
  : unknown;

type Declaration<Options> = {
  readonly description: string;
  readonly examples: readonly string[];
  readonly options: Options;
};

export function declareCommand<const Options extends readonly Option[]>(
  name: string,
  { description, examples, options }: Declaration<Options>,
  run: (flags: Flags<Options>) => Promise<void>,
) {
  const declared = defineCommand(name, description, ...examples).action((_, command) =>
    run(optionsOf(command) as Flags<Options>),
  );
  for (const option of options) declared.addOption(option);
  return declared;
}

export const jsonOption = new Option('--json', 'print JSON');

/** A command that prints one report, as text or with `--json`. */
export function subcommand<const Options extends readonly Option[], Report>(
  name: string,
  declaration: Declaration<Options>,
  measure: (flags: Flags<Options>) => Promise<Report>,
  describe: (report: Report) => Text,
) {
  const run = (flags: Flags<Options>) => runAndPrint(flags as object, measure(flags), describe);
  return declareCommand(name, declaration, run).addOption(jsonOption);
}

/** `bench` parses the options before the name of a subcommand. Its defaults do not apply there. */
const optionsOf = (command: CommandUnknownOpts): Record<string, unknown> => ({
  ...command.opts(),
  ...(command.parent && givenOptions(command.parent)),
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

export const integerOption = <Usage extends string>(
  usage: Usage,
  about: string,
  min = 1,
  max = 1_000_000,
) => new Option(usage, about).argParser(integerParser(min, max));

/** Whole numbers, separated by commas. */
export const listOption = <Usage extends string>(
  usage: Usage,
  about: string,
  [min, max]: readonly [number, number],
  defaults: readonly number[],
) =>
  new Option(usage, `${about}, separated by commas`)
    .argParser((text): readonly number[] => text.split(',').map(integerParser(min, max)))
    .default(defaults, defaults.join(','));

const [secondsMin, secondsMax] = [0.1, 24 * 3600];

function parseSeconds(text: string): number {
  const seconds = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (seconds >= secondsMin && seconds <= secondsMax) return seconds;
  throw new InvalidArgumentError(`It must be a number from ${secondsMin} to ${secondsMax}.`);
}

export const sizeOption = (about = 'size of one envelope') =>
  integerOption('--size <bytes>', about);

export const writersOption = () =>
  new Option('--writers <policy>', 'anyone: signatures are not verified; listed: they are').choices(
    ['anyone', 'listed'],
  );

export const defaultWarmupSeconds = 20;

export const roundsOption = (about = 'measure this often, and report medians') =>
  integerOption('--rounds <number>', about, 1, 100);

export const durationOption = (seconds: number) =>
  new Option('--duration <seconds>', 'length of each measurement')
    .argParser(parseSeconds)
    .default(seconds);

export const timingOptions = (defaults: TimingOptions) =>
  [
    durationOption(defaults.duration),
    new Option(
      '--warmup <seconds>',
      'length of the load before the first measurement, while V8 compiles',
    )
      .argParser(parseSeconds)
      .default(defaults.warmup),
  ] as const;

export type TimingOptions = { readonly duration: number; readonly warmup: number };

export const timingOf = ({ warmup, duration }: TimingOptions): Timing => ({
  warmupSeconds: warmup,
  seconds: duration,
});
