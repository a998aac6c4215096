/** `verbatim bench`: chooses the scenario that the options ask for. */

import { Command } from 'commander';
import { Failure } from '../base/failure.ts';
import { describeFaultModel, exampleHelp } from '../cli/terminal/output.ts';
import { faultModelOf } from '../ledger/fault-model.ts';
import { describeComparison, measureComparison } from './comparison.ts';
import { coordinationCommand } from './coordination/bench.ts';
import { describeFabric, measureFabric } from './fabric/bench.ts';
import { peerCommand } from './fabric/through-peer.ts';
import type { Timing } from './harness/measure.ts';
import { runAndPrint, showProgress } from './harness/report.ts';
import { timingOf } from './harness/subcommand.ts';
import { catchUpCommand } from './ledger/catch-up.ts';
import { lookupsCommand } from './ledger/lookups.ts';
import { type BenchOptions, benchOptions, conditionsOf } from './options.ts';
import { lanesCommand } from './rdma/lanes.ts';
import { linesCommand } from './rdma/lines.ts';
import { reportCommand } from './report.ts';
import type { Conditions, Submissions } from './rest/conditions.ts';
import { describeFailovers, failoverLoad, measureFailovers } from './rest/failover.ts';
import { describeIdle, measureIdleNetwork } from './rest/idle.ts';
import { type BenchNetwork, clientOf, startBenchNetwork } from './rest/network.ts';
import { describeOverload, measureOverload } from './rest/overload.ts';
import { prepareProfiles } from './rest/profile/profiler.ts';
import { describeThroughput, measureThroughput } from './rest/throughput.ts';
import { sweepCommand } from './sweep.ts';
import { timelineCommand } from './timeline.ts';

async function bench(options: BenchOptions): Promise<void> {
  const timing = timingOf(options);
  if (options.fabric)
    return runAndPrint(options, () => measureFabric(options, timing), describeFabric);
  const { fault, keep = false } = options;
  if (options.channels !== undefined && !options.idle)
    throw new Failure('usage', '--channels needs --idle or --fabric.');
  const conditions = conditionsOf(options);
  const hasFault = fault !== 'none' || (options.killPrimary ?? options.stopPrimary) !== undefined;
  const model = faultModelOf(conditions.faultModel, conditions.orderers);
  if (hasFault && model.f === 0)
    throw new Failure('usage', `This run needs more orderers. ${describeFaultModel(model)}`);
  if (isComparison(options)) {
    if (keep) throw new Failure('usage', 'With several rounds, --keep needs --fabric.');
    const run = { ...conditions, fault, ...chooseLoad(options) };
    return runAndPrint(options, () => measureComparison(run, timing, options), describeComparison);
  }
  showProgress(`Starting ${conditions.orderers} orderers …`);
  const instrument = options.profile && prepareProfiles;
  const benchNetwork = await startBenchNetwork({ ...conditions, keep, instrument });
  try {
    // Variables such as VERBATIM_DURABILITY override the settings of the orderers.
    const cluster = await clientOf(benchNetwork.network, 1).cluster();
    const actual = { ...conditions, durability: cluster.durability, provider: cluster.provider };
    await benchOneNetwork(benchNetwork, actual, timing, options);
  } finally {
    await benchNetwork.close();
  }
  const startCommand = `VERBATIM_HOME=${benchNetwork.network.home} verbatim network up`;
  if (keep) console.error(`Network kept. Start it with: ${startCommand}`);
}

function benchOneNetwork(
  benchNetwork: BenchNetwork,
  conditions: Conditions,
  timing: Timing,
  options: BenchOptions,
): Promise<void> {
  const { network } = benchNetwork;
  const { idle, channels, killPrimary, stopPrimary, overload } = options;
  const run = { ...conditions, ...chooseLoad(options) };
  const times = killPrimary ?? stopPrimary;
  if (times !== undefined) {
    const mode = killPrimary ? 'kill-primary' : 'stop-primary';
    const fault = { mode, times, warmupSeconds: timing.warmupSeconds } as const;
    return runAndPrint(
      options,
      () => measureFailovers(benchNetwork, run, fault),
      describeFailovers,
    );
  }
  if (idle) {
    const measure = () => measureIdleNetwork(benchNetwork, conditions, timing, channels);
    return runAndPrint(options, measure, describeIdle);
  }
  if (overload !== undefined)
    return runAndPrint(
      options,
      () => measureOverload(network, run, timing, overload),
      describeOverload,
    );
  const measure = () => measureThroughput(network, run, timing, options.profile);
  return runAndPrint(options, measure, describeThroughput);
}

function chooseLoad(options: BenchOptions): Submissions {
  const { size = 300, perRequest, connections, rate } = { ...defaultLoad(options), ...options };
  return { envelopeBytes: size, perRequest, connections, rate, wait: options.wait };
}

function defaultLoad(options: BenchOptions): Omit<Submissions, 'envelopeBytes' | 'wait'> {
  if (options.killPrimary ?? options.stopPrimary) return failoverLoad;
  if (options.oneInFlight) return { perRequest: 1, connections: 1, rate: null };
  // etcd and ZooKeeper get single writes.
  if (hasOtherService(options)) return { perRequest: 1, connections: 512, rate: null };
  // This saturates the orderers. With signatures to verify, longer lists would only wait.
  return { perRequest: options.writers === 'anyone' ? 500 : 100, connections: 32, rate: null };
}

const hasOtherService = ({ compareEtcd, compareZookeeper }: BenchOptions): boolean =>
  (compareEtcd ?? compareZookeeper) !== undefined;

const isComparison = (options: BenchOptions): boolean =>
  (options.compare ?? options.beside ?? options.rounds) !== undefined ||
  options.fault !== 'none' ||
  hasOtherService(options);

const command = new Command('bench')
  .enablePositionalOptions()
  .description(
    'measure throughput, latency, CPU time and memory of orderers, on a temporary network',
  )
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim bench --rate 30000',
      'verbatim bench --kill-primary 30',
      'verbatim bench --fault-model crash --compare-etcd /usr/bin/etcd',
      'verbatim bench --idle --channels 50',
      'verbatim bench --per-request 1 --connections 512 --compare ../verbatim-0.1 --rounds 5',
      'verbatim bench --one-in-flight --beside provider=tcp --beside wait=decided,durability=memory',
      'verbatim bench --fabric --compare /usr/local/bin/orderer --rounds 5',
    ),
  )
  .action((options) => bench(options as BenchOptions))
  .addCommand(reportCommand)
  .addCommand(sweepCommand)
  .addCommand(timelineCommand)
  .addCommand(catchUpCommand)
  .addCommand(coordinationCommand)
  .addCommand(peerCommand)
  .addCommand(linesCommand)
  .addCommand(lanesCommand)
  .addCommand(lookupsCommand);

for (const option of benchOptions) command.addOption(option);

export const commands = [command];
