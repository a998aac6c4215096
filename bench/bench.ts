/** `verbatim bench`: measures throughput, latency and resource usage of a local network. */
import { availableParallelism, loadavg } from 'node:os';
import { Command } from 'commander';
import { Client } from '../api/client/client.ts';
import { apiUrl } from '../cli/network/home.ts';
import { Failure } from '../cli/terminal/failure.ts';
import { exampleHelp, printJson } from '../cli/terminal/output.ts';
import { benchComparison } from './comparison.ts';
import type { LoadOptions, RunConditions } from './conditions.ts';
import { coordinationCommand } from './coordination/bench.ts';
import { formatReport } from './describe.ts';
import { clearProgress, showProgress } from './harness/progress.ts';
import { warnIfInMemory } from './harness/temporary-home.ts';
import { describeMachine } from './harness/usage.ts';
import { catchUpCommand } from './ledger/catch-up.ts';
import { lookupsCommand } from './ledger/lookups.ts';
import { type BenchOptions, benchOptions } from './options.ts';
import { lanesCommand } from './rdma/lanes.ts';
import { linesCommand } from './rdma/lines.ts';
import type { Report } from './report.ts';
import { type BenchNetwork, startBenchNetwork } from './rest/network.ts';
import { runOverload } from './rest/overload.ts';
import { Profiler } from './rest/profile/profiler.ts';
import { type RunTiming, runFailovers, runIdle, runLoad } from './runs.ts';
import type { NetworkConditions } from './services.ts';

type LoadDefaults = Omit<LoadOptions, 'envelopeBytes'>;

/**
 * Saturates the orderers. Lists are shorter if signatures are verified, because long ones would
 * only wait.
 */
const saturatingLoad: Readonly<Record<BenchOptions['writers'], LoadDefaults>> = {
  anyone: { perRequest: 500, connections: 32, rate: null },
  listed: { perRequest: 100, connections: 32, rate: null },
};
/** Requests are always in flight, and none waits for long. */
const moderateLoad: LoadDefaults = { perRequest: 20, connections: 32, rate: 2_000 };
const singleRequestLoad: LoadDefaults = { perRequest: 1, connections: 1, rate: null };
/** etcd and ZooKeeper get single writes. */
const manyRequestsLoad: LoadDefaults = { perRequest: 1, connections: 512, rate: null };
const defaultSize = { verbatim: 300, fabric: 1_300 };

async function bench(options: BenchOptions): Promise<void> {
  if (options.fabric) {
    const { benchFabric } = await import('./fabric/bench.ts');
    return benchFabric({ size: defaultSize.fabric, rounds: 1, ...options });
  }
  const { writers, durability, provider = 'shm', orderers, keep = false } = options;
  if (durability === 'sync') warnIfInMemory();
  const conditions: NetworkConditions = {
    machine: describeMachine(),
    cores: availableParallelism(),
    load: loadavg()[0] ?? 0,
    orderers,
    writers,
    durability,
    provider,
  };
  if ((options.compare ?? options.rounds) !== undefined || hasOtherService(options)) {
    if (keep) throw new Failure('usage', 'With several rounds, --keep needs --fabric.');
    return benchComparison(conditions, chooseLoad(options), timingOf(options), options);
  }
  showProgress(`Starting ${orderers} orderers …`);
  const profiler = options.profile && (await Profiler.open());
  const networkOptions = { writers, durability, provider, orderers, keep, profiler };
  const benchNetwork = await startBenchNetwork(networkOptions);
  try {
    const report = await runBench(benchNetwork, conditions, options, profiler);
    clearProgress();
    if (options.json) printJson(report);
    else console.log(formatReport(report));
  } finally {
    clearProgress();
    profiler?.close();
    await benchNetwork.close();
  }
  if (keep)
    console.error(
      `Network kept. Start it with: VERBATIM_HOME=${benchNetwork.network.home} npx verbatim network up`,
    );
}

async function runBench(
  benchNetwork: BenchNetwork,
  conditionsAsked: RunConditions,
  options: BenchOptions,
  profiler: Profiler | undefined,
): Promise<Report> {
  // Variables such as VERBATIM_DURABILITY override the settings of the orderers.
  const client = new Client({ orderers: [apiUrl(benchNetwork.network, 1)] });
  const { durability, provider } = await client.cluster();
  const conditions = { ...conditionsAsked, durability, provider };
  const timing = timingOf(options);
  if (options.idle) return runIdle(benchNetwork, conditions, timing);
  const { killPrimary, stopPrimary, overload } = options;
  const faultCount = killPrimary ?? stopPrimary;
  const loadOptions = chooseLoad(options);
  if (faultCount) {
    return runFailovers(
      benchNetwork,
      conditions,
      loadOptions,
      killPrimary ? 'kill' : 'stop',
      faultCount,
    );
  }
  return overload
    ? runOverload(benchNetwork, conditions, loadOptions, overload, timing)
    : runLoad(benchNetwork, conditions, loadOptions, timing, profiler);
}

function chooseLoad(options: BenchOptions): LoadOptions {
  const { size: envelopeBytes = defaultSize.verbatim } = options;
  const { perRequest, connections, rate } = { ...defaultLoad(options), ...options };
  return { envelopeBytes, perRequest, connections, rate };
}

function defaultLoad(options: BenchOptions): LoadDefaults {
  if (options.killPrimary ?? options.stopPrimary) return moderateLoad;
  if (options.oneInFlight) return singleRequestLoad;
  return hasOtherService(options) ? manyRequestsLoad : saturatingLoad[options.writers];
}

const hasOtherService = ({ compareEtcd, compareZookeeper }: BenchOptions): boolean =>
  (compareEtcd ?? compareZookeeper) !== undefined;

const timingOf = ({ warmup, duration }: BenchOptions): RunTiming => ({
  warmupSeconds: warmup,
  seconds: duration,
});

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
      'verbatim bench --per-request 1 --connections 512 --compare ../verbatim-0.1 --rounds 5',
      'verbatim bench --fabric --compare /usr/local/bin/orderer --rounds 5',
    ),
  )
  .action(bench)
  .addCommand(catchUpCommand)
  .addCommand(coordinationCommand)
  .addCommand(linesCommand)
  .addCommand(lanesCommand)
  .addCommand(lookupsCommand);

for (const option of benchOptions) command.addOption(option);

export const commands = [command];
