/**
 * `verbatim bench --fabric`: measures orderers as the peers and gateways of Hyperledger Fabric use
 * them, in turns with those of another executable. Each executable gets a network of its own, with the same
 * settings. With the fault model `crash` the channel has the type etcdraft, so Fabric's executable runs Raft.
 */

import { join } from 'node:path';
import { operationsPort } from '../../cli/fabric/home.ts';
import { withStarted } from '../harness/closing.ts';
import { joinParts, loadPart, measureContest, medianOf, withServices } from '../harness/contest.ts';
import { measureIdleChannels } from '../harness/idle.ts';
import { type LoadFigures, latencyTitles, loadTitles, type Timing } from '../harness/measure.ts';
import { compareServices, rowsOf, showProgress, type Text } from '../harness/report.ts';
import { findExecutable, isHealthy, waitUntil } from '../harness/servers.ts';
import { startInHome, withHome } from '../harness/temporary-home.ts';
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

/** Starts a network with empty ledgers. Without `executable`, its orderers are ours. */
const startNetwork = (options: FabricOptions, executable?: string) =>
  startInHome(async (home) => {
    const { keep, faultModel, workers } = options;
    if (keep)
      console.error(
        `\nThe certificates, ledgers and logs of ${executable ?? 'verbatim'} are in ${home.path}.`,
      );
    const network = await createNetwork(home.path, ordererCountOf(options), faultModel);
    const settings = { executable, workers, raftBatchTimeout };
    const host = await hostOrderers(home, network, join(home.path, 'orderers'), settings);
    await host.start();
    const close = async (): Promise<void> => {
      await host.stop().finally(home.close);
    };
    return { network, host, pids: host.pids(), close };
  }, options.keep);

export async function measureFabric(options: FabricOptions, timing: Timing) {
  // Several channels, because garbage collection changes the memory of a process by as much as one.
  const { size = 1_300, compare, rounds = 1, channels = 4, faultModel } = options;
  const serviceOf = (name: string, executable?: string) => ({
    name,
    executable,
    async start() {
      const started = await startNetwork(options, executable);
      return {
        ...started,
        plans: planBroadcasts(started.network, size, timing, options.connections),
      };
    },
  });
  const services = [serviceOf('verbatim')];
  if (compare !== undefined)
    services.push(serviceOf(compare, findExecutable('--compare', compare)));
  const turnCount = Math.ceil(timing.seconds / turnSecondsMax);
  const measured = await withServices(services, async (targets) => {
    const kinds = options.kinds ?? loadKindsOf(targets[0]!.network);
    const parts = kinds.map((kind) =>
      loadPart(targets, kind, { kind } satisfies Turn, timing.seconds / turnCount),
    );
    // A contest divides the warm-up among the loads, and each is to get the whole time.
    const warmupSeconds = kinds.length * timing.warmupSeconds;
    const byPart = await measureContest(parts, rounds * turnCount, warmupSeconds);
    return joinParts<FiguresByKind>(parts, byPart);
  });
  const results = [];
  for (const [index, { service, rounds: turns }] of measured.entries()) {
    const roundFigures = Array.from({ length: rounds }, (_, round) =>
      joinTurns(turns.slice(round * turnCount, (round + 1) * turnCount)),
    );
    // Idle channels are measured once, because that takes minutes, and on new orderers, whose memory the load has not grown.
    const idle =
      channels > 0
        ? await withStarted(startNetwork(options, services[index]!.executable), ({ host }) =>
            measureIdleChannels(host, channels, timing),
          )
        : undefined;
    const figures = { ...joinTurns(turns), rounds: roundFigures, idleChannel: idle?.idleChannel };
    results.push({ orderer: service, service, ...figures });
  }
  const orderers = ordererCountOf(options);
  return { envelopeBytes: size, orderers, faultModel, rounds, channels, results };
}

type FiguresByKind = Partial<Record<LoadKind, LoadFigures>>;

/** The medians, except for the transactions signed late: a median would hide a single turn that had to sign. */
const joinTurns = (turns: readonly FiguresByKind[]) => ({
  ...medianOf(turns),
  signedLate: sum(turns.flatMap(Object.values).map(({ signedLate }) => signedLate)),
});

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
