/** Measures orderers under load, and idle ones. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../api/client/client.ts';
import { apiUrl, type Network } from '../../cli/network/home.ts';
import { type BenchNetwork, ordererPids } from '../rest/network.ts';
import type { CpuProfile, Profiler } from '../rest/profile/profiler.ts';
import { Histogram } from './histogram.ts';
import type { CombinedResults, LoadProcesses } from './load-processes.ts';
import { showProgress } from './progress.ts';
import { residentBytes, totalCpuMicros } from './usage.ts';

export type Measurement = {
  readonly seconds: number;
  /** Ordered transactions, counted in the blocks. */
  readonly transactions: number;
  /** Rejected transactions, counted once per attempt. Most are accepted later. */
  readonly rejected: number;
  readonly blocks: number;
  /** Including sequences that made no block. */
  readonly sequences: number;
  /** CPU µs of all orderers together. */
  readonly cpuMicros: number;
  readonly loadCpuMicros: number;
  /** From the time at which a list was due until it was certified. */
  readonly latencies: Histogram;
  /** From the last attempt to send a list until it was certified. */
  readonly lastAttempts: Histogram;
  /** Maximum over all orderers and the whole measurement. */
  readonly residentBytes: number;
  /** Growth of the orderer that grew most. */
  readonly growthBytes: number;
  readonly profile?: CpuProfile | undefined;
};

/** Interval in which the progress line changes. */
const progressIntervalMs = 1_000;

/** Measures a running load for this many seconds, and stops it. */
export async function measureLoad(
  benchNetwork: BenchNetwork,
  load: LoadProcesses,
  seconds: number,
  phase = 'Measuring',
  profiler?: Profiler,
): Promise<Measurement> {
  const pids = ordererPids(benchNetwork);
  await profiler?.start(pids);
  await load.takeResults();
  const before = await takeSnapshot(benchNetwork, load);
  let [residentBytesMax, rejected] = [0, 0];
  const lastAttempts = new Histogram();
  const latencies = await watchLoad(load, seconds, phase, (results) => {
    rejected += results.rejected;
    lastAttempts.add(results.lastAttempts);
    residentBytesMax = Math.max(residentBytesMax, ...pids.map(residentBytes));
  });
  const after = await takeSnapshot(benchNetwork, load);
  const profile = await profiler?.stop();
  await load.stop();
  showProgress('Counting the ordered transactions …');
  return {
    ...(await countOrdered(benchNetwork.network, before.height, after.height)),
    seconds: (after.time - before.time) / 1000,
    cpuMicros: after.cpuMicros - before.cpuMicros,
    loadCpuMicros: after.loadCpuMicros - before.loadCpuMicros,
    rejected,
    latencies,
    lastAttempts,
    profile,
    residentBytes: residentBytesMax,
    growthBytes: Math.max(
      ...after.residentBytes.map((bytes, index) => bytes - before.residentBytes[index]!),
    ),
  };
}

/** Shows the progress of a running load, and returns the latencies of that time. */
export async function watchLoad(
  load: LoadProcesses,
  seconds: number,
  phase: string,
  onResults: (results: CombinedResults) => void = () => {},
): Promise<Histogram> {
  const allLatencies = new Histogram();
  const startMs = performance.now();
  const endMs = startMs + 1000 * seconds;
  for (let lastMs = startMs; lastMs < endMs; ) {
    await sleep(Math.min(progressIntervalMs, endMs - lastMs));
    const results = await load.takeResults();
    const { transactions, latencies } = results;
    allLatencies.add(latencies);
    onResults(results);
    const nowMs = performance.now();
    const rate = Math.round((1000 * transactions) / (nowMs - lastMs)).toLocaleString('en');
    const [p50, p99] = [0.5, 0.99].map((share) => allLatencies.percentile(share).toFixed(1));
    const progress = `${phase} ${Math.round((nowMs - startMs) / 1000)} of ${seconds} s`;
    showProgress(`${progress}   ${rate} tx/s   p50 ${p50} ms   p99 ${p99} ms`);
    lastMs = nowMs;
  }
  return allLatencies;
}

/** CPU time of all idle orderers together, as a fraction of one core. */
export async function measureIdle(benchNetwork: BenchNetwork, seconds: number): Promise<number> {
  const pids = ordererPids(benchNetwork);
  const [startMs, before] = [performance.now(), totalCpuMicros(pids)];
  await sleep(1000 * seconds);
  const [endMs, after] = [performance.now(), totalCpuMicros(pids)];
  return (after - before) / (1000 * (endMs - startMs));
}

async function takeSnapshot(benchNetwork: BenchNetwork, load: LoadProcesses) {
  const pids = ordererPids(benchNetwork);
  const height = await heightOf(benchNetwork.network);
  return {
    height,
    time: performance.now(),
    cpuMicros: totalCpuMicros(pids),
    loadCpuMicros: totalCpuMicros(load.pids),
    residentBytes: pids.map(residentBytes),
  };
}

async function heightOf(network: Network): Promise<number> {
  return Number((await firstOrderer(network).chain()).height);
}

async function countOrdered(
  network: Network,
  fromHeight: number,
  toHeight: number,
): Promise<Pick<Measurement, 'transactions' | 'blocks' | 'sequences'>> {
  let transactions = 0;
  let [firstSequence, lastSequence] = [0, 0];
  // The block before the range has the sequence after which counting begins.
  const range = { from: fromHeight - 1, until: toHeight - 1, transactions: 'none' } as const;
  for await (const { number, count, sequence } of firstOrderer(network).blocks(range)) {
    lastSequence = Number(sequence);
    if (Number(number) < fromHeight) firstSequence = lastSequence;
    else transactions += count;
  }
  return { transactions, blocks: toHeight - fromHeight, sequences: lastSequence - firstSequence };
}

const firstOrderer = (network: Network): Client => new Client({ orderers: [apiUrl(network, 1)] });
