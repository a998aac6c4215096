/**
 * `verbatim bench --fabric`: measures orderers as the peers and gateways of Hyperledger Fabric use
 * them, and compares them with those of another executable. All executables get the same
 * certificates, `orderer.yaml` and config blocks, and empty ledgers in each round. With the fault model
 * `crash` the channel has the type etcdraft, so Fabric's executable runs Raft.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { type ChannelHost, measureIdleChannels } from '../harness/idle.ts';
import { type LoadProcesses, withLoad } from '../harness/load-processes.ts';
import {
  figuresOf,
  type LoadFigures,
  measureLoad,
  runLoad,
  type Timing,
} from '../harness/measure.ts';
import { compareServices, formatCount, type Line, type Row, type Text } from '../harness/report.ts';
import { measureInTurns, medianOf } from '../harness/rounds.ts';
import { findExecutable } from '../harness/servers.ts';
import { withHome } from '../harness/temporary-home.ts';
import { sum } from '../harness/usage.ts';
import { ordererCountOf } from '../rest/network.ts';
import { type LoadKind, loadKindsOf, planBroadcasts, type Turn } from './load.ts';
import { createNetwork, hostOrderers } from './network.ts';

export type FabricOptions = {
  /** Size of one envelope in bytes. */
  readonly size?: number;
  readonly orderers?: number;
  readonly faultModel: FaultModelName;
  readonly workers?: number;
  readonly connections?: number;
  readonly compare?: string;
  readonly rounds?: number;
  readonly channels?: number;
  readonly keep?: true;
};

/** Load before each measurement: connections open, and queues fill. */
const leadInSeconds = 1;
/** The loads are compared with each other, so a longer measurement is divided into turns. */
const turnSecondsMax = 2;

export async function measureFabric(options: FabricOptions, timing: Timing) {
  // Several channels, because garbage collection changes the memory of a process by as much as one.
  const { size = 1_300, compare, rounds = 1, channels = 4, keep = false } = options;
  const [orderers, { faultModel }] = [ordererCountOf(options), options];
  const programs: { name: string; executable?: string }[] = [{ name: 'verbatim' }];
  if (compare !== undefined)
    programs.push({ name: compare, executable: findExecutable('--compare', compare) });
  return withHome(async (home) => {
    const network = await createNetwork(home.path, orderers, faultModel);
    const kinds = loadKindsOf(network);
    let starts = 0;
    const withOrderers = async <T>(
      executable: string | undefined,
      use: (host: ChannelHost) => Promise<T>,
    ) => {
      const folder = join(home.path, 'rounds', String(++starts));
      const host = await hostOrderers(home, network, folder, executable, options.workers);
      const result = await host
        .start()
        .then(() => use(host))
        .finally(host.stop);
      if (!keep) await rm(folder, { recursive: true });
      return result;
    };
    // One load process for all rounds, because signing its transactions takes long.
    const turns = await withLoad(
      planBroadcasts(network, size, timing, options.connections),
      (load) =>
        measureInTurns(programs, rounds, ({ name, executable }) =>
          withOrderers(executable, (host) => measureLoads(load, kinds, name, host.pids(), timing)),
        ),
    );
    const results = [];
    // Idle channels are measured once: their cost changes little, and the measurement takes minutes.
    for (const [index, figures] of turns.entries()) {
      const measure = (host: ChannelHost) => measureIdleChannels(host, channels, timing);
      const idle =
        channels > 0 ? await withOrderers(programs[index]!.executable, measure) : undefined;
      // A median would hide a single round that had to sign.
      const signedLate = sum(figures.rounds.map((round) => round.signedLate));
      results.push({
        orderer: figures.service,
        ...figures,
        signedLate,
        idleChannel: idle?.idleChannel,
      });
    }
    if (keep) console.error(`\nThe certificates, ledgers and logs are in ${home.path}.`);
    return { envelopeBytes: size, orderers, faultModel, rounds, channels, results };
  }, keep);
}

async function measureLoads(
  load: LoadProcesses,
  kinds: readonly LoadKind[],
  name: string,
  pids: readonly number[],
  timing: Timing,
) {
  const figures = {} as Record<Exclude<LoadKind, 'gateway'>, LoadFigures> & {
    gateway?: LoadFigures;
  };
  // All loads warm up first. Otherwise the earlier ones would pay for compiling the code that all use.
  for (const [index, kind] of kinds.entries()) {
    const turn: Turn = { kind, seconds: timing.warmupSeconds, isNewChain: index === 0 };
    await runLoad(load, turn, timing.warmupSeconds, `${name}, ${kind}: warming up`);
  }
  const warmupSeconds = Math.min(leadInSeconds, timing.warmupSeconds);
  const turnCount = Math.ceil(timing.seconds / turnSecondsMax);
  const seconds = timing.seconds / turnCount;
  const loads = kinds.map((kind) => ({
    name: `${name}, ${kind}`,
    variant: { kind, seconds: warmupSeconds + seconds } satisfies Turn,
  }));
  let signedLate = 0;
  const results = await measureInTurns(loads, turnCount, async (each) => {
    const measurement = await measureLoad(load, { ...each, warmupSeconds, seconds, pids });
    signedLate += measurement.signedLate;
    return figuresOf(measurement);
  });
  for (const [index, kind] of kinds.entries()) figures[kind] = medianOf(results[index]!.rounds);
  return { ...figures, signedLate };
}

type Report = Awaited<ReturnType<typeof measureFabric>>;

export function describeFabric({ channels, results }: Report): Text {
  type Rows = readonly Row<Report['results'][number]>[];
  const toAll: Rows = [
    ['a stream for each, to all orderers, tx/s', ({ gateway }) => gateway!.perSecond],
    ['  CPU, µs per tx', ({ gateway }) => gateway!.cpuMicros],
  ];
  const rows: Rows = [
    ['many on a stream, tx/s', ({ stream }) => stream.perSecond],
    ['  CPU, µs per tx', ({ stream }) => stream.cpuMicros],
    ...(results.every(({ gateway }) => gateway) ? toAll : []),
    ['a stream for each, to one orderer, tx/s', (report) => report['gateway-one'].perSecond],
    ['  CPU, µs per tx', (report) => report['gateway-one'].cpuMicros],
    ['  of the busiest thread', (report) => report['gateway-one'].busiestThreadMicros],
    ['one at a time, p50 until delivery, ms', ({ single }) => single.p50Ms],
    ['  CPU, µs per tx', ({ single }) => single.cpuMicros],
  ];
  const idle: Rows = [
    ['an idle channel more, % of a core', ({ idleChannel }) => idleChannel!.cpuPercent],
    ['  memory, MiB', ({ idleChannel }) => idleChannel!.mebibytes],
    [`  restart of one with ${channels} more, s`, ({ idleChannel }) => idleChannel!.restartSeconds],
    ['  of all at once, s', ({ idleChannel }) => idleChannel!.restartAllSeconds],
  ];
  const lines = results
    .filter(({ signedLate }) => signedLate > 0)
    .map(
      ({ service, signedLate }): Line => [
        'warning',
        `The load signed ${formatCount(signedLate)} transactions while ${service} was measured, which lowers its rates. Use a longer --warmup.`,
      ],
    );
  return { lines, table: compareServices(channels > 0 ? [...rows, ...idle] : rows, results) };
}
