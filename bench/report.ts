/** `verbatim bench report`: measures the tables of `docs/performance.md`, and prints them as Markdown. */
import { release } from 'node:os';
import { Option } from 'commander';
import { Failure, throwFailures } from '../base/failure.ts';
import { isFastPathDefault } from '../cli/network/fast-path.ts';
import { findContenders } from './contenders.ts';
import { findServices } from './coordination/bench.ts';
import { findFabricProgram, findFabricPrograms } from './fabric/through-peer.ts';
import { host, showProgress } from './harness/report.ts';
import {
  declareCommand,
  type Flags,
  rejectOtherOptions,
  roundsOption,
  timingOptions,
} from './harness/subcommand.ts';
import {
  type Content,
  measureAsFabric,
  measureColdStarts,
  measureCoordination,
  measureDefault,
  measurePeer,
} from './report-loads.ts';
import { measureCommands, measureProofs, measureSettings } from './report-ratios.ts';
import { conditionsOf, describeNetwork, type Run } from './rest/conditions.ts';

/** In the order in which the tables are measured. */
const titles = {
  default: 'The default network',
  start: 'After a start',
  commands: 'Commands',
  settings: 'Other settings',
  proofs: 'Proofs',
  fabric: 'As orderers of Hyperledger Fabric',
  peer: 'Through a peer of Hyperledger Fabric',
  coordination: 'As a coordination service',
};

type TableName = keyof typeof titles;
const tableNames = Object.keys(titles) as TableName[];

/** Each measurement starts its own services, and closes them. */
type Measurements = { readonly [Name in TableName]?: () => Promise<Content> };

const reportOptions = [
  new Option('--compare-etcd <path>', 'measure three servers of this executable `etcd`, too'),
  new Option('--compare-fabric <path>', 'the same for four orderers of this executable `orderer`'),
  new Option('--compare-zookeeper <path>', 'the same for three servers of this `zkServer.sh`'),
  new Option(
    '--fabric-programs <folder>',
    "measure through a real peer, too; the folder has Fabric's `peer` and `orderer`",
  ),
  new Option('--only <tables...>', 'measure only these tables').choices(tableNames),
  ...timingOptions({ duration: 1, warmup: 10 }),
  roundsOption().default(3),
] as const;

type Options = Flags<typeof reportOptions>;

const defaults = { faultModel: 'byzantine', writers: 'listed', durability: 'sync' } as const;

/** Throws a Failure before anything has started if a path is wrong. */
async function prepareTables(run: Run, options: Options): Promise<Measurements> {
  const { compareEtcd, compareFabric, fabricPrograms } = options;
  const others = compareEtcd === undefined ? {} : { compareEtcd };
  const contenders = await findContenders(run, others);
  const fabric =
    compareFabric === undefined
      ? undefined
      : await findFabricProgram('--compare-fabric', compareFabric, 'orderer');
  const programs =
    fabricPrograms === undefined
      ? undefined
      : await findFabricPrograms('--fabric-programs', fabricPrograms);
  const coordination = await findServices({ ...options, ...defaults });
  return {
    default: () => measureDefault(run, contenders, options),
    start: () => measureColdStarts(run, others, options),
    commands: () => measureCommands(run, options.rounds),
    settings: () => measureSettings(run, options),
    proofs: () => measureProofs(run, options),
    fabric: () => measureAsFabric(fabric, options),
    ...(programs && { peer: () => measurePeer(programs, options) }),
    coordination: () => measureCoordination(coordination, options),
  };
}

/** Prints each table as soon as it is measured. Throws a Failure at the end if any has failed. */
export async function printTables(
  tables: Measurements,
  only: readonly TableName[] = tableNames,
  print = console.log,
): Promise<void> {
  const failures: Failure[] = [];
  for (const name of tableNames) {
    const measure = tables[name];
    if (measure === undefined || !only.includes(name)) continue;
    try {
      const { header, rows, note } = await measure().finally(() => showProgress(''));
      const lines = [formatRow(header), `|${'---|'.repeat(header.length)}`, ...rows.map(formatRow)];
      print(`\n### ${titles[name]}\n\n${lines.join('\n')}${note ? `\n\n${note}` : ''}`);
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
  const conditions = conditionsOf({ ...defaults, fastPath: isFastPathDefault });
  const load = { envelopeBytes: 300, perRequest: 1, connections: 256, rate: null };
  const run: Run = { ...conditions, ...load, wait: 'certified' };
  const tables = await prepareTables(run, options);
  const network = `${describeNetwork(run)}; transactions of ${run.envelopeBytes} bytes, until ${run.wait}`;
  console.log(
    `- Machine: ${host.machine}, Linux ${release().split('-')[0]}; Ed25519 by ${host.ed25519}; load average ${host.load} before the start`,
  );
  console.log(`- Default network: ${network}`);
  console.log(`- Command: \`${describeCommand(options)}\``);
  await printTables(tables, options.only);
}

export const reportCommand = declareCommand(
  'report',
  {
    description:
      'measure the tables of docs/performance.md, and print them as Markdown; with all other programs, this takes about twenty minutes',
    examples: [
      'verbatim bench report --compare-etcd /usr/bin/etcd',
      'verbatim bench report --only settings --warmup 60 --rounds 9',
    ],
    options: reportOptions,
  },
  report,
).hook('preAction', rejectOtherOptions);
