/** The tables of `verbatim bench report` that have the rate, latency and CPU time of each load. */
import { type ContenderOptions, findContenders } from './contenders.ts';
import { type Service as CoordinationService, measureRounds } from './coordination/bench.ts';
import { nodeData } from './coordination/frames.ts';
import { measureFabric, measureStartSeconds } from './fabric/bench.ts';
import {
  defaultClientCounts,
  describeClients,
  type FabricPrograms,
  measureThroughPeer,
} from './fabric/through-peer.ts';
import { loadPart, measureContest, type Service, withServices } from './harness/contest.ts';
import type { LoadFigures } from './harness/measure.ts';
import { formatNumber } from './harness/report.ts';
import type { Turn } from './harness/request-load.ts';
import type { Program } from './harness/servers.ts';
import type { TimingOptions } from './harness/subcommand.ts';
import type { Run } from './rest/conditions.ts';

/** The warm-up is that of each service. Its loads divide it. */
export type TableOptions = TimingOptions & { readonly rounds: number };

export type Content = {
  readonly header: string[];
  readonly rows: string[][];
  readonly note?: string;
};

export const oneClient: Turn = { clients: 1 };
export const lists: Turn = { clients: 32, perRequest: 100 };

const header = ['load', 'service', 'per second', 'p50, ms', 'mean, ms', 'p99, ms', 'CPU, µs'];

/** The rows of one load: one for each service. Missing figures stay empty. */
function loadRows(
  label: string,
  results: readonly (Partial<LoadFigures> & { readonly service: string })[],
): string[][] {
  return results.map(({ service, perSecond, p50Ms, meanMs, p99Ms, cpuMicros }, index) => {
    const cells = [perSecond, p50Ms, meanMs, p99Ms, cpuMicros].map((each) => formatNumber(each, 3));
    return [index === 0 ? label : '', service, ...cells];
  });
}

export async function measureDefault(
  run: Run,
  contenders: readonly Service[],
  options: TableOptions,
): Promise<Content> {
  const unsigned = await findContenders({ ...run, writers: 'anyone' });
  return withServices([...contenders, ...unsigned], async (targets) => {
    const compared = targets.slice(0, -1);
    const [ours, oursUnsigned] = [targets.slice(0, 1), targets.slice(-1)];
    const { duration } = options;
    const parts = [
      loadPart(compared, 'one client', oneClient, duration),
      loadPart(compared, '50 per second, at fixed times', { clients: 4, rate: 50 }, duration),
      loadPart(compared, '16 clients', { clients: 16 }, duration),
      loadPart(compared, '256 clients', { clients: 256 }, duration),
      loadPart(oursUnsigned, 'one client, `writers`: `anyone`', oneClient, duration),
      loadPart(ours, `${lists.clients} clients with lists of ${lists.perRequest}`, lists, duration),
    ];
    // This table has twice as many loads as the others.
    const results = await measureContest(parts, options.rounds, 2 * options.warmup);
    const rows = parts.flatMap(({ name }, part) => loadRows(name, results[part]!));
    const [ofLists] = results.at(-1)!;
    const note = `With lists, the largest orderer used ${Math.round(ofLists!.residentMiB)} MiB of memory.`;
    return { header, rows, note };
  });
}

const lightRate = 20;
/** The light load runs once, for this multiple of the duration of other measurements. */
const lightDurations = 10;

/** Each measurement gets a new service, which has had no load before. */
export async function measureColdStarts(
  run: Run,
  others: ContenderOptions,
  { duration, rounds }: TableOptions,
): Promise<Content> {
  const measureRows = async (name: string, rate: number | null, seconds: number, times: number) => {
    const contenders = await findContenders({ ...run, connections: 1, rate }, others);
    const measure = (service: Service) =>
      withServices([service], ([target]) =>
        loadPart([target!], name, oneClient, seconds, 0).measure(target!),
      );
    const [results] = await measureContest([{ name, contenders, measure }], times);
    return loadRows(name, results!);
  };
  const lightSeconds = lightDurations * duration;
  const lightLabel = `${lightRate} per second, in the first ${formatNumber(lightSeconds, 3)} s`;
  const rows = [
    ...(await measureRows('one client, in the first second', null, 1, rounds)),
    ...(await measureRows(lightLabel, lightRate, lightSeconds, 1)),
  ];
  return { header, rows };
}

const startedChannels = 50;
const fabricLoads = {
  single: 'one client, until delivery',
  gateway: '64 clients that send to all orderers',
  stream: 'one stream with 512 unanswered',
  'stream-all': 'a stream to each orderer, 3,000 unanswered',
};

export async function measureAsFabric(
  fabric: Program | undefined,
  options: TableOptions,
): Promise<Content> {
  const kinds = Object.keys(fabricLoads) as (keyof typeof fabricLoads)[];
  const { results } = await measureFabric(
    { faultModel: 'byzantine', channels: 0, kinds, ...(fabric && { compare: fabric.file }) },
    { warmupSeconds: options.warmup / 3, seconds: options.rounds * options.duration },
  );
  const rows = kinds.flatMap((kind) => {
    const figures = results.map((result, index) => {
      const service = index === 0 ? result.service : `Fabric ${fabric?.version}`;
      const { p50Ms, meanMs, p99Ms, ...withoutLatency } = result[kind]!;
      // Fabric's orderers answer a broadcast before they order it, so only the time until delivery is comparable.
      return { service, ...(kind === 'single' ? result[kind] : withoutLatency) };
    });
    return loadRows(fabricLoads[kind], figures);
  });
  const startSeconds = formatNumber(await measureStartSeconds(startedChannels), 2);
  const note = `Started together with ${startedChannels} channels, our four orderers were ready after ${startSeconds} s.`;
  return { header, rows, note };
}

/** It has one long round in place of several, because each turn of Raft waits for some blocks of 2 s. */
export async function measurePeer(
  programs: FabricPrograms,
  options: TableOptions,
): Promise<Content> {
  // A peer passes on few transactions, so the orderers need longer to compile their code.
  const timing = { warmupSeconds: 2 * options.warmup, seconds: options.rounds * options.duration };
  const loads = await measureThroughPeer(programs, defaultClientCounts, timing, 1);
  const rows = loads.flatMap(({ clients, results }) => loadRows(describeClients(clients), results));
  return { header, rows };
}

export async function measureCoordination(
  services: readonly CoordinationService[],
  options: TableOptions,
): Promise<Content> {
  const loads = ['writes', 'reads', 'loneWrite'] as const;
  const timing = { warmupSeconds: options.warmup / loads.length, seconds: options.duration };
  const run = { ...timing, rounds: options.rounds, dataBytes: nodeData.length };
  const results = await measureRounds(services, loads, run);
  const rowsOf = (label: string, load: (typeof loads)[number]) =>
    loadRows(
      label,
      results.map((result) => ({ service: result.service, ...result[load] })),
    );
  const rows = [
    ...rowsOf('`setData`, one client', 'loneWrite'),
    ...rowsOf('`setData`, 64 clients', 'writes'),
    ...rowsOf('`getData`, 64 clients', 'reads'),
  ];
  return { header, rows };
}
