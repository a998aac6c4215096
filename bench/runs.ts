/** The kinds of benches. Each runs on a network that is up and idle. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Network } from '../cli/network/home.ts';
import type { LoadOptions, RunConditions } from './conditions.ts';
import { LoadProcesses } from './harness/load-processes.ts';
import { measureIdle, measureLoad, watchLoad } from './harness/measure.ts';
import { showProgress } from './harness/progress.ts';
import { createLoadPlans } from './load-plans.ts';
import {
  createFailoverReport,
  createIdleReport,
  createLoadReport,
  type FailoverReport,
  type IdleReport,
  type LoadReport,
  verifiableTransactionsPerSecond,
} from './report.ts';
import { auditNetwork } from './rest/audit.ts';
import { measureBaseline, measureVerification } from './rest/baseline.ts';
import { transactionIdsOf } from './rest/envelope-generator.ts';
import { type Fault, failPrimaries } from './rest/failover.ts';
import type { BenchNetwork } from './rest/network.ts';
import type { Profiler } from './rest/profile/profiler.ts';

export type RunTiming = {
  /** Load before the measurement, while memory is allocated and code is compiled. */
  readonly warmupSeconds: number;
  readonly seconds: number;
};

/**
 * Number of presigned envelopes as a multiple of what `node:crypto` could verify. Orderers may be
 * faster.
 */
const presignedReserve = 1.5;

export async function runLoad(
  benchNetwork: BenchNetwork,
  conditions: RunConditions,
  options: LoadOptions,
  timing: RunTiming,
  profiler?: Profiler,
): Promise<LoadReport> {
  const { warmupSeconds, seconds } = timing;
  showProgress('Measuring the limits of this machine …');
  const folder = benchNetwork.network.home;
  const baseline = measureBaseline(folder, options.envelopeBytes, conditions.orderers);
  const load = await openLoad(benchNetwork.network, conditions, options, timing);
  load.start();
  await watchLoad(load, warmupSeconds, 'Warming up');
  return createLoadReport(
    conditions,
    options,
    baseline,
    await measureLoad(benchNetwork, load, seconds, 'Measuring', profiler),
  );
}

/** Starts the load processes, which sign their envelopes first if signatures are verified. */
export async function openLoad(
  network: Network,
  conditions: RunConditions,
  options: LoadOptions,
  timing: RunTiming,
): Promise<LoadProcesses> {
  const presignedCount =
    conditions.writers === 'listed' ? countPresigned(conditions, options, timing) : 0;
  if (presignedCount > 0)
    showProgress(`Signing ${presignedCount.toLocaleString('en')} envelopes …`);
  return LoadProcesses.open(createLoadPlans(network, conditions, options, presignedCount));
}

/** Throws a Failure if the audit of the chains finds a problem. */
export async function runFailovers(
  benchNetwork: BenchNetwork,
  conditions: RunConditions,
  options: LoadOptions,
  fault: Fault,
  times: number,
): Promise<FailoverReport> {
  const { network } = benchNetwork;
  const load = await LoadProcesses.open(createLoadPlans(network, conditions, options, 0));
  load.start();
  const { durationsMs, certifiedLists } = await failPrimaries(network, fault, times);
  const allLists = [certifiedLists, ...(await load.stop())];
  showProgress('Auditing the blocks of all orderers …');
  const certifiedIds = allLists.flatMap((lists) => [...transactionIdsOf(lists)]);
  return createFailoverReport(
    conditions,
    options,
    fault,
    durationsMs,
    await auditNetwork(network, certifiedIds),
  );
}

export async function runIdle(
  benchNetwork: BenchNetwork,
  conditions: RunConditions,
  { warmupSeconds, seconds }: RunTiming,
): Promise<IdleReport> {
  showProgress(`Measuring idle orderers for ${warmupSeconds + seconds} s …`);
  await sleep(1000 * warmupSeconds);
  return createIdleReport(conditions, seconds, await measureIdle(benchNetwork, seconds));
}

/** Number of envelopes that a bench may need. */
function countPresigned(
  conditions: RunConditions,
  { rate, envelopeBytes }: LoadOptions,
  { warmupSeconds, seconds }: RunTiming,
): number {
  const perSecond =
    rate ??
    presignedReserve *
      verifiableTransactionsPerSecond(conditions, measureVerification(envelopeBytes));
  return Math.ceil(perSecond * (warmupSeconds + seconds));
}
