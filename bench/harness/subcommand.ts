/** Defines the commands below `verbatim bench`. */
import { Command, type CommandUnknownOpts } from 'commander';
import { Failure } from '../../base/failure.ts';
import { exampleHelp } from '../../cli/terminal/output.ts';
import { runAndPrint, type Text } from './report.ts';

export type Scenario<Options, Report> = {
  readonly description: string;
  readonly examples: readonly string[];
  measure(options: Options): Promise<Report>;
  describe(report: Report): Text;
};

/** The caller adds the options other than `--json`. */
export function subcommand<Options, Report>(name: string, scenario: Scenario<Options, Report>) {
  return new Command(name)
    .description(scenario.description)
    .option('--json', 'print JSON')
    .addHelpText('after', exampleHelp(...scenario.examples))
    .action((_, command) => {
      const options = optionsOf(command);
      return runAndPrint(options, () => scenario.measure(options as Options), scenario.describe);
    });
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
