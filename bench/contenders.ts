/** The options of a comparison, and the services that they name: our orderers, their variants, and others. */
import { InvalidArgumentError, Option } from 'commander';
import { setDataModule } from './coordination/set-data.ts';
import { findZooKeeper, startZooKeeper } from './coordination/zookeeper.ts';
import { putsModule } from './etcd/puts.ts';
import { findEtcd, startEtcd } from './etcd/servers.ts';
import { finishStart } from './harness/closing.ts';
import type { Service } from './harness/contest.ts';
import { planRequests } from './harness/request-load.ts';
import type { RunningService } from './harness/servers.ts';
import type { Flags } from './harness/subcommand.ts';
import { type Build, findBuild, hasFaultModels } from './rest/build.ts';
import { faults, networkOptions, ordererCountOf, type Run, waitOption } from './rest/conditions.ts';
import { applyFault, slowCycleMs } from './rest/faults.ts';
import { planSubmissions } from './rest/load.ts';
import { startBenchNetwork } from './rest/network.ts';

/** The options of `verbatim bench` that need a single network. */
export const faultOptions = ['killPrimary', 'stopPrimary', 'overload', 'idle'];

export const variantOptions = [
  ...networkOptions,
  waitOption,
  new Option(
    '--fault <kind>',
    `measure in rounds while one backup, which gets no requests, is killed (down), or suspended for ${slowCycleMs.suspended} ms at a time with ${slowCycleMs.running} ms in between (slow)`,
  )
    .choices(faults)
    .default('none')
    .conflicts(faultOptions),
] as const;

/** What `--beside` can change. */
export type VariantOptions = Flags<typeof variantOptions>;

type Variant = { readonly text: string; readonly settings: Partial<VariantOptions> };

const variantNames = variantOptions.map((option) => option.name()).join(', ');

/** Parses `provider=tcp,wait=decided` as the options `--provider tcp --wait decided`. */
function addVariant(text: string, earlier: readonly Variant[] = []): readonly Variant[] {
  if (earlier.some((variant) => variant.text === text))
    throw new InvalidArgumentError('It is given twice.');
  const settings = text.split(',').map((pair) => {
    const [, name, value = ''] = /^(.*?)=(.*)$/.exec(pair) ?? [];
    const option = variantOptions.find((each) => each.name() === name);
    if (option?.parseArg === undefined)
      throw new InvalidArgumentError(
        `It must be pairs name=value, with the names ${variantNames}.`,
      );
    return [option.attributeName(), option.parseArg(value, undefined)];
  });
  return [...earlier, { text, settings: Object.fromEntries(settings) }];
}

export const contenderOptions = [
  new Option(
    '--beside <name=value,…>',
    `measure our orderers also with other values of these options, in turns: ${variantNames}. May be repeated`,
  )
    .argParser(addVariant)
    .conflicts(faultOptions),
  new Option(
    '--compare <path>',
    'measure the orderers of another built checkout in this folder in turns with ours, with the same options except --fast-path, and --fault-model if it has none; with `bench --fabric`, another executable `orderer`',
  ).conflicts(faultOptions),
  new Option(
    '--compare-etcd <path>',
    'measure three servers of this executable `etcd` in turns with the orderers: single puts, and one envelope in each request',
  ).conflicts([...faultOptions, 'perRequest']),
  new Option(
    '--compare-zookeeper <path>',
    'the same with three servers of this `zkServer.sh`: single setData requests',
  ).conflicts([...faultOptions, 'perRequest']),
] as const;

export type ContenderOptions = Flags<typeof contenderOptions> & Pick<VariantOptions, 'orderers'>;

type NamedRun = { readonly name: string; readonly run: Run };

/** Our orderers come first. Throws a Failure before anything has started if an option is wrong. */
export async function findContenders(run: Run, options: ContenderOptions = {}): Promise<Service[]> {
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
  const addServers = (
    name: string,
    module: string,
    startServers: () => Promise<RunningService>,
  ) => {
    const start = async () => {
      const servers = await startServers();
      return { ...servers, plans: planRequests(module, run, servers.ports) };
    };
    contenders.push({ name, start });
  };
  if (compareEtcd !== undefined) {
    const etcd = await findEtcd('--compare-etcd', compareEtcd);
    addServers(`etcd ${etcd.version}`, putsModule, () => startEtcd(etcd));
  }
  if (compareZookeeper !== undefined) {
    const program = await findZooKeeper('--compare-zookeeper', compareZookeeper);
    const start = () => startZooKeeper(program, { servers: 3 });
    addServers(`ZooKeeper ${program.version}`, setDataModule, start);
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
  return finishStart({ close }, async () => {
    const { healthy, ...processes } = await applyFault(network, run.fault);
    return { ...processes, plans: planSubmissions(healthy, run), close };
  });
}
