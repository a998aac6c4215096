/** The table of `verbatim bench report` about the transparency log: its CPU time, and the time until a proof. */
import { setTimeout as sleep } from 'node:timers/promises';
import { apiUrl } from '../cli/network/home.ts';
import { Client } from '../client/client.ts';
import { findContenders, type Run } from './contenders.ts';
import { loadPart, measureContest, withServices } from './harness/contest.ts';
import { Histogram } from './harness/histogram.ts';
import type { Timing } from './harness/measure.ts';
import { formatNumber } from './harness/report.ts';
import type { Turn } from './harness/request-load.ts';
import type { Content } from './report-rows.ts';
import { startBenchNetwork } from './rest/network.ts';

const lists: Turn = { clients: 32, perRequest: 100 };
const loads: readonly (readonly [label: string, writers: Run['writers'], turn: Turn])[] = [
  ['one client', 'listed', { clients: 1 }],
  ['lists', 'listed', lists],
  ['lists with `writers`: `anyone`', 'anyone', lists],
];

const proofsPerRound = 10;
/** After this time the network is idle again. */
const idleMs = 150;

/** Each load has networks of its own, so that the compilation of another load's code does not count. */
async function compareCpu(run: Run, turn: Turn, timing: Timing, rounds: number): Promise<number> {
  const services = [
    ...(await findContenders({ ...run, proofs: true }, {})),
    ...(await findContenders({ ...run, proofs: false }, {})),
  ];
  const results = await withServices(services, (targets) =>
    measureContest(
      [loadPart(targets, 'proofs', turn, timing.seconds)],
      rounds,
      timing.warmupSeconds,
    ),
  );
  const [on, off] = results.flat();
  return on!.cpuMicros / off!.cpuMicros;
}

export async function measureProofs(run: Run, timing: Timing, rounds: number): Promise<Content> {
  const rows: string[][] = [];
  for (const [label, writers, turn] of loads) {
    const ratio = await compareCpu({ ...run, writers }, turn, timing, rounds);
    rows.push([label, formatNumber(ratio, 3)]);
  }
  const ms = await timeProofs(run, rounds * proofsPerRound);
  const [median, longest] = [0.5, 1].map((share) => formatNumber(ms.percentile(share), 2));
  return {
    header: ['load', 'CPU, times that without `proofs`'],
    rows,
    note: `On an idle network, the proof of a transaction arrived ${median} ms after its certificate, and after ${longest} ms at most.`,
  };
}

/** Each proof needs a new checkpoint, and is fetched from another orderer than the one before. */
async function timeProofs(run: Run, times: number): Promise<Histogram> {
  const { network, close } = await startBenchNetwork(run);
  const clients = network.orderers.map((id) => new Client({ orderers: [apiUrl(network, id)] }));
  const ms = new Histogram();
  try {
    for (let time = 0; time < times; time++) {
      const client = clients[time % clients.length]!;
      await sleep(idleMs);
      const { id } = await client.submitData(new Uint8Array(run.envelopeBytes));
      const startMs = performance.now();
      await client.proof(id);
      ms.record(performance.now() - startMs);
    }
  } finally {
    await close();
  }
  return ms;
}
