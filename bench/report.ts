/**
 * The reports of all kinds of benches, with the conditions under which the figures were measured.
 */

import { Failure } from '../cli/terminal/failure.ts';
import { byzantineFaultModel } from '../ledger/fault-model.ts';
import type { LoadOptions, RunConditions } from './conditions.ts';
import type { Histogram } from './harness/histogram.ts';
import type { Measurement } from './harness/measure.ts';
import type { AuditResult } from './rest/audit.ts';
import type { HardwareBaseline } from './rest/baseline.ts';
import type { Fault } from './rest/failover.ts';
import type { CpuProfile } from './rest/profile/profiler.ts';

export type LoadReport = RunConditions &
  LoadOptions &
  HardwareBaseline & {
    readonly mode: 'saturated' | 'offered' | 'one-in-flight';
    readonly seconds: number;
    readonly transactions: number;
    readonly transactionsPerSecond: number;
    readonly sequencesPerSecond: number;
    readonly envelopesPerBlock: number;
    /** CPU µs of all orderers together. */
    readonly cpuMicrosPerTransaction: number;
    readonly loadCpuMicrosPerTransaction: number;
    /** `cpuMicrosPerTransaction` as a multiple of `floorMicrosPerTransaction`. */
    readonly floorMultiple: number;
    /**
     * From the time at which a list was due until it was certified, corrected for coordinated
     * omission.
     */
    readonly latencyMs: { readonly p50: number; readonly p99: number; readonly p999: number };
    /** Of the largest orderer. */
    readonly rssMiB: number;
    readonly rssBytesPerTransaction: number;
    /**
     * Throughput as a share of what all cores could reach if they only verified signatures; null if
     * signatures are not verified.
     */
    readonly verificationShare: number | null;
    readonly profile?: ProfileReport;
  };

/** CPU µs per transaction, of all orderers together. */
export type ProfileReport = {
  readonly stages: Readonly<Record<string, number>>;
  /** For system calls, which are part of the stages, too. */
  readonly kernel: number;
};

export type FailoverReport = RunConditions &
  LoadOptions & {
    readonly mode: `${Fault}-primary`;
    readonly times: number;
    readonly failoverMs: { readonly p50: number; readonly p99: number; readonly max: number };
    /** Blocks and transactions that were found on all orderers afterwards. */
    readonly audited: AuditResult;
  };

export type IdleReport = RunConditions & {
  readonly mode: 'idle';
  readonly seconds: number;
  /** CPU time of all orderers together, in percent of one core. */
  readonly idlePercentOfCore: number;
};

export type OverloadReport = RunConditions &
  LoadOptions & {
    readonly mode: 'overload';
    /** Number of clients under overload, as a multiple of `connections`. */
    readonly times: number;
    readonly offeredPerSecond: number;
    /** Throughput and latency before and during the overload, and from 5 s after its end. */
    readonly before: ServiceQuality;
    readonly during: ServiceQuality;
    readonly after: ServiceQuality;
    readonly viewChanges: number;
    /** Of the largest orderer. */
    readonly rssMiB: number;
  };

export type ServiceQuality = {
  readonly transactionsPerSecond: number;
  /** From the last attempt to send a list until it was certified. */
  readonly p99Ms: number;
  /** The same, including the earlier attempts that were rejected. */
  readonly wholeP99Ms: number;
};

export type Report = LoadReport | FailoverReport | OverloadReport | IdleReport;

/** Throws a Failure if no transaction was ordered. */
export function createLoadReport(
  conditions: RunConditions,
  options: LoadOptions,
  baseline: HardwareBaseline,
  measurement: Measurement,
): LoadReport {
  const { seconds, transactions, blocks, sequences } = measurement;
  if (transactions === 0) {
    throw new Failure(
      'timeout',
      'Nothing was ordered during the measurement. Use a longer --duration.',
    );
  }
  const perSecond = transactions / seconds;
  const verifiableTransactions = verifiableTransactionsPerSecond(conditions, baseline.verifyMicros);
  const cpuMicrosPerTransaction = measurement.cpuMicros / transactions;
  return roundNumbers({
    mode: modeOf(options),
    ...conditions,
    ...options,
    seconds,
    transactions,
    transactionsPerSecond: Math.round(perSecond),
    sequencesPerSecond: sequences / seconds,
    envelopesPerBlock: transactions / blocks,
    cpuMicrosPerTransaction,
    loadCpuMicrosPerTransaction: measurement.loadCpuMicros / transactions,
    ...baseline,
    floorMultiple: cpuMicrosPerTransaction / baseline.floorMicrosPerTransaction,
    latencyMs: latencyOf(options, measurement.latencies),
    rssMiB: measurement.residentBytes / 2 ** 20,
    rssBytesPerTransaction: measurement.growthBytes / transactions,
    verificationShare: conditions.writers === 'anyone' ? null : perSecond / verifiableTransactions,
    ...(measurement.profile && { profile: createProfileReport(measurement.profile, transactions) }),
  });
}

/** The most expensive stage first. */
function createProfileReport(
  { stages, kernelMicros }: CpuProfile,
  transactions: number,
): ProfileReport {
  const sorted = [...stages].sort(([, a], [, b]) => b - a);
  return {
    stages: Object.fromEntries(sorted.map(([stage, micros]) => [stage, micros / transactions])),
    kernel: kernelMicros / transactions,
  };
}

export function createFailoverReport(
  conditions: RunConditions,
  options: LoadOptions,
  fault: Fault,
  durationsMs: readonly number[],
  audited: AuditResult,
): FailoverReport {
  const sorted = [...durationsMs].sort((a, b) => a - b);
  const percentile = (fraction: number): number =>
    sorted[Math.ceil(fraction * sorted.length) - 1] ?? 0;
  const failoverMs = { p50: percentile(0.5), p99: percentile(0.99), max: percentile(1) };
  const times = sorted.length;
  const mode = `${fault}-primary` as const;
  return roundNumbers({ mode, ...conditions, ...options, times, failoverMs, audited });
}

export function createOverloadReport(
  conditions: RunConditions,
  options: LoadOptions,
  times: number,
  runs: Readonly<Record<'before' | 'during' | 'after', Measurement>>,
  viewChanges: number,
): OverloadReport {
  const { before, during, after } = runs;
  return roundNumbers({
    mode: 'overload',
    ...conditions,
    ...options,
    times,
    offeredPerSecond: Math.round((during.transactions + during.rejected) / during.seconds),
    before: serviceQualityOf(before),
    during: serviceQualityOf(during),
    after: serviceQualityOf(after),
    viewChanges,
    rssMiB: during.residentBytes / 2 ** 20,
  });
}

function serviceQualityOf({
  transactions,
  seconds,
  latencies,
  lastAttempts,
}: Measurement): ServiceQuality {
  return {
    transactionsPerSecond: Math.round(transactions / seconds),
    p99Ms: lastAttempts.percentile(0.99),
    wholeP99Ms: latencies.percentile(0.99),
  };
}

export function createIdleReport(
  conditions: RunConditions,
  seconds: number,
  coreShare: number,
): IdleReport {
  return roundNumbers({ mode: 'idle', ...conditions, seconds, idlePercentOfCore: 100 * coreShare });
}

/**
 * Transactions per second whose signatures all cores together could verify, if f + 1 orderers
 * verify each.
 */
export function verifiableTransactionsPerSecond(
  { cores, orderers }: RunConditions,
  verifyMicros: number,
): number {
  return (1e6 * cores) / ((byzantineFaultModel(orderers).f + 1) * verifyMicros);
}

function modeOf({ rate, connections, perRequest }: LoadOptions): LoadReport['mode'] {
  if (rate !== null) return 'offered';
  return connections === 1 && perRequest === 1 ? 'one-in-flight' : 'saturated';
}

function latencyOf({ rate }: LoadOptions, latencies: Histogram): LoadReport['latencyMs'] {
  // With a fixed rate, latencies need no correction. Otherwise assume that clients arrive in the
  // interval of the median latency.
  const corrected =
    rate === null ? latencies.correctedForOmission(latencies.percentile(0.5)) : latencies;
  const [p50 = 0, p99 = 0, p999 = 0] = [0.5, 0.99, 0.999].map((share) =>
    corrected.percentile(share),
  );
  return { p50, p99, p999 };
}

/**
 * Rounds fractions to three significant digits. More would suggest a precision that the measurement
 * does not have.
 */
function roundNumbers<T extends object>(report: T): T {
  return JSON.parse(JSON.stringify(report), (_, value) =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(3)) : value,
  );
}
