/**
 * A run that measures what Byzantine orderers cost: default settings, links and disks of up to 1 ms, and no
 * other fault. Each orderer has a client that submits a list at a steady rate, whether or not the earlier
 * ones are certified. All times are virtual, so the result is the same on every machine.
 */
import { defaultSettings } from '../../ledger/config/settings.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { SimulatedClients } from './clients.ts';
import { findLatencyViolation, type Latency, medianOf } from './latency-checker.ts';
import type { ProfileOverrides, RunProfile } from './run-profile.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** Clients and liars begin when the orderers have started. */
const startMs = 200;
/** The bounds hold after the first second. */
const measuredFromMs = startMs + 1000;
/** Time for the last lists. One that takes longer has exceeded every bound. */
const drainMs = 2000;

export function timedProfile(faultModel: FaultModelName, n: number) {
  const { writers: _, faultModel: __, ...settings } = defaultSettings;
  return {
    faultModel,
    n,
    settings: { ...settings, fastPath: true, strictBlocks: true, hardened: true },
    isTimed: true,
    isUndisturbed: true,
    mode: 'sync',
    incidents: [],
    travelMs: 1,
    syncMs: 1,
    ledgerMs: 5,
    readMs: 1,
    checkMs: 1,
    ringLoss: 0,
    wakeupLoss: 0,
    clocks: Array.from({ length: n }, () => 0),
    poolBytesMax: 2 ** 24,
    rate: 20 * n,
    honestMs: startMs,
    safetyMs: measuredFromMs + 1000,
  } as const satisfies ProfileOverrides;
}

/** Returns the latencies of the lists that clients of correct orderers submitted from `fromMs` on. */
async function measureLatencies(
  cluster: SimulatedCluster,
  clients: SimulatedClients,
  fromMs: number,
): Promise<Latency[]> {
  const { eventQueue, orderers, profile, random } = cluster;
  const latencies: Latency[] = [];
  const intervalMs = (1000 * orderers.length) / profile.rate;
  const waitingShares = orderers.map(() => 0);
  const { blockEnvelopesMax, blockBytesPreferred } = cluster.config.settings;
  const submit = async (orderer: SimulatedOrderer): Promise<void> => {
    const submittedMs = eventQueue.now;
    if (submittedMs >= profile.safetyMs) return;
    eventQueue.schedule(intervalMs * random.clients.between(0.5, 1.5), () => void submit(orderer));
    const latency = {
      ordererId: orderer.id,
      submittedMs,
      ms: Number.POSITIVE_INFINITY,
      spansEpochs: false,
      spansViews: false,
      sharesAhead: Math.floor(waitingShares[orderer.id]!),
    };
    const configBlock = orderer.channel?.config.block;
    const view = orderer.channel?.consensus.view;
    if (orderer.isCorrect && submittedMs >= fromMs) latencies.push(latency);
    // Batches of one envelope and of several are verified in different ways.
    const { count, dataBytes } = clients.drawListSize(orderer, 2);
    const blocks = count * Math.max(1 / blockEnvelopesMax, (dataBytes ?? 0) / blockBytesPreferred);
    waitingShares[orderer.id]! += profile.n * blocks;
    if (await clients.submitAndWait(orderer, count, dataBytes))
      latency.ms = eventQueue.now - submittedMs;
    waitingShares[orderer.id]! -= profile.n * blocks;
    latency.spansEpochs = orderer.channel?.config.block !== configBlock;
    latency.spansViews = orderer.channel?.consensus.view !== view;
  };
  // No queue of verifiers is full.
  cluster.areFaultsOver = true;
  for (const orderer of orderers) {
    eventQueue.schedule(0, () => orderer.start());
    eventQueue.schedule(
      startMs + random.clients.between(0, intervalMs),
      () => void submit(orderer),
    );
  }
  await cluster.run(profile.safetyMs);
  await cluster.run(drainMs, () => latencies.every(({ ms }) => Number.isFinite(ms)));
  return latencies;
}

/** By the parts of a profile on which the latency depends. */
const healthyMedians = new Map<string, number>();

/** The median latency of the same cluster without Byzantine orderers. It does not depend on the seed. */
async function measureHealthyMedian(profile: RunProfile): Promise<number> {
  const { faultModel, n, writers, settings, rate, largeLists } = profile;
  const healthy = {
    ...timedProfile(faultModel, n),
    writers,
    settings,
    rate,
    largeLists,
    safetyMs: 1000,
  };
  const key = JSON.stringify(healthy);
  if (!healthyMedians.has(key)) {
    const cluster = new SimulatedCluster(1n, { profile: { ...healthy, byzantine: new Map() } });
    const latencies = await measureLatencies(cluster, new SimulatedClients(cluster), startMs);
    healthyMedians.set(key, medianOf(latencies));
  }
  return healthyMedians.get(key) as number;
}

/** Of the clients of correct orderers, after the first second. */
export type LatencySummary = {
  readonly healthyMedianMs: number;
  /** At the orderer where it is highest. */
  readonly medianMs: number;
  readonly longestMs: number;
  readonly hasFaultyPrimary: boolean;
};

export function describeLatencies(summary: LatencySummary): string {
  const { healthyMedianMs, medianMs, longestMs, hasFaultyPrimary } = summary;
  const primary = hasFaultyPrimary ? ', faulty primary in place' : '';
  return `median ${medianMs.toFixed(1)} ms (healthy ${healthyMedianMs.toFixed(1)}), longest ${longestMs.toFixed(0)} ms${primary}`;
}

/** Starts the cluster, puts it under load, and adds a failure if the liars cost too much. */
export async function runTimed(
  cluster: SimulatedCluster,
  clients: SimulatedClients,
): Promise<LatencySummary> {
  const healthyMedianMs = await measureHealthyMedian(cluster.profile);
  const latencies = await measureLatencies(cluster, clients, measuredFromMs);
  const { faultyPrimaryUntilMs } = cluster.primaryChecker;
  const violation = findLatencyViolation(latencies, { healthyMedianMs, faultyPrimaryUntilMs });
  if (violation !== undefined && cluster.failures.length === 0) cluster.addFailure(violation);
  const medians = cluster.orderers.map(({ id }) =>
    medianOf(latencies.filter(({ ordererId }) => ordererId === id)),
  );
  return {
    healthyMedianMs,
    medianMs: Math.max(...medians),
    longestMs: Math.max(...latencies.map(({ ms }) => ms)),
    hasFaultyPrimary: (faultyPrimaryUntilMs ?? 0) > cluster.profile.safetyMs - 100,
  };
}
