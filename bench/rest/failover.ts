/**
 * `verbatim bench --kill-primary` and `--stop-primary`: kills or suspends the primary under load,
 * repeatedly, and measures the time until another orderer confirms a transaction that was submitted
 * after the fault. Afterwards the chains of all orderers are audited.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import type { Network } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { readyTimeoutMs } from '../../cli/supervisor/orderer-state.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { describeSummary, Histogram } from '../harness/histogram.ts';
import { withLoad } from '../harness/load-processes.ts';
import { formatCount, showProgress, type Text } from '../harness/report.ts';
import { waitUntil } from '../harness/servers.ts';
import { auditNetwork } from './audit.ts';
import { describeRun, type Run } from './conditions.ts';
import { transactionIdsOf } from './envelope-generator.ts';
import { openSubmitter, planSubmissions } from './load.ts';
import { type BenchNetwork, fetchClusters } from './network.ts';

/** Under load, heights differ by some blocks. An orderer that is further behind cannot vote yet. */
const heightDifferenceMax = 16;
/** Maximum random delay before a fault, so that faults occur at any moment of periodic work. */
const faultDelayMsMax = 500;

/** During failovers, requests are always in flight, and none waits for long. */
export const failoverLoad = { perRequest: 20, connections: 32, rate: 2_000 };

const signals = { 'kill-primary': 'SIGKILL', 'stop-primary': 'SIGSTOP' } as const;
type Failovers = {
  readonly mode: keyof typeof signals;
  readonly times: number;
  readonly warmupSeconds: number;
};

/** Throws a Failure if the audit finds a problem. */
export async function measureFailovers(benchNetwork: BenchNetwork, run: Run, fault: Failovers) {
  const { network } = benchNetwork;
  const durations = new Histogram();
  const plans = planSubmissions(network, { ...run, isAudited: true });
  const certifiedIds = await withLoad(plans, async (load) => {
    await load.start();
    showProgress('Warming up …');
    await sleep(1000 * fault.warmupSeconds);
    const ownIds = await failPrimaries(benchNetwork, { ...run, ...fault }, durations);
    return [...ownIds, ...((await load.stop()) as string[][][]).flat(2)];
  });
  showProgress('Auditing the blocks of all orderers …');
  const audited = await auditNetwork(network, certifiedIds);
  return { ...fault, ...run, failoverMs: durations.summary(), audited };
}

/** Records the duration of each failover. Returns the IDs of the transactions that it has submitted. */
async function failPrimaries(
  { network, start }: BenchNetwork,
  { mode, times, wait, faultModel }: Run & Failovers,
  durations: Histogram,
) {
  const { orderers } = network;
  const supervisor = supervise(network);
  const certifiedIds: string[] = [];
  for (let round = 0; round < times; round++) {
    showProgress(`Primary ${round + 1} of ${times}   p50 ${durations.percentile(0.5)} ms`);
    await waitUntilAllVote(network);
    await sleep(Math.random() * faultDelayMsMax);
    // The primary and its next successors fail: as many as the others can tolerate to lose.
    const primary = orderers.indexOf(await waitUntilAllVote(network));
    const others = [...orderers.slice(primary), ...orderers.slice(0, primary)];
    const victims = others.splice(0, faultModelOf(faultModel, orderers.length).f);
    const submitter = openSubmitter(network, others[round % others.length]!, 300, wait);
    certifiedIds.push(...transactionIdsOf(submitter.renew()));
    const exited = victims.find((id) => !supervisor.signal(id, signals[mode]));
    if (exited !== undefined) throw new Failure('failed', `Orderer ${exited} exited unexpectedly.`);
    await durations.time(submitter.write);
    submitter.close();
    if (mode === 'kill-primary') await start(victims);
    else for (const id of victims) supervisor.signal(id, 'SIGCONT');
  }
  await waitUntilAllVote(network);
  return certifiedIds;
}

/** Waits until all orderers are ready, connected, at similar heights and in one view. Returns the primary. */
export async function waitUntilAllVote(network: Network): Promise<number> {
  await supervise(network).waitUntilReady();
  let clusters: ClusterJson[] = [];
  const doAllVote = async (): Promise<boolean> => {
    clusters = await fetchClusters(network);
    const heights = clusters.map(heightOf);
    const haveSimilarHeights = Math.max(...heights) - Math.min(...heights) <= heightDifferenceMax;
    return haveSimilarHeights && clusters.every((cluster) => isVoting(cluster, clusters[0]!.view));
  };
  const roles = () => clusters.map(({ self, role, view }) => `${self} ${role} in view ${view}`);
  const problem = () => `The orderers do not all vote (${roles().join(', ')})`;
  await waitUntil(problem, doAllVote, readyTimeoutMs(network.orderers.length));
  return clusters[0]!.primary;
}

function heightOf({ self, members }: ClusterJson): number {
  return Number(members.find(({ id }) => id === self)?.height);
}

function isVoting({ role, view, members }: ClusterJson, expectedView: string): boolean {
  const isVoter = role === 'primary' || role === 'backup';
  return isVoter && view === expectedView && members.every(({ connected }) => connected);
}

export function describeFailovers(report: Awaited<ReturnType<typeof measureFailovers>>): Text {
  const { mode, times, failoverMs, audited } = report;
  const chain = `${formatCount(audited.blocks)} blocks with ${formatCount(audited.transactions)} transactions`;
  return {
    lines: [
      ...describeRun(report),
      [report.wait, describeSummary(failoverMs)],
      ['', `after a ${signals[mode]} of the primary, ${times} times`],
      ['chain', `${chain}: the same on all orderers, no transaction lost or repeated`],
    ],
  };
}
