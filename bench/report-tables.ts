/** The tables of `verbatim bench report`. Each starts its own services, and closes them. */
import { isFastPathDefault } from '../cli/network/fast-path.ts';
import { findContenders, type Run, withTurn } from './contenders.ts';
import { findServices } from './coordination/bench.ts';
import { nodeData } from './coordination/frames.ts';
import type { Service } from './coordination/gateways.ts';
import { measureRounds } from './coordination/turns.ts';
import { findFabricProgram, findFabricPrograms } from './fabric/programs.ts';
import { type Contender, type Figures, measureContest } from './harness/contest.ts';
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

const singleLoads: readonly (readonly [label: string, turn: Turn])[] = [
  ['one client', oneClient],
  ['50 per second, at fixed times', { clients: 4, rate: 50 }],
  ['16 clients', { clients: 16 }],
  ['256 clients', { clients: 256 }],
];

async function measureDefault(
  run: Run,
  contenders: readonly Contender[],
  options: ReportOptions,
): Promise<Content> {
  const [unsigned] = await findContenders({ ...run, writers: 'anyone' }, {});
  const entries = [
    ...singleLoads.flatMap(([, turn]) => contenders.map((each) => withTurn(each, turn))),
    withTurn(unsigned!, oneClient),
    withTurn(contenders[0]!, lists),
  ];
  // This table has twice as many loads as the others.
  const timing = { warmupSeconds: 2 * options.warmup, seconds: options.duration };
  const results = await measureContest(entries, timing, options.rounds);
  const resultsOf = (load: number) =>
    results.slice(load * contenders.length, (load + 1) * contenders.length);
  const read = (figures: Figures) => ({
    ...figures,
    perSecond: figures.transactionsPerSecond,
    cpuMicros: figures.cpuMicrosPerTransaction,
  });
  const ofLists = results.at(-1)!;
  const rows = [
    ...singleLoads.flatMap(([label], load) => loadRows(label, resultsOf(load), read)),
    ...loadRows(`${lists.clients} clients with lists of ${lists.perRequest}`, [ofLists], read),
    ...loadRows('one client, `writers`: `anyone`', [results.at(-2)!], read),
  ];
  const note = `With lists, the largest orderer used ${Math.round(ofLists.residentMiB)} MiB of memory.`;
  return { header: loadHeader, rows, note };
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
  const contenders = [...(await findContenders(base, {})), ...(await findContenders(variant, {}))];
  const [baseOne, variantOne, baseLists, variantLists] = await measureContest(
    [oneClient, lists].flatMap((turn) => contenders.map((each) => withTurn(each, turn))),
    { warmupSeconds: options.warmup, seconds: options.duration },
    options.rounds,
  );
  return [
    formatRatio(variantOne!.p50Ms, baseOne!.p50Ms),
    formatRatio(variantOne!.cpuMicrosPerTransaction, baseOne!.cpuMicrosPerTransaction),
    formatRatio(variantLists!.transactionsPerSecond, baseLists!.transactionsPerSecond),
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
  services: readonly Service[],
  options: ReportOptions,
): Promise<Content> {
  const loads = ['writes', 'reads'] as const;
  // Lone writes are a further load.
  const timing = { warmupSeconds: options.warmup / (loads.length + 1), seconds: options.duration };
  const run = { ...timing, rounds: options.rounds, dataBytes: nodeData.length };
  const results = await measureRounds(services, loads, run, {});
  const rows = [
    ...loadRows('`setData`, one client', results, ({ loneWrite }) => loneWrite),
    ...loadRows('`setData`, 64 clients', results, ({ writes }) => writes),
    ...loadRows('`getData`, 64 clients', results, ({ reads }) => reads),
  ];
  return { header: loadHeader, rows };
}
