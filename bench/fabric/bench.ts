/**
 * `verbatim bench --fabric`: measures orderers as the peers and gateways of Hyperledger Fabric use
 * them, and compares them with those of another executable. All executables get the same
 * certificates, `orderer.yaml` and config blocks, and empty ledgers in each round. With the fault model
 * `crash` the channel has the type etcdraft, so Fabric's executable runs Raft.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { operationsPort } from '../../cli/fabric/home.ts';
import { joinParts, loadPart, measureContest, type Target } from '../harness/contest.ts';
import { type ChannelHost, measureIdleChannels } from '../harness/idle.ts';
import { withLoad } from '../harness/load-processes.ts';
import { type LoadFigures, latencyTitles, loadTitles, type Timing } from '../harness/measure.ts';
import { compareServices, rowsOf, showProgress, type Text } from '../harness/report.ts';
import { findExecutable, isHealthy, waitUntil } from '../harness/servers.ts';
import { withHome } from '../harness/temporary-home.ts';
import { startClock, sum } from '../harness/usage.ts';
import { type NetworkOptions, ordererCountOf } from '../rest/conditions.ts';
import { type LoadKind, loadKindsOf, planBroadcasts, type Turn } from './load.ts';
import { createNetwork, hostOrderers } from './network.ts';

type FabricOptions = Pick<NetworkOptions, 'orderers' | 'faultModel' | 'workers'> & {
  /** Size of one envelope in bytes. */
  readonly size?: number;
  readonly connections?: number;
  readonly compare?: string;
  readonly rounds?: number;
  readonly channels?: number;
  readonly keep?: true;
  /** Default: all loads that the channel's type allows. */
  readonly kinds?: readonly LoadKind[];
};

/** The loads are compared with each other, so a longer measurement is divided into turns. */
const turnSecondsMax = 2;
/** That of Fabric's BFT orderers. With the usual 2 s, one transaction would measure only this timer. */
const raftBatchTimeout = '50ms';

export async function measureFabric(options: FabricOptions, timing: Timing) {
  // Several channels, because garbage collection changes the memory of a process by as much as one.
  const { size = 1_300, compare, rounds = 1, channels = 4, keep = false, workers } = options;
  const [orderers, { faultModel }] = [ordererCountOf(options), options];
  const programs: { name: string; executable?: string }[] = [{ name: 'verbatim' }];
  if (compare !== undefined)
    programs.push({ name: compare, executable: findExecutable('--compare', compare) });
  return withHome(async (home) => {
    const network = await createNetwork(home.path, orderers, faultModel);
    const kinds = options.kinds ?? loadKindsOf(network);
    let starts = 0;
    const withOrderers = async <T>(
      executable: string | undefined,
      use: (host: ChannelHost) => Promise<T>,
    ) => {
      const folder = join(home.path, 'rounds', String(++starts));
      const host = await hostOrderers(home, network, folder, {
        executable,
        workers,
        raftBatchTimeout,
      });
      const result = await host
        .start()
        .then(() => use(host))
        .finally(host.stop);
      if (!keep) await rm(folder, { recursive: true });
      return result;
    };
    // One load process for all rounds, because signing its transactions takes long.
    const plans = planBroadcasts(network, size, timing, options.connections);
    const [turns] = await withLoad(plans, (load) => {
      const measure = ({ name, executable }: (typeof programs)[number]) =>
        withOrderers(executable, (host) =>
          measureLoads({ name, pids: host.pids(), load }, kinds, starts, timing),
        );
      return measureContest([{ name: 'all loads', contenders: programs, measure }], rounds);
    });
    const results = [];
    // Idle channels are measured once: their cost changes little, and the measurement takes minutes.
    for (const [index, figures] of turns!.entries()) {
      const { name, executable } = programs[index]!;
      const measure = (host: ChannelHost) => measureIdleChannels(host, channels, timing);
      const idle = channels > 0 ? await withOrderers(executable, measure) : undefined;
      // A median would hide a single round that had to sign.
      const signedLate = sum(figures.rounds.map((round) => round.signedLate));
      results.push({ orderer: name, ...figures, signedLate, idleChannel: idle?.idleChannel });
    }
    if (keep) console.error(`\nThe certificates, ledgers and logs are in ${home.path}.`);
    return { envelopeBytes: size, orderers, faultModel, rounds, channels, results };
  }, keep);
}

type FiguresByKind = Partial<Record<LoadKind, LoadFigures>>;

/** The warm-up is that of each load. */
async function measureLoads(
  target: Target,
  kinds: readonly LoadKind[],
  chain: number,
  timing: Timing,
) {
  const turnCount = Math.ceil(timing.seconds / turnSecondsMax);
  const parts = kinds.map((kind) =>
    loadPart([target], kind, { kind, chain } satisfies Turn, timing.seconds / turnCount),
  );
  const results = await measureContest(parts, turnCount, kinds.length * timing.warmupSeconds);
  const { service, rounds, ...medians } = joinParts<FiguresByKind>(parts, results)[0]!;
  const turns = results.flat().flatMap((result) => result.rounds);
  return { ...medians, signedLate: sum(turns.map((turn) => turn.signedLate)) };
}

type Report = Awaited<ReturnType<typeof measureFabric>>;

type Result = Report['results'][number];

const titles: Record<LoadKind, string> = {
  stream: 'many on a stream',
  'stream-all': 'many on a stream to each orderer',
  gateway: 'a stream for each, to all orderers',
  'gateway-one': 'a stream for each, to one orderer',
  single: 'one at a time, until delivery',
};

export function describeFabric({ channels, results }: Report): Text {
  const rows = [
    ...Object.entries(titles).flatMap(([kind, title]) =>
      rowsOf((result: Result) => result[kind as LoadKind], {
        ...loadTitles(`${title}, tx/s`),
        ...(kind === 'single' && latencyTitles),
      }),
    ),
    ...rowsOf(({ idleChannel }: Result) => idleChannel, {
      cpuPercent: 'an idle channel more, % of a core',
      mebibytes: '  memory, MiB',
      restartSeconds: `  start of one orderer with ${channels} more, s`,
      restartAllSeconds: '  of all at once, s',
    }),
  ];
  return { table: compareServices(rows, results) };
}

/**
 * Starts our orderers with many empty channels together. Returns the time from the launch until each has
 * answered `/readyz` with 200.
 */
export function measureStartSeconds(channelCount: number): Promise<number> {
  return withHome(async (home) => {
    const network = await createNetwork(home.path);
    const host = await hostOrderers(home, network, join(home.path, 'orderers'), {});
    await host.start();
    for (let number = 2; number <= channelCount; number++) {
      showProgress(`Adding channel ${number} of ${channelCount} …`);
      await host.addChannel(`idle${number}`);
    }
    showProgress(`Starting ${channelCount} channels …`);
    await host.stop();
    const readClock = startClock();
    await host.launch();
    for (const id of network.orderers) {
      // `pids` throws if an orderer has exited.
      const isDone = () => host.pids() && isHealthy(operationsPort(network, id), '/readyz');
      await waitUntil(`Orderer ${id} is not ready`, isDone);
    }
    return readClock().seconds;
  });
}
