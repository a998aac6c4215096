/**
 * `verbatim bench coordination`: measures a gateway with its orderers, and ZooKeeper in turns with
 * it under the same loads.
 */
import { loadavg } from 'node:os';
import { Command } from 'commander';
import { Failure } from '../../cli/terminal/failure.ts';
import { exampleHelp, integerParser, printJson, printTable } from '../../cli/terminal/output.ts';
import { clearProgress, showProgress } from '../harness/progress.ts';
import { measureRounds } from '../harness/rounds.ts';
import { warnIfInMemory } from '../harness/temporary-home.ts';
import { describeMachine } from '../harness/usage.ts';
import type { RunTiming } from '../runs.ts';
import { nodeData } from './frames.ts';
import { measureHandOver } from './hand-over.ts';
import { measureTree } from './large-tree.ts';
import { type LoadFigures, type LoadName, loadNames, measureLoad } from './loads.ts';
import { measureLoneWrites } from './lone-writes.ts';
import {
  type CoordinationReport,
  createServiceReport,
  formatHeading,
  type Round,
  reportRows,
  type ServiceReport,
} from './report.ts';
import {
  type CoordinationService,
  heapMebibytesFor,
  verbatimService,
  zooKeeperService,
} from './services.ts';
import { findZooKeeper } from './zookeeper.ts';

type CoordinationOptions = {
  readonly compareZookeeper?: string;
  readonly duration: number;
  readonly warmup: number;
  readonly rounds: number;
  readonly nodes: number;
  readonly json?: true;
};

async function benchCoordination(options: CoordinationOptions): Promise<void> {
  const { compareZookeeper, duration: seconds, warmup: warmupSeconds, rounds, nodes } = options;
  const [load = 0] = loadavg();
  const services = [verbatimService];
  if (compareZookeeper !== undefined)
    services.push(zooKeeperService(await findZooKeeper('--compare-zookeeper', compareZookeeper)));
  warnIfInMemory();
  const results = await measureInTurns(services, options).finally(clearProgress);
  const report: CoordinationReport = {
    machine: describeMachine(),
    load,
    dataBytes: nodeData.length,
    warmupSeconds,
    seconds,
    rounds,
    nodes,
    ...(services.length > 1 && { zooKeeperHeapMiB: heapMebibytesFor(nodes) }),
    results,
  };
  if (options.json) return printJson(report);
  console.log(formatHeading(report));
  printTable(reportRows(report));
}

async function measureInTurns(
  services: readonly CoordinationService[],
  { duration, warmup, rounds, nodes }: CoordinationOptions,
): Promise<ServiceReport[]> {
  const timing = { seconds: duration, warmupSeconds: warmup };
  const turns = await measureRounds(services, rounds, (service, round) =>
    measureRound(service, timing, `Round ${round} of ${rounds}`),
  );
  const reports: ServiceReport[] = [];
  for (const { service, measured } of turns) {
    // New processes, because the heaps of the others have grown under the loads.
    showProgress(`Starting ${service.name} for the large tree …`);
    const running = await service.start(nodes);
    const tree = await measureTree(running, nodes).finally(running.close);
    reports.push(createServiceReport(service.name, measured, tree));
  }
  return reports;
}

async function measureRound(
  service: CoordinationService,
  timing: RunTiming,
  title: string,
): Promise<Round> {
  const showPhase = (phase: string): void => showProgress(`${title}, ${service.name}: ${phase} …`);
  showPhase('starting');
  const running = await service.start(0);
  try {
    const figures = {} as Record<LoadName, LoadFigures>;
    for (const name of loadNames) {
      showPhase(name);
      figures[name] = await measureLoad(running, name, timing);
    }
    showPhase('one write alone');
    const loneWrite = await measureLoneWrites(running, timing);
    showPhase('lock hand-over');
    return { ...figures, loneWrite, handOver: await measureHandOver(running) };
  } finally {
    await running.close();
  }
}

/**
 * The parent command `bench` parses the options before the word `coordination`. Its defaults are
 * not those of this command, and most of its options have no meaning here.
 */
function readOptions(command: Command): CoordinationOptions {
  const parent = command.parent!;
  for (const option of parent.options) {
    const name = option.attributeName();
    if (parent.getOptionValueSource(name) !== 'cli') continue;
    if (!command.options.some(({ long }) => long === option.long))
      throw new Failure('usage', `${option.long} is not an option of \`bench coordination\`.`);
    if (command.getOptionValueSource(name) !== 'cli')
      command.setOptionValue(name, parent.getOptionValue(name));
  }
  return command.opts();
}

const durationParser = integerParser(1, 3600);
const warmupParser = integerParser(0, 3600);

export const coordinationCommand = new Command('coordination')
  .description('measure reads, writes, lock hand-over and memory of the coordination service')
  .option(
    '--compare-zookeeper <path>',
    'measure three servers of this `zkServer.sh` in turns with the gateway and its orderers',
  )
  .option('--duration <seconds>', 'length of the measurement of each load', durationParser, 5)
  .option('--warmup <seconds>', 'length of each load before its measurement', warmupParser, 10)
  .option('--rounds <number>', 'measure this often, and report medians', integerParser(1, 100), 3)
  .option(
    '--nodes <number>',
    'nodes for the memory measurement, which runs once after the rounds',
    integerParser(1, 10_000_000),
    1_000_000,
  )
  .option('--json', 'print JSON')
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim bench coordination --rounds 1 --nodes 100000',
      'verbatim bench coordination --compare-zookeeper /usr/share/zookeeper/bin/zkServer.sh',
    ),
  )
  .action((_: CoordinationOptions, command: Command) => benchCoordination(readOptions(command)));
