/** The options of `verbatim bench`, and those that its commands for REST orderers share with it. */

import { InvalidArgumentError, Option } from 'commander';
import { machine } from '../base/limits/machine.ts';
import { orderersMax } from '../cli/machine/orderer-ids.ts';
import { isFastPathDefault } from '../cli/network/fast-path.ts';
import {
  durabilityOption,
  fastPathOption,
  faultModelOption,
  integerParser,
  parseBoolean,
  providerOption,
} from '../cli/terminal/output.ts';
import { confinements } from './harness/one-core.ts';
import {
  defaultWarmupSeconds,
  positiveInteger,
  roundsOption,
  sizeOption,
  type TimingOptions,
  timingOptions,
  writersOption,
} from './harness/subcommand.ts';
import { warnIfInMemory } from './harness/temporary-home.ts';
import type { Settings } from './rest/conditions.ts';
import { type Fault, faults, slowCycleMs } from './rest/faults.ts';
import { type BenchNetworkOptions, ordererCountOf } from './rest/network.ts';
import type { Wait } from './rest/submissions.ts';

export type NetworkOptions = Settings &
  Pick<BenchNetworkOptions, 'orderers' | 'durability' | 'provider'>;

/** What `--beside` can change. */
export type VariantOptions = NetworkOptions & { readonly wait: Wait; readonly fault: Fault };

/** One `--beside`. */
type Variant = { readonly text: string; readonly settings: Partial<VariantOptions> };

export type ContenderOptions = Pick<NetworkOptions, 'orderers'> & {
  readonly beside?: readonly Variant[];
  readonly compare?: string;
  readonly compareEtcd?: string;
  readonly compareZookeeper?: string;
};

export type BenchOptions = TimingOptions &
  VariantOptions &
  ContenderOptions & {
    readonly size?: number;
    readonly perRequest?: number;
    readonly rate?: number;
    readonly connections?: number;
    readonly oneInFlight?: true;
    readonly killPrimary?: number;
    readonly stopPrimary?: number;
    readonly overload?: number;
    readonly idle?: true;
    readonly channels?: number;
    readonly fabric?: true;
    readonly rounds?: number;
    readonly profile?: true;
    readonly keep?: true;
    readonly json?: true;
  };

const faultOptions = ['killPrimary', 'stopPrimary', 'overload', 'idle'];
const loadOptions = ['perRequest', 'rate', 'oneInFlight'];
const otherServices = ['compareEtcd', 'compareZookeeper'];
const namesOf = (options: readonly Option[]) => options.map((option) => option.attributeName());

/** These also apply to `--fabric`. */
const commonOptions: readonly Option[] = [
  new Option(
    '--orderers <number>',
    'number of orderers (default: 4 in the fault model byzantine, otherwise 3)',
  ).argParser(integerParser(1, orderersMax)),
  faultModelOption().default('byzantine'),
  new Option(
    '--workers <number>',
    'the setting workers of each orderer (default: by the cores)',
  ).argParser(integerParser(0, 16)),
];

export const networkOptions: readonly Option[] = [
  ...commonOptions,
  writersOption().default('anyone'),
  durabilityOption(),
  providerOption(),
  fastPathOption().default(isFastPathDefault),
  new Option(
    '--poll-us <µs>',
    'time for which an orderer polls before it sleeps (default: that of transport.pollUs)',
  ).argParser(integerParser(0, 10_000)),
  new Option('--keys <number>', 'writers that sign in turns (default: 1)').argParser(
    integerParser(1, 20_000),
  ),
  new Option(
    '--one-core <which>',
    'confine the orderers to one core with `taskset`, or with `all` also their load',
  ).choices(confinements),
  new Option(
    '--bind-to-core <true|false>',
    'the setting bindToCore of each orderer (default: false)',
  ).argParser(parseBoolean),
];

export const waitOption = new Option(
  '--wait <state>',
  'answer a request when its transactions are decided, or certified',
)
  .choices(['decided', 'certified'])
  .default('certified');

export const variantOptions: readonly Option[] = [
  ...networkOptions,
  waitOption,
  new Option(
    '--fault <kind>',
    `measure in rounds while one backup, which gets no requests, is killed (down), or suspended for ${slowCycleMs.suspended} ms at a time with ${slowCycleMs.running} ms in between (slow)`,
  )
    .choices(faults)
    .default('none')
    .conflicts(faultOptions),
];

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

export const contenderOptions: readonly Option[] = [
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
];

/** Also warns if durable writes would take no time. */
export function conditionsOf(options: NetworkOptions) {
  const { faultModel, writers, durability, provider = 'shm', fastPath, pollUs, workers } = options;
  if (durability === 'sync') warnIfInMemory();
  const [cores, orderers] = [machine.cores, ordererCountOf(options)];
  return {
    cores,
    faultModel,
    orderers,
    writers,
    durability,
    provider,
    fastPath,
    ...(pollUs !== undefined && { pollUs }),
    ...(workers !== undefined && { workers }),
    ...(options.keys && { keys: options.keys }),
    ...(options.bindToCore && { bindToCore: true }),
    ...(options.oneCore && { oneCore: options.oneCore }),
  };
}

export const benchOptions: readonly Option[] = [
  sizeOption('size of one envelope (default: 300; 1300 with --fabric)'),
  new Option(
    '--per-request <number>',
    'envelopes per request (default: 500; 100 with --writers listed, 20 with --kill-primary or --stop-primary)',
  ).argParser(positiveInteger),
  new Option(
    '--connections <number>',
    'concurrent requests (default: 32; 512 with --compare-etcd or --compare-zookeeper); with --fabric, connections to each orderer (default: 1)',
  ).argParser(positiveInteger),
  new Option(
    '--rate <number>',
    'transactions offered per second (default: as many as the orderers accept; 2000 with --kill-primary or --stop-primary)',
  ).argParser(positiveInteger),
  ...timingOptions({ duration: 10, warmup: defaultWarmupSeconds }),
  ...variantOptions,
  new Option(
    '--one-in-flight',
    'measure the latency of single envelopes, one after another',
  ).conflicts(['perRequest', 'connections', 'rate']),
  new Option(
    '--kill-primary <times>',
    'kill the primary under load, and measure the ms until others confirm new transactions',
  )
    .argParser(positiveInteger)
    .conflicts('oneInFlight'),
  new Option(
    '--stop-primary <times>',
    'the same, but suspend the primary (SIGSTOP) and resume it later',
  )
    .argParser(positiveInteger)
    .conflicts(['oneInFlight', 'killPrimary']),
  new Option(
    '--overload <times>',
    'measure throughput and latency with this many times as many clients',
  )
    .argParser(positiveInteger)
    .conflicts(['oneInFlight', 'killPrimary', 'stopPrimary', 'rate']),
  new Option('--idle', 'measure the CPU time of orderers without load').conflicts([
    'oneInFlight',
    'killPrimary',
    'stopPrimary',
    'overload',
  ]),
  new Option(
    '--channels <number>',
    'with --idle or --fabric: add this many channels, and measure the cost of each and a restart (default: 4 with --fabric, which takes two minutes for each executable)',
  ).argParser(integerParser(0, 1000)),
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
  new Option('--json', 'print JSON'),
  new Option(
    '--fabric',
    'measure the executable `orderer` with signed transactions of Hyperledger Fabric: many on a stream, a stream for each, one at a time; and idle channels',
  ).conflicts([
    ...faultOptions,
    ...loadOptions,
    ...namesOf(variantOptions.filter((option) => !commonOptions.includes(option))),
    ...otherServices,
    'beside',
    'profile',
  ]),
];
