/** The tables of `verbatim bench report`. Each starts its own services, and closes them. */
import { isFastPathDefault } from '../cli/network/fast-path.ts';
import { findContenders, type Run } from './contenders.ts';
import {
  type Service as CoordinationService,
  findServices,
  measureRounds,
} from './coordination/bench.ts';
import { nodeData } from './coordination/frames.ts';
import { findFabricProgram, findFabricPrograms } from './fabric/programs.ts';
import { loadPart, measureContest, type Service, withServices } from './harness/contest.ts';
import { formatNumber, formatRatio } from './harness/report.ts';
import type { Turn } from './harness/request-load.ts';
import { conditionsOf, type TimingOptions, type VariantOptions } from './options.ts';
import { measureAsFabric, measurePeer } from './report-fabric.ts';
import { measureProofs } from './report-proofs.ts';
import { type Content, loadHeader, loadRows, type Row } from './report-rows.ts';
import { measureColdStarts, measureCommands } from './report-start.ts';
import { describeNetwork } from './rest/conditions.ts';
import { failoverLoad, measureFailovers } from './rest/failover.ts';
import { ordererCountOf, startBenchNetwork } from './rest/network.ts';

/** The warm-up is that of each service. Its loads divide it. */
export type ReportOptions = TimingOptions & {
  readonly rounds: number;
  readonly compareEtcd?: string;
  readonly compareFabric?: string;
  readonly compareZookeeper?: string;
  readonly fabricPrograms?: string;
};

export const tableNames = [
  'default',
  'start',
  'commands',
  'settings',
  'proofs',
  'fabric',
  'peer',
  'coordination',
] as const;

export type Table = {
  readonly name: (typeof tableNames)[number];
  readonly title: string;
  measure(): Promise<Content>;
};

const defaults = { faultModel: 'byzantine', writers: 'listed', durability: 'sync' } as const;

/** Throws a Failure before anything has started if a path is wrong. */
export async function prepareTables(options: ReportOptions) {
  const conditions = conditionsOf({ ...defaults, fastPath: isFastPathDefault });
  const load = { envelopeBytes: 300, perRequest: 1, connections: 256, rate: null };
  const run: Run = { ...conditions, ...load, wait: 'certified', fault: 'none' };
  const { compareEtcd, compareFabric, fabricPrograms } = options;
  const others = compareEtcd === undefined ? {} : { compareEtcd };
  const contenders = await findContenders(run, others);
  const fabric =
    compareFabric === undefined
      ? undefined
      : await findFabricProgram('--compare-fabric', compareFabric, 'orderer');
  const programs =
    fabricPrograms === undefined
      ? undefined
      : await findFabricPrograms('--fabric-programs', fabricPrograms);
  const peerTable: Table | undefined = programs && {
    name: 'peer',
    title: 'Through a peer of Hyperledger Fabric',
    measure: () => measurePeer(programs, options),
  };
  const coordination = await findServices({ ...options, ...defaults });
  const tables: Table[] = [
    {
      name: 'default',
      title: 'The default network',
      measure: () => measureDefault(run, contenders, options),
    },
    {
      name: 'start',
      title: 'After a start',
      measure: () => measureColdStarts(run, others, options),
    },
    { name: 'commands', title: 'Commands', measure: () => measureCommands(run, options.rounds) },
    { name: 'settings', title: 'Other settings', measure: () => measureSettings(run, options) },
    {
      name: 'proofs',
      title: 'Proofs',
      measure: () =>
        measureProofs(
          run,
          { warmupSeconds: options.warmup, seconds: options.duration },
          options.rounds,
        ),
    },
    {
      name: 'fabric',
      title: 'As orderers of Hyperledger Fabric',
      measure: () => measureAsFabric(fabric, options),
    },
    ...(peerTable ? [peerTable] : []),
    {
      name: 'coordination',
      title: 'As a coordination service',
      measure: () => measureCoordination(coordination, options),
    },
  ];
  const network = `${describeNetwork(run)}; transactions of ${run.envelopeBytes} bytes, until ${run.wait}`;
  return { tables, network };
}

const oneClient: Turn = { clients: 1 };
const lists: Turn = { clients: 32, perRequest: 100 };

async function measureDefault(
  run: Run,
  contenders: readonly Service[],
  options: ReportOptions,
): Promise<Content> {
  const unsigned = await findContenders({ ...run, writers: 'anyone' }, {});
  return withServices([...contenders, ...unsigned], async (targets) => {
    const [compared, ours, oursUnsigned] = [
      targets.slice(0, -1),
      targets.slice(0, 1),
      targets.slice(-1),
    ];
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
    const rows = parts.flatMap(({ name }, part) =>
      loadRows(name, results[part]!, (figures) => figures),
    );
    const [ofLists] = results.at(-1)!;
    const note = `With lists, the largest orderer used ${Math.round(ofLists!.residentMiB)} MiB of memory.`;
    return { header: loadHeader, rows, note };
  });
}

/** A variant that names a fault model also gets a time of failover. */
const variants: readonly (readonly [label: string, settings: Partial<VariantOptions>])[] = [
  ['`writers`: `anyone`', { writers: 'anyone' }],
  ['`wait`: `decided`', { wait: 'decided' }],
  ['`faultModel`: `crash`', { faultModel: 'crash' }],
  ['`faultModel`: `hybrid`', { faultModel: 'hybrid' }],
  ['provider `tcp`', { provider: 'tcp' }],
  ['`bindToCore`: `true`', { bindToCore: true }],
];

/**
 * The figures of a variant as multiples of those of a default network of its own. With all variants in one
 * contest, some would pause for half a minute, after which an orderer is slow for a second.
 */
async function compareVariant(base: Run, variant: Run, options: ReportOptions): Promise<string[]> {
  const services = [...(await findContenders(base, {})), ...(await findContenders(variant, {}))];
  const results = await withServices(services, (targets) => {
    const parts = [oneClient, lists].map((turn) =>
      loadPart(targets, `${turn.clients} clients`, turn, options.duration),
    );
    return measureContest(parts, options.rounds, options.warmup);
  });
  const [baseOne, variantOne, baseLists, variantLists] = results.flat();
  return [
    formatRatio(variantOne!.p50Ms, baseOne!.p50Ms),
    formatRatio(variantOne!.cpuMicros, baseOne!.cpuMicros),
    formatRatio(variantLists!.perSecond, baseLists!.perSecond),
  ];
}

/** The table has ratios, so that the report has only one figure for each load of the default network. */
async function measureSettings(base: Run, options: ReportOptions): Promise<Content> {
  const failoverOf = async (run: Run) =>
    formatNumber(await measureFailoverMs(run, options.rounds), 2);
  const rows: Row[] = [['default', '1', '1', '1', await failoverOf(base)]];
  for (const [label, settings] of variants) {
    const run = { ...base, ...settings, orderers: ordererCountOf(settings) };
    const ratios = await compareVariant(base, run, options);
    rows.push([label, ...ratios, settings.faultModel ? await failoverOf(run) : '']);
  }
  const header = [
    'setting',
    'one client, p50',
    'one client, CPU',
    'lists, per second',
    'failover, ms',
  ];
  return {
    header,
    rows,
    note: 'All figures except failover are multiples of those of the default network.',
  };
}

/** The median of these kills of the primary, in a new network. */
async function measureFailoverMs(base: Run, times: number): Promise<number> {
  const run = { ...base, ...failoverLoad };
  const network = await startBenchNetwork(run);
  const fault = { mode: 'kill-primary', times, warmupSeconds: 0 } as const;
  return (await measureFailovers(network, run, fault).finally(network.close)).failoverMs.p50;
}

async function measureCoordination(
  services: readonly CoordinationService[],
  options: ReportOptions,
): Promise<Content> {
  const loads = ['writes', 'reads'] as const;
  // Lone writes are a further load.
  const timing = { warmupSeconds: options.warmup / (loads.length + 1), seconds: options.duration };
  const run = { ...timing, rounds: options.rounds, dataBytes: nodeData.length };
  const results = await measureRounds(services, loads, run);
  const rows = [
    ...loadRows('`setData`, one client', results, ({ loneWrite }) => loneWrite),
    ...loadRows('`setData`, 64 clients', results, ({ writes }) => writes),
    ...loadRows('`getData`, 64 clients', results, ({ reads }) => reads),
  ];
  return { header: loadHeader, rows };
}
