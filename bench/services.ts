/** Measures a service under load: our orderers, those of another build, or another program. */
import { Failure } from '../cli/terminal/failure.ts';
import type { LoadOptions, RunConditions } from './conditions.ts';
import { createPlannedNodes } from './coordination/set-requests.ts';
import { startZooKeeper, type ZooKeeperProgram } from './coordination/zookeeper.ts';
import { type EtcdProgram, startEtcd } from './etcd/servers.ts';
import { LoadProcesses } from './harness/load-processes.ts';
import { watchLoad } from './harness/measure.ts';
import { totalCpuMicros } from './harness/usage.ts';
import { createSchedules, type LoadPlan, type SetDataPlan } from './load-plans.ts';
import { type BenchNetworkOptions, ordererPids, startBenchNetwork } from './rest/network.ts';
import type { OtherBuild } from './rest/other-build.ts';
import { openLoad, type RunTiming } from './runs.ts';

/** What a service did under the load. */
export type ServiceFigures = {
  /** Transactions that were confirmed to the clients. */
  readonly transactionsPerSecond: number;
  /** CPU µs of all processes of the service together. */
  readonly cpuMicrosPerTransaction: number;
  readonly loadCpuMicrosPerTransaction: number;
  /** From the time at which a request was due until its confirmation. */
  readonly p50Ms: number;
  readonly p99Ms: number;
};

export type MeasuredService = {
  readonly name: string;
  /** Starts the service with empty storage, measures it, and removes it. */
  measure(): Promise<ServiceFigures>;
};

/** The conditions of a bench that starts its own networks. */
export type NetworkConditions = RunConditions &
  Pick<BenchNetworkOptions, 'writers' | 'durability' | 'provider'>;

/** The orderers of this build, or another one. */
export function ordererService(
  build: OtherBuild | undefined,
  conditions: NetworkConditions,
  options: LoadOptions,
  timing: RunTiming,
): MeasuredService {
  const name = build?.folder ?? 'verbatim';
  return {
    name,
    async measure() {
      const benchNetwork = await startBenchNetwork({ ...conditions, build, keep: false });
      try {
        const load = await openLoad(benchNetwork.network, conditions, options, timing);
        return await measureService(name, load, ordererPids(benchNetwork), timing);
      } finally {
        await benchNetwork.close();
      }
    },
  };
}

/** Three servers of etcd, which get single puts. */
export function etcdService(
  program: EtcdProgram,
  options: LoadOptions,
  timing: RunTiming,
): MeasuredService {
  const name = `etcd ${program.version}`;
  return {
    name,
    async measure() {
      const { ports, pids, close } = await startEtcd(program);
      try {
        const plans = createSchedules(options).map(
          (schedule): LoadPlan => ({ service: 'etcd', ports, ...schedule }),
        );
        return await measureService(name, await LoadProcesses.open(plans), pids, timing);
      } finally {
        await close();
      }
    },
  };
}

/** Three servers of ZooKeeper, which get single setData requests. */
export function zooKeeperService(
  program: ZooKeeperProgram,
  options: LoadOptions,
  timing: RunTiming,
): MeasuredService {
  const name = `ZooKeeper ${program.version}`;
  return {
    name,
    async measure() {
      const { ports, pids, close } = await startZooKeeper(program, { servers: 3 });
      try {
        const plans = createSchedules(options).map(
          (schedule, index): SetDataPlan => ({
            service: 'zookeeper',
            ports,
            pathPrefix: `/load-${index}-`,
            ...schedule,
          }),
        );
        await Promise.all(plans.map(createPlannedNodes));
        return await measureService(name, await LoadProcesses.open(plans), pids, timing);
      } finally {
        await close();
      }
    },
  };
}

/** Starts the load, and stops it after the measurement. `pids`: the processes of the service. */
export async function measureService(
  name: string,
  load: LoadProcesses,
  pids: readonly number[],
  { warmupSeconds, seconds }: RunTiming,
): Promise<ServiceFigures> {
  load.start();
  await watchLoad(load, warmupSeconds, `${name}: warming up`);
  const takeSnapshot = async () => {
    const { transactions } = await load.takeResults();
    const [cpuMicros, loadCpuMicros] = [totalCpuMicros(pids), totalCpuMicros(load.pids)];
    return { transactions, ms: performance.now(), cpuMicros, loadCpuMicros };
  };
  let transactions = 0;
  const before = await takeSnapshot();
  const latencies = await watchLoad(load, seconds, `${name}: measuring`, (results) => {
    transactions += results.transactions;
  });
  const after = await takeSnapshot();
  transactions += after.transactions;
  await load.stop();
  if (transactions === 0) {
    throw new Failure(
      'timeout',
      `${name} confirmed nothing during the measurement. Use a longer --duration.`,
    );
  }
  return {
    transactionsPerSecond: (1000 * transactions) / (after.ms - before.ms),
    cpuMicrosPerTransaction: (after.cpuMicros - before.cpuMicros) / transactions,
    loadCpuMicrosPerTransaction: (after.loadCpuMicros - before.loadCpuMicros) / transactions,
    p50Ms: latencies.percentile(0.5),
    p99Ms: latencies.percentile(0.99),
  };
}
