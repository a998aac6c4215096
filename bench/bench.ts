/** `verbatim bench`: chooses the scenario that the options ask for. */

import { Option } from 'commander';
import { Failure } from '../base/failure.ts';
import { describeFaultModel } from '../cli/terminal/output.ts';
import { faultModelOf } from '../ledger/fault-model.ts';
import { callsCommand } from './calls/bench.ts';
import { describeComparison, measureComparison } from './comparison.ts';
import { contenderOptions, faultOptions, variantOptions } from './contenders.ts';
import { coordinationCommand } from './coordination/bench.ts';
import { describeFabric, measureFabric } from './fabric/bench.ts';
import { peerCommand } from './fabric/through-peer.ts';
import { runAndPrint, showProgress } from './harness/report.ts';
import {
  declareCommand,
  defaultWarmupSeconds,
  type Flags,
  integerOption,
  jsonOption,
  roundsOption,
  sizeOption,
  timingOf,
  timingOptions,
} from './harness/subcommand.ts';
import { catchUpCommand } from './ledger/catch-up.ts';
import { lookupsCommand } from './ledger/lookups.ts';
import { lanesCommand } from './rdma/lanes.ts';
import { linesCommand } from './rdma/lines.ts';
import { reportCommand } from './report.ts';
import {
  type Conditions,
  commonOptions,
  conditionsOf,
  type Submissions,
} from './rest/conditions.ts';
import { describeFailovers, failoverLoad, measureFailovers } from './rest/failover.ts';
import { describeIdle, measureIdleNetwork } from './rest/idle.ts';
import { type BenchNetwork, clientOf, withBenchNetwork } from './rest/network.ts';
import { describeOverload, measureOverload } from './rest/overload.ts';
import { prepareProfiles } from './rest/profile/profiler.ts';
import { describeThroughput, measureThroughput } from './rest/throughput.ts';
import { sweepCommand } from './sweep.ts';
import { timelineCommand } from './timeline.ts';

const namesOf = (options: readonly Option[]) => options.map((option) => option.attributeName());

const benchOptions = [
  sizeOption('size of one envelope (default: 300; 1300 with --fabric)'),
  integerOption(
    '--per-request <number>',
    'envelopes per request (default: 500; 100 with --writers listed, 20 with --kill-primary or --stop-primary)',
  ),
  integerOption(
    '--connections <number>',
    'concurrent requests (default: 32; 512 with --compare-etcd or --compare-zookeeper); with --fabric, connections to each orderer (default: 1)',
  ),
  integerOption(
    '--rate <number>',
    'transactions offered per second (default: as many as the orderers accept; 2000 with --kill-primary or --stop-primary)',
  ),
  ...timingOptions({ duration: 10, warmup: defaultWarmupSeconds }),
  ...variantOptions,
  new Option(
    '--one-in-flight',
    'measure the latency of single envelopes, one after another',
  ).conflicts(['perRequest', 'connections', 'rate', ...faultOptions]),
  integerOption(
    '--kill-primary <times>',
    'kill the primary under load, and measure the ms until others confirm new transactions',
  ),
  integerOption(
    '--stop-primary <times>',
    'the same, but suspend the primary (SIGSTOP) and resume it later',
  ).conflicts('killPrimary'),
  integerOption(
    '--overload <times>',
    'measure throughput and latency with this many times as many clients',
  ).conflicts(['killPrimary', 'stopPrimary', 'rate', 'idle']),
  new Option('--idle', 'measure the CPU time of orderers without load').conflicts([
    'killPrimary',
    'stopPrimary',
  ]),
  integerOption(
    '--channels <number>',
    'with --idle or --fabric: add this many channels, and measure the cost of each, and the time until stopped orderers are ready again (default: 4 with --fabric, which takes two minutes for each executable)',
    0,
    1000,
  ),
  ...contenderOptions,
  roundsOption(
    'measure this often, and report medians (default: 3 in a comparison or with --fault; 1 otherwise, and with --fabric)',
  ).conflicts(faultOptions),
  new Option('--profile', 'print on what the orderers spend their CPU time, by stage').conflicts([
    ...faultOptions,
    ...namesOf(contenderOptions),
    'fault',
    'rounds',
  ]),
  new Option('--keep', 'keep the network after the measurement'),
  jsonOption,
  new Option(
    '--fabric',
    'measure the executable `orderer` with signed transactions of Hyperledger Fabric: many on a stream, a stream for each, one at a time; and idle channels',
  ).conflicts([
    ...faultOptions,
    ...namesOf(variantOptions).filter((name) => !namesOf(commonOptions).includes(name)),
    ...[
      'perRequest',
      'rate',
      'oneInFlight',
      'compareEtcd',
      'compareZookeeper',
      'beside',
      'profile',
    ],
  ]),
] as const;

type BenchOptions = Flags<typeof benchOptions>;

async function bench(options: BenchOptions): Promise<void> {
  const timing = timingOf(options);
  if (options.fabric) return runAndPrint(options, measureFabric(options, timing), describeFabric);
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
    return runAndPrint(
      options,
      measureComparison(run, timing, options, options.rounds),
      describeComparison,
    );
  }
  showProgress(`Starting ${conditions.orderers} orderers …`);
  const instrument = options.profile && prepareProfiles;
  const home = await withBenchNetwork({ ...conditions, keep, instrument }, async (started) => {
    // Variables such as VERBATIM_DURABILITY override the settings of the orderers.
    const { durability, provider } = await clientOf(started.network, 1).cluster();
    await benchOneNetwork(started, { ...conditions, durability, provider } as Conditions, options);
    return started.home.path;
  });
  if (keep) console.error(`Network kept. Start it with: VERBATIM_HOME=${home} verbatim network up`);
}

function benchOneNetwork(started: BenchNetwork, conditions: Conditions, options: BenchOptions) {
  const { network } = started;
  const { idle, channels, killPrimary, stopPrimary, overload, profile } = options;
  const [run, timing] = [{ ...conditions, ...chooseLoad(options) }, timingOf(options)];
  const times = killPrimary ?? stopPrimary;
  if (times !== undefined) {
    const mode = killPrimary ? 'kill-primary' : 'stop-primary';
    const fault = { mode, times, warmupSeconds: timing.warmupSeconds } as const;
    return runAndPrint(options, measureFailovers(started, run, fault), describeFailovers);
  }
  if (idle)
    return runAndPrint(
      options,
      measureIdleNetwork(started, conditions, timing, channels),
      describeIdle,
    );
  if (overload !== undefined)
    return runAndPrint(options, measureOverload(network, run, timing, overload), describeOverload);
  return runAndPrint(options, measureThroughput(network, run, timing, profile), describeThroughput);
}

function chooseLoad(options: BenchOptions): Submissions {
  const { size = 300, perRequest, connections, rate } = { ...defaultLoad(options), ...options };
  return { envelopeBytes: size, perRequest, connections, rate, wait: options.wait };
}

function defaultLoad(options: BenchOptions) {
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

const command = declareCommand(
  'bench',
  {
    description:
      'measure throughput, latency, CPU time and memory of orderers, on a temporary network',
    examples: [
      'verbatim bench --rate 30000',
      'verbatim bench --kill-primary 30',
      'verbatim bench --fault-model crash --compare-etcd /usr/bin/etcd',
      'verbatim bench --idle --channels 50',
      'verbatim bench --per-request 1 --connections 512 --compare ../verbatim-0.1 --rounds 5',
      'verbatim bench --one-in-flight --beside provider=tcp --beside wait=decided,durability=memory',
      'verbatim bench --fabric --compare /usr/local/bin/orderer --rounds 5',
    ],
    options: benchOptions,
  },
  bench,
)
  .enablePositionalOptions()
  .addCommand(callsCommand)
  .addCommand(reportCommand)
  .addCommand(sweepCommand)
  .addCommand(timelineCommand)
  .addCommand(catchUpCommand)
  .addCommand(coordinationCommand)
  .addCommand(peerCommand)
  .addCommand(linesCommand)
  .addCommand(lanesCommand)
  .addCommand(lookupsCommand);

export const commands = [command];
