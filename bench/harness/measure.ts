/** Measures a service under load, after a warm-up. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { Results } from './load.ts';
import type { LoadProcesses } from './load-processes.ts';
import { formatCount, showProgress } from './report.ts';
import { residentBytes, startClock, startThreadClocks } from './usage.ts';

export type Timing = {
  /** Load before the measurement, while memory is allocated and code is compiled. */
  readonly warmupSeconds: number;
  readonly seconds: number;
};

type MeasureOptions = Timing & {
  /** For the progress line and for errors. */
  readonly name: string;
  /** The processes of the service. */
  readonly pids: readonly number[];
  /** For `Load.start`. */
  readonly variant?: unknown;
  /** Called just before the clocks start, and its result just after they are read. The load runs meanwhile. */
  onStart?(): Promise<() => Promise<void>>;
};

export type Measurement = Awaited<ReturnType<typeof measureLoad>>;

/** A cold service may need longer than a short measurement for its first reply. */
const firstReplySecondsMax = 60;

/** Starts the load, and stops it after the measurement. */
export async function measureLoad(load: LoadProcesses, options: MeasureOptions) {
  const { name, pids, warmupSeconds, seconds } = options;
  showProgress(`${name}: preparing the load …`);
  await load.start(options.variant);
  await watch(load, warmupSeconds, `${name}: warming up`, []);
  await load.take();
  const onEnd = await options.onStart?.();
  const [readClock, readLoadClock] = [startClock(pids), startClock(load.pids)];
  const readThreadClocks = startThreadClocks(pids);
  const bytesBefore = pids.map(residentBytes);
  const { results, bytesMax } = await watch(load, seconds, `${name}: measuring`, pids);
  while (results.transactions === 0) {
    if (readClock().seconds > seconds + firstReplySecondsMax)
      throw new Failure('timeout', `${name} confirmed nothing during the measurement.`);
    await sleep(100);
    results.add(await load.take());
  }
  const measurement = {
    ...results,
    // Its CPU time is that of all processes of the service together.
    ...readClock(),
    loadCpuMicros: readLoadClock().cpuMicros,
    /** The part of `cpuMicros` that bounds the rate on any number of cores. */
    busiestThreadMicros: Math.max(0, ...readThreadClocks().map(({ cpuMicros }) => cpuMicros)),
    /** Maximum over all processes and the whole measurement. */
    residentBytes: bytesMax,
    /** Growth of the process that grew most. */
    growthBytes: Math.max(...pids.map((pid, index) => residentBytes(pid) - bytesBefore[index]!)),
  };
  await onEnd?.();
  if (results.signedLate > 0) {
    showProgress('');
    console.error(
      `${name}: the load signed ${formatCount(results.signedLate)} transactions during the measurement, which lowers the rate. Use a longer --warmup.`,
    );
  }
  await load.stop();
  return measurement;
}

/** Runs the load for a time without measuring it. */
export async function runLoad(
  load: LoadProcesses,
  variant: unknown,
  seconds: number,
  phase: string,
) {
  await load.start(variant);
  await watch(load, seconds, phase, []);
  await load.stop();
  await load.take();
}

/** Collects the results and the largest memory of the processes once a second, and shows progress. */
async function watch(load: LoadProcesses, seconds: number, phase: string, pids: readonly number[]) {
  const results = new Results();
  let bytesMax = 0;
  const startMs = performance.now();
  const endMs = startMs + 1000 * seconds;
  for (let lastMs = startMs; lastMs < endMs;) {
    await sleep(Math.min(1000, endMs - lastMs));
    const taken = await load.take();
    results.add(taken);
    bytesMax = Math.max(bytesMax, ...pids.map(residentBytes));
    const nowMs = performance.now();
    const rate = formatCount((1000 * taken.transactions) / (nowMs - lastMs));
    const [p50, p99] = [0.5, 0.99].map((share) => results.latencies.percentile(share).toFixed(1));
    const progress = `${phase}, ${Math.round((nowMs - startMs) / 1000)} of ${Math.ceil(seconds)} s`;
    showProgress(`${progress}   ${rate} tx/s   p50 ${p50} ms   p99 ${p99} ms`);
    lastMs = nowMs;
  }
  return { results, bytesMax };
}

/** The CPU times are those for one transaction. */
export type LoadFigures = ReturnType<typeof figuresOf>;

export function figuresOf({ transactions, latencies, ...usage }: Measurement) {
  return {
    perSecond: transactions / usage.seconds,
    cpuMicros: usage.cpuMicros / transactions,
    loadCpuMicros: usage.loadCpuMicros / transactions,
    busiestThreadMicros: usage.busiestThreadMicros / transactions,
    ...latencies.figures(),
    /** Of the largest process of the service. */
    residentMiB: usage.residentBytes / 2 ** 20,
    signedLate: usage.signedLate,
  };
}

/** The titles of the rows of one load in a table of `compareServices`. */
export const loadTitles = (rate: string) => ({
  perSecond: rate,
  cpuMicros: '  CPU, µs for each',
  loadCpuMicros: '  the same, load generator',
  busiestThreadMicros: '  the same, busiest thread',
});

export const latencyTitles = { p50Ms: '  p50, ms', meanMs: '  mean, ms', p99Ms: '  p99, ms' };
