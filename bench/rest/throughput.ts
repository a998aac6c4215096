/** `verbatim bench`: throughput, latency, CPU time and memory of REST orderers under one load. */

import { Failure } from '../../base/failure.ts';
import type { Network } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { leadInSecondsOf } from '../harness/contest.ts';
import type { Histogram } from '../harness/histogram.ts';
import { withLoad } from '../harness/load-processes.ts';
import { type Measurement, measureLoad, runLoad, type Timing } from '../harness/measure.ts';
import { formatCount, type Line, showProgress, type Text } from '../harness/report.ts';
import { startClock } from '../harness/usage.ts';
import { type HardwareBaseline, measureBaseline } from './baseline.ts';
import { describeRun, type Run } from './conditions.ts';
import { planSubmissions } from './load.ts';
import { clientOf, counterPids, ordererPids, serverPids } from './network.ts';
import { type CpuProfile, startProfile } from './profile/profiler.ts';

/** Its transactions are those in the blocks, and not those that were confirmed. */
type ChainMeasurement = Measurement &
  Awaited<ReturnType<typeof countOrdered>> & {
    /** The part of `cpuMicros` that the trusted counters used. */
    readonly counterCpuMicros?: number;
    readonly profile?: CpuProfile | undefined;
  };

/** With `isProfiled`, it stops the orderers, which write their profiles then. */
export async function measureThroughput(
  network: Network,
  run: Run,
  timing: Timing,
  isProfiled = false,
) {
  showProgress('Measuring the limits of this machine …');
  const baseline = measureBaseline(network.home, run.envelopeBytes, run.orderers);
  const client = clientOf(network, 1);
  const readHeight = async () => Number((await client.chain()).height);
  let [fromHeight, toHeight, counterCpuMicros] = [0, 0, 0];
  let readProfile: (() => CpuProfile) | undefined;
  const onStart = async () => {
    fromHeight = await readHeight();
    const readCounters = startClock(counterPids(network));
    const endProfile = isProfiled ? startProfile(network.home, ordererPids(network)) : undefined;
    return async () => {
      toHeight = await readHeight();
      counterCpuMicros = readCounters().cpuMicros;
      readProfile = endProfile?.();
    };
  };
  const measurement = await withLoad(planSubmissions(network, run), async (load) => {
    await runLoad(load, {}, timing.warmupSeconds, 'verbatim: warming up');
    const { seconds } = timing;
    const warmupSeconds = leadInSecondsOf(seconds);
    const variant = { seconds: warmupSeconds + seconds };
    const pids = serverPids(network);
    return measureLoad(load, { name: 'verbatim', pids, variant, warmupSeconds, seconds, onStart });
  });
  showProgress('Counting the ordered transactions …');
  const ordered = await countOrdered(network, fromHeight, toHeight);
  if (isProfiled) await supervise(network).stop();
  const all = { ...measurement, ...ordered, counterCpuMicros, profile: readProfile?.() };
  return createThroughputReport(run, baseline, all);
}

/** The sequences include those that made no block. */
async function countOrdered(network: Network, fromHeight: number, toHeight: number) {
  let [transactions, firstSequence, lastSequence] = [0, 0, 0];
  // The block before the range has the sequence after which counting begins.
  const range = { from: fromHeight - 1, until: toHeight - 1, transactions: 'none' } as const;
  for await (const { number, count, sequence } of clientOf(network, 1).blocks(range)) {
    lastSequence = Number(sequence);
    if (Number(number) < fromHeight) firstSequence = lastSequence;
    else transactions += count;
  }
  return { transactions, blocks: toHeight - fromHeight, sequences: lastSequence - firstSequence };
}

function percentilesOf(latencies: Histogram) {
  const [p50, p99, p999] = [0.5, 0.99, 0.999].map((share) => latencies.percentile(share));
  return { p50, p99, p999 };
}

/** CPU times are those of all orderers and counters together. Throws a Failure if no transaction was ordered. */
export function createThroughputReport(
  run: Run,
  baseline: HardwareBaseline,
  measurement: ChainMeasurement,
) {
  const { seconds, transactions, latencies, profile, counterCpuMicros } = measurement;
  if (transactions === 0)
    throw new Failure(
      'timeout',
      'Nothing was ordered during the measurement. Use a longer --duration.',
    );
  const perSecond = transactions / seconds;
  const cpuMicrosPerTransaction = measurement.cpuMicros / transactions;
  // With a fixed rate, latencies need no correction. Otherwise assume that clients arrive in the
  // interval of the median latency.
  const corrected =
    run.rate === null ? latencies.correctedForOmission(latencies.percentile(0.5)) : latencies;
  const stages = [...(profile?.stages ?? [])].sort(([, a], [, b]) => b - a);
  const verifiers = faultModelOf(run.faultModel, run.orderers).b + 1;
  const verifiablePerSecond = (1e6 * run.cores) / (verifiers * baseline.verifyMicros);
  const isSingle = run.connections === 1 && run.perRequest === 1;
  return {
    mode: run.rate !== null ? 'offered' : isSingle ? 'one-in-flight' : 'saturated',
    ...run,
    seconds,
    transactions,
    transactionsPerSecond: Math.round(perSecond),
    sequencesPerSecond: measurement.sequences / seconds,
    envelopesPerBlock: transactions / measurement.blocks,
    cpuMicrosPerTransaction,
    ...(counterCpuMicros && { counterCpuMicrosPerTransaction: counterCpuMicros / transactions }),
    loadCpuMicrosPerTransaction: measurement.loadCpuMicros / transactions,
    ...baseline,
    floorMultiple: cpuMicrosPerTransaction / baseline.floorMicrosPerTransaction,
    /** From the time at which a list was due until it was confirmed. Corrected in a closed loop. */
    latencyMs: percentilesOf(corrected),
    /** The same without a correction, as in comparisons. */
    measuredLatencyMs: percentilesOf(latencies),
    /** Of the largest orderer. */
    rssMiB: measurement.residentBytes / 2 ** 20,
    rssBytesPerTransaction: measurement.growthBytes / transactions,
    /** Throughput as a share of what all cores could reach if they only verified signatures. */
    verificationShare: run.writers === 'anyone' ? null : perSecond / verifiablePerSecond,
    /** CPU µs per transaction. The time in the kernel is part of the stages, too. */
    profile: profile && {
      stages: Object.fromEntries(stages.map(([stage, micros]) => [stage, micros / transactions])),
      kernel: profile.kernelMicros / transactions,
    },
  };
}

export function describeThroughput(report: ReturnType<typeof createThroughputReport>): Text {
  const { latencyMs, verificationShare: share, profile } = report;
  const blocks = `${report.sequencesPerSecond} sequences/s, ${report.envelopesPerBlock} envelopes per block`;
  const cpu = `${report.cpuMicrosPerTransaction} µs per transaction for all orderers together`;
  const floor = `${report.floorMicrosPerTransaction} µs per transaction for hashing, copying and writing alone`;
  const growth = `grew by ${report.rssBytesPerTransaction} bytes per transaction`;
  const label = report.rate === null ? '; corrected for coordinated omission:' : ',';
  const tails = `p99 ${latencyMs.p99} ms, p99.9 ${latencyMs.p999} ms`;
  const lines: Line[] = [
    ...describeRun(report),
    ['ordered', `${formatCount(report.transactionsPerSecond)} tx/s in ${blocks}`],
    [report.wait, `p50 ${report.measuredLatencyMs.p50} ms${label} ${tails}`],
    ['CPU', `${cpu}, ${report.loadCpuMicrosPerTransaction} µs for the load generator`],
    ['floor', `${floor}; the orderers used ${report.floorMultiple} times that`],
    ['memory', `${report.rssMiB} MiB in the largest orderer; ${growth}`],
    ['disk', `${report.durableWriteMs} ms per durable write of 4 KiB`],
  ];
  const counters = report.counterCpuMicrosPerTransaction;
  if (counters) lines.push(['counters', `${counters} µs per transaction of that CPU time`]);
  if (share !== null) {
    const reached = `the throughput is ${formatCount(100 * share)} % of what the cores could verify that way`;
    lines.push([
      'signatures',
      `${report.verifyMicros} µs to verify one with node:crypto; ${reached}`,
    ]);
  }
  if (profile === undefined) return { lines };
  lines.push(
    ['profile', 'Stages include their system calls, and compilation on the same thread.'],
    ['', "The profiler's own threads are left out, but they slow the orderers down."],
  );
  const stages = Object.entries({ ...profile.stages, 'of all this in the kernel': profile.kernel });
  return {
    lines,
    table: stages.map(([stage, micros]) => ({ 'µs per transaction': micros, stage })),
  };
}
