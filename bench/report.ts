/** `verbatim bench report`: measures the tables of `docs/performance.md`, and prints them as Markdown. */
import { release } from 'node:os';
import { Command, Option } from 'commander';
import { Failure, throwFailures } from '../base/failure.ts';
import { exampleHelp } from '../cli/terminal/output.ts';
import { host, showProgress } from './harness/report.ts';
import { optionsOf, rejectOtherOptions } from './harness/subcommand.ts';
import { roundsOption, timingOptions } from './options.ts';
import { prepareTables, type ReportOptions, type Table, tableNames } from './report-tables.ts';

type Options = ReportOptions & { readonly only?: readonly string[] };

/** Prints each table as soon as it is measured. Throws a Failure at the end if any has failed. */
export async function printTables(tables: readonly Table[], print = console.log): Promise<void> {
  const failures: Failure[] = [];
  for (const { name, title, measure } of tables) {
    try {
      const { header, rows, note } = await measure().finally(() => showProgress(''));
      const lines = [formatRow(header), `|${'---|'.repeat(header.length)}`, ...rows.map(formatRow)];
      print(`\n### ${title}\n\n${lines.join('\n')}${note ? `\n\n${note}` : ''}`);
    } catch (error) {
      const { message } = error as Error;
      failures.push(new Failure('failed', `The table \`${name}\` was not measured: ${message}`));
    }
  }
  throwFailures(failures);
}

const formatRow = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/** The paths of the other services mean nothing on another machine. The tables have their versions. */
function describeCommand(options: Options): string {
  const { compareEtcd, compareFabric, compareZookeeper, fabricPrograms, only } = options;
  const parts = [
    `verbatim bench report --warmup ${options.warmup} --duration ${options.duration} --rounds ${options.rounds}`,
    compareEtcd && '--compare-etcd PATH',
    compareFabric && '--compare-fabric PATH',
    compareZookeeper && '--compare-zookeeper PATH',
    fabricPrograms && '--fabric-programs FOLDER',
    only && `--only ${only.join(' ')}`,
  ];
  return parts.filter(Boolean).join(' ');
}

async function report(options: Options): Promise<void> {
  if (options.only?.includes('peer') && options.fabricPrograms === undefined)
    throw new Failure('usage', 'The table `peer` needs --fabric-programs.');
  const { tables, network } = await prepareTables(options);
  console.log(
    `- Machine: ${host.machine}, Linux ${release().split('-')[0]}; load average ${host.load} before the start`,
  );
  console.log(`- Default network: ${network}`);
  console.log(`- Command: \`${describeCommand(options)}\``);
  await printTables(tables.filter(({ name }) => options.only?.includes(name) ?? true));
}

export const reportCommand = new Command('report')
  .description(
    'measure the tables of docs/performance.md, and print them as Markdown; with all other programs, this takes about twenty minutes',
  )
  .option('--compare-etcd <path>', 'measure three servers of this executable `etcd`, too')
  .option('--compare-fabric <path>', 'the same for four orderers of this executable `orderer`')
  .option('--compare-zookeeper <path>', 'the same for three servers of this `zkServer.sh`')
  .option(
    '--fabric-programs <folder>',
    "measure through a real peer, too; the folder has Fabric's `peer` and `orderer`",
  )
  .addOption(new Option('--only <tables...>', 'measure only these tables').choices(tableNames))
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim bench report --compare-etcd /usr/bin/etcd',
      'verbatim bench report --only settings --warmup 60 --rounds 9',
    ),
  )
  .hook('preAction', rejectOtherOptions)
  .action((_, command) => report(optionsOf(command) as Options));

for (const option of [
  ...timingOptions({ duration: 1, warmup: 10 }),
  roundsOption('measure this often, and report medians').default(3),
])
  reportCommand.addOption(option);
