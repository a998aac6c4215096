/** The services that the options of a comparison name: our orderers, their variants, and others. */
import { setDataModule } from './coordination/set-data.ts';
import { findZooKeeper, startZooKeeper } from './coordination/zookeeper.ts';
import { putsModule } from './etcd/puts.ts';
import { findEtcd, startEtcd } from './etcd/servers.ts';
import type { Service } from './harness/contest.ts';
import { planRequests } from './harness/request-load.ts';
import type { RunningService } from './harness/servers.ts';
import type { ContenderOptions, VariantOptions } from './options.ts';
import { type Build, findBuild, hasFaultModels } from './rest/build.ts';
import type { Run as RestRun } from './rest/conditions.ts';
import { applyFault, type Fault } from './rest/faults.ts';
import { planSubmissions } from './rest/load.ts';
import { type BenchNetworkOptions, ordererCountOf, startBenchNetwork } from './rest/network.ts';

export type Run = RestRun & BenchNetworkOptions & { readonly fault: Fault };

type NamedRun = { readonly name: string; readonly run: Run };

/** Our orderers come first. Throws a Failure before anything has started if an option is wrong. */
export async function findContenders(run: Run, options: ContenderOptions): Promise<Service[]> {
  const { beside = [], compare, compareEtcd, compareZookeeper } = options;
  /** Unless the number of orderers is given, it follows the fault model. */
  const vary = (settings: Partial<VariantOptions>): Run => {
    const orderers = ordererCountOf({ faultModel: run.faultModel, ...options, ...settings });
    return { ...run, ...settings, orderers };
  };
  const variants = beside.map(({ text, settings }) => ({
    name: `verbatim ${text}`,
    run: vary(settings),
  }));
  const contenders = orderers([{ name: 'verbatim', run }, ...variants]);
  if (compare !== undefined) {
    const build = findBuild(compare);
    const isAlike = run.faultModel === 'byzantine' || (await hasFaultModels(build));
    const other = isAlike ? run : vary({ faultModel: 'byzantine' });
    const difference = isAlike ? '' : ` fault-model=byzantine,orderers=${other.orderers}`;
    const counters = other.faultModel === 'hybrid' ? ' with our counters' : '';
    contenders.push(
      ...orderers([{ name: build.folder + difference + counters, run: other }], build),
    );
  }
  if (compareEtcd !== undefined) {
    const etcd = await findEtcd('--compare-etcd', compareEtcd);
    contenders.push(
      servers({ name: `etcd ${etcd.version}`, run }, () => startEtcd(etcd), putsModule),
    );
  }
  if (compareZookeeper !== undefined) {
    const program = await findZooKeeper('--compare-zookeeper', compareZookeeper);
    const start = () => startZooKeeper(program, { servers: 3 });
    contenders.push(servers({ name: `ZooKeeper ${program.version}`, run }, start, setDataModule));
  }
  return contenders;
}

/** Runs that differ only in `wait` share a network. */
function orderers(runs: readonly NamedRun[], build?: Build): Service[] {
  const starts = new Map<string, Service['start']>();
  return runs.map(({ name, run }) => {
    const network = JSON.stringify({ ...run, wait: undefined });
    const start = starts.get(network) ?? (() => startOrderers(run, build));
    starts.set(network, start);
    return { name, start, variant: { wait: run.wait } };
  });
}

async function startOrderers(run: Run, build?: Build) {
  const { network, close } = await startBenchNetwork({ ...run, build });
  try {
    const { healthy, ...processes } = await applyFault(network, run.fault);
    return { ...processes, plans: planSubmissions(healthy, run), close };
  } catch (error) {
    await close();
    throw error;
  }
}

function servers(
  { name, run }: NamedRun,
  startServers: () => Promise<RunningService>,
  loadModule: string,
): Service {
  const start = async () => {
    const { ports, pids, close } = await startServers();
    return { pids, plans: planRequests(loadModule, run, ports), close };
  };
  return { name, start };
}
