/** `verbatim bench peer`: its options and its output. `fabric/through-peer.ts` measures. */
import { InvalidArgumentError } from 'commander';
import { integerParser } from '../cli/terminal/output.ts';
import { findFabricPrograms } from './fabric/programs.ts';
import { compareServices, type Row, type Text } from './harness/report.ts';
import { rejectOtherOptions, subcommand } from './harness/subcommand.ts';
import { roundsOption, type TimingOptions, timingOptions } from './options.ts';

type Options = TimingOptions & {
  readonly fabricPrograms: string;
  readonly clients: readonly number[];
  readonly rounds: number;
};

export const defaultClientCounts = [1, 16, 256];
/** With Fabric's sample settings, a Gateway serves 500 requests at a time. */
const parseClientCount = integerParser(1, 500);

export const describeClients = (count: number): string =>
  count === 1 ? 'one client' : `${count} clients`;

function parseClientCounts(text: string): number[] {
  const counts = text.split(',').map((each) => parseClientCount(each));
  if (new Set(counts).size === counts.length) return counts;
  throw new InvalidArgumentError('It has a number twice.');
}

async function measure({ fabricPrograms, clients, warmup, duration, rounds }: Options) {
  const programs = await findFabricPrograms('--fabric-programs', fabricPrograms);
  const { measureThroughPeer } = await import('./fabric/through-peer.ts');
  const timing = { warmupSeconds: warmup, seconds: duration };
  const loads = await measureThroughPeer(programs, clients, timing, rounds);
  return { peer: programs.peer.version, rounds, loads };
}

function describe({ peer, loads }: Awaited<ReturnType<typeof measure>>): Text {
  const table = loads.flatMap(({ clients, results }) => {
    const rows: readonly Row<(typeof results)[number]>[] = [
      [`${describeClients(clients)}, tx/s`, ({ perSecond }) => perSecond],
      ['  p50, ms', ({ p50Ms }) => p50Ms],
      ['  mean, ms', ({ meanMs }) => meanMs],
      ['  p99, ms', ({ p99Ms }) => p99Ms],
      ['  CPU, µs per tx', ({ cpuMicros }) => cpuMicros],
    ];
    return compareServices(rows, results);
  });
  return { lines: [['peer', `Fabric ${peer}`]], table };
}

export const peerCommand = subcommand('peer', {
  description:
    "measure the transactions that a peer of Hyperledger Fabric commits, with our orderers and with Fabric's own for BFT and Raft; this takes about five minutes",
  examples: ['verbatim bench peer --fabric-programs fabric-samples/bin'],
  measure,
  describe,
})
  .requiredOption('--fabric-programs <folder>', "the folder with Fabric's `peer` and `orderer`")
  .option(
    '--clients <list>',
    'numbers of concurrent clients, separated by commas',
    parseClientCounts,
    defaultClientCounts,
  )
  .hook('preAction', rejectOtherOptions);

for (const option of [
  ...timingOptions({ duration: 3, warmup: 20 }),
  roundsOption('measure this often, and report medians').default(3),
])
  peerCommand.addOption(option);
