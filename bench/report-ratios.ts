/** The tables of `verbatim bench report` that have ratios: for other settings, for proofs, and for commands. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Network } from '../cli/network/home.ts';
import { findContenders, type VariantOptions } from './contenders.ts';
import { loadPart, measureContest, withServices } from './harness/contest.ts';
import { Histogram } from './harness/histogram.ts';
import { formatNumber, formatRatio } from './harness/report.ts';
import type { Turn } from './harness/request-load.ts';
import { environmentWithout, runProgram } from './harness/servers.ts';
import { type Content, lists, oneClient, type TableOptions } from './report-loads.ts';
import { ownBuild } from './rest/build.ts';
import { ordererCountOf, type Run } from './rest/conditions.ts';
import { failoverLoad, measureFailovers } from './rest/failover.ts';
import { clientOf, createBenchNetwork, withBenchNetwork } from './rest/network.ts';

/** Measures two new networks under these loads. For each load, it returns the figures of both. */
async function compareRuns(first: Run, second: Run, turns: readonly Turn[], options: TableOptions) {
  const services = [...(await findContenders(first)), ...(await findContenders(second))];
  const results = await withServices(services, (targets) => {
    const parts = turns.map((turn) =>
      loadPart(targets, `${turn.clients} clients`, turn, options.duration),
    );
    return measureContest(parts, options.rounds, options.warmup);
  });
  return results.flat();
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
 * The table has ratios, so that the report has only one figure for each load of the default network. Each variant
 * is compared with a default network of its own. With all variants in one contest, some would pause for half a
 * minute, after which an orderer is slow for a second.
 */
export async function measureSettings(base: Run, options: TableOptions): Promise<Content> {
  const rows = [['default', '1', '1', '1', await measureFailoverMs(base, options.rounds)]];
  for (const [label, settings] of variants) {
    const run = { ...base, ...settings, orderers: ordererCountOf(settings) };
    const [baseOne, one, baseLists, ofLists] = await compareRuns(
      base,
      run,
      [oneClient, lists],
      options,
    );
    rows.push([
      label,
      formatRatio(one!.p50Ms, baseOne!.p50Ms),
      formatRatio(one!.cpuMicros, baseOne!.cpuMicros),
      formatRatio(ofLists!.perSecond, baseLists!.perSecond),
      settings.faultModel ? await measureFailoverMs(run, options.rounds) : '',
    ]);
  }
  return {
    header: ['setting', 'one client, p50', 'one client, CPU', 'lists, per second', 'failover, ms'],
    rows,
    note: 'All figures except failover are multiples of those of the default network.',
  };
}

/** The median of these kills of the primary, in a new network. */
async function measureFailoverMs(base: Run, times: number): Promise<string> {
  const run = { ...base, ...failoverLoad };
  const fault = { mode: 'kill-primary', times, warmupSeconds: 0 } as const;
  const { failoverMs } = await withBenchNetwork(run, (started) =>
    measureFailovers(started, run, fault),
  );
  return formatNumber(failoverMs.p50, 2);
}

const proofLoads = [
  ['one client', 'listed', oneClient],
  ['lists', 'listed', lists],
  ['lists with `writers`: `anyone`', 'anyone', lists],
] as const;

const proofsPerRound = 10;
/** After this time the network is idle again. */
const idleMs = 150;

/** Each load has networks of its own, so that the compilation of another load's code does not count. */
export async function measureProofs(run: Run, options: TableOptions): Promise<Content> {
  const rows: string[][] = [];
  for (const [label, writers, turn] of proofLoads) {
    const [on, off] = await compareRuns(
      { ...run, writers, proofs: true },
      { ...run, writers, proofs: false },
      [turn],
      options,
    );
    rows.push([label, formatNumber(on!.cpuMicros / off!.cpuMicros, 3)]);
  }
  const ms = await withBenchNetwork(run, ({ network }) =>
    timeProofs(network, run.envelopeBytes, options.rounds * proofsPerRound),
  );
  const [median, longest] = [0.5, 1].map((share) => formatNumber(ms.percentile(share), 2));
  return {
    header: ['load', 'CPU, times that without `proofs`'],
    rows,
    note: `On an idle network, the proof of a transaction arrived ${median} ms after its certificate, and after ${longest} ms at most.`,
  };
}

/** Each proof needs a new checkpoint, and is fetched from another orderer than the one before. */
async function timeProofs(network: Network, bytes: number, times: number): Promise<Histogram> {
  const clients = network.orderers.map((id) => clientOf(network, id));
  const ms = new Histogram();
  for (let time = 0; time < times; time++) {
    const client = clients[time % clients.length]!;
    await sleep(idleMs);
    const { id } = await client.submitData(new Uint8Array(bytes));
    await ms.time(() => client.proof(id));
  }
  return ms;
}

const commandRunsPerRound = 5;

/** The time of whole processes, beside that of Node with an empty program. */
export async function measureCommands(run: Run, rounds: number): Promise<Content> {
  const times = [
    ...(await withBenchNetwork(run, ({ network }) =>
      timeCommands(network, rounds * commandRunsPerRound),
    )),
    { label: `start of ${run.orderers} orderers, until ready`, ms: await timeStarts(run, rounds) },
  ];
  const nodeMs = times[0]!.ms.percentile(0.5);
  const rows = times.map(({ label, ms }) => [
    label,
    ...Object.values(ms.figures()).map((each) => formatNumber(each, 3)),
    formatRatio(ms.percentile(0.5), nodeMs),
  ]);
  return { header: ['command', 'p50, ms', 'mean, ms', 'p99, ms', 'p50, times Node'], rows };
}

async function timeCommands({ home }: Network, times: number) {
  // An image has only the compiled executable.
  const installed = join(ownBuild.folder, 'deploy/verbatim.mjs');
  const verbatim = existsSync(installed) ? installed : ownBuild.commandLine;
  const commands = [
    { label: '`node -e 0`', args: ['-e', '0'] },
    { label: '`verbatim --version`', args: [verbatim, '--version'] },
    { label: '`verbatim submit`', args: [verbatim, 'submit'] },
  ].map((command) => ({ ...command, ms: new Histogram() }));
  // With further CAs, Node itself takes three times as long to start, which would flatter the commands.
  const inherited = environmentWithout(/^(VERBATIM_|NODE_EXTRA_CA_CERTS$)/);
  const env = { ...inherited, VERBATIM_HOME: home };
  for (let time = 0; time < times; time++) {
    for (const { args, ms } of commands) {
      await ms.time(() => {
        const running = runProgram(process.execPath, args, { env });
        running.child.stdin?.on('error', () => {}).end('hello'); // only `submit` reads its input
        return running;
      });
    }
  }
  return commands;
}

async function timeStarts(run: Run, times: number): Promise<Histogram> {
  const ms = new Histogram();
  for (let time = 0; time < times; time++) {
    const { start, close } = await createBenchNetwork(run);
    await ms.time(start).finally(close);
  }
  return ms;
}
