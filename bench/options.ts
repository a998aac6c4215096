/** The options of `verbatim bench`. */
import { InvalidArgumentError, Option } from 'commander';
import type { Provider } from '../cli/network/home.ts';
import { durabilityOption, integerParser, providerOption } from '../cli/terminal/output.ts';
import type { Wait } from './rest/submissions.ts';

export type BenchOptions = {
  readonly size?: number;
  readonly perRequest?: number;
  readonly rate?: number;
  readonly connections?: number;
  readonly wait: Wait;
  readonly duration: number;
  readonly warmup: number;
  readonly writers: 'anyone' | 'listed';
  readonly durability: 'sync' | 'memory';
  readonly provider?: Provider;
  readonly oneInFlight?: true;
  readonly killPrimary?: number;
  readonly stopPrimary?: number;
  readonly overload?: number;
  readonly orderers: number;
  readonly idle?: true;
  readonly channels?: number;
  readonly fabric?: true;
  readonly compare?: string;
  readonly compareEtcd?: string;
  readonly compareZookeeper?: string;
  readonly rounds?: number;
  readonly profile?: true;
  readonly keep?: true;
  readonly json?: true;
};

const positiveInteger = integerParser(1, 1_000_000);
const [secondsMin, secondsMax] = [0.1, 24 * 3600];

function durationSeconds(text: string): number {
  const seconds = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (seconds >= secondsMin && seconds <= secondsMax) return seconds;
  throw new InvalidArgumentError(`It must be a number from ${secondsMin} to ${secondsMax}.`);
}

const faultOptions = ['killPrimary', 'stopPrimary', 'overload', 'idle'];
const loadOptions = ['perRequest', 'connections', 'rate', 'oneInFlight', 'wait'];
const networkOptions = ['writers', 'durability', 'provider', 'orderers'];
const otherServices = ['compareEtcd', 'compareZookeeper'];

export const benchOptions: readonly Option[] = [
  new Option('--size <bytes>', 'size of one envelope (default: 300; 1300 with --fabric)').argParser(
    positiveInteger,
  ),
  new Option(
    '--per-request <number>',
    'envelopes per request (default: 500; 100 with --writers listed, 20 with --kill-primary or --stop-primary)',
  ).argParser(positiveInteger),
  new Option(
    '--connections <number>',
    'concurrent requests (default: 32; 512 with --compare-etcd or --compare-zookeeper)',
  ).argParser(positiveInteger),
  new Option(
    '--rate <number>',
    'transactions offered per second (default: as many as the orderers accept; 2000 with --kill-primary or --stop-primary)',
  ).argParser(positiveInteger),
  new Option('--wait <state>', 'answer a request when its transactions are decided, or certified')
    .choices(['decided', 'certified'])
    .default('certified'),
  new Option('--duration <seconds>', 'length of the measurement')
    .argParser(durationSeconds)
    .default(10),
  new Option('--warmup <seconds>', 'length of the load before the measurement, while V8 compiles')
    .argParser(durationSeconds)
    .default(20),
  new Option('--writers <policy>', 'anyone: signatures are not verified; listed: they are')
    .choices(['anyone', 'listed'])
    .default('anyone'),
  durabilityOption(),
  providerOption(),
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
    'with --idle or --fabric: add this many channels, and measure the cost of each and a restart (default: 4 with --fabric)',
  ).argParser(integerParser(1, 1000)),
  new Option('--orderers <number>', 'number of orderers')
    .argParser(integerParser(4, 16))
    .default(4),
  new Option(
    '--compare <path>',
    'measure the orderers of another built checkout in this folder in turns with ours; with --fabric, another executable `orderer`',
  ).conflicts(faultOptions),
  new Option(
    '--compare-etcd <path>',
    'measure three servers of this executable `etcd` in turns with the orderers: single puts, and one envelope in each request',
  ).conflicts([...faultOptions, 'perRequest']),
  new Option(
    '--compare-zookeeper <path>',
    'the same with three servers of this `zkServer.sh`: single setData requests',
  ).conflicts([...faultOptions, 'perRequest']),
  new Option(
    '--rounds <number>',
    'measure this often, and report medians (default: 3; 1 with --fabric)',
  )
    .argParser(integerParser(1, 100))
    .conflicts(faultOptions),
  new Option('--profile', 'print on what the orderers spend their CPU time, by stage').conflicts([
    ...faultOptions,
    'compare',
    ...otherServices,
    'rounds',
  ]),
  new Option('--keep', 'keep the network after the measurement'),
  new Option('--json', 'print JSON'),
  new Option(
    '--fabric',
    'measure the executable `orderer` with signed transactions of Hyperledger Fabric: many on a stream, a stream for each, one at a time; and idle channels',
  ).conflicts([...faultOptions, ...loadOptions, ...networkOptions, ...otherServices, 'profile']),
];
