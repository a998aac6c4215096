/** Defines the commands below `verbatim bench`. */
import { Command, type CommandUnknownOpts } from 'commander';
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
      // `bench` parses the options before the name of this command. Its defaults do not apply here.
      const options = {
        ...command.opts(),
        ...givenOptions(command.parent!),
        ...givenOptions(command),
      };
      return runAndPrint(options, () => scenario.measure(options as Options), scenario.describe);
    });
}

/** The options that the command line has given to this command. */
export function givenOptions(command: CommandUnknownOpts): Record<string, unknown> {
  const isGiven = ([name]: [string, unknown]) => command.getOptionValueSource(name) === 'cli';
  return Object.fromEntries(Object.entries(command.opts()).filter(isGiven));
}
