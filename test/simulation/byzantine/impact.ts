/**
 * Measures what a Byzantine orderer costs clients: the throughput and the longest wait of clients
 * that submit at a fixed rate on a good network. All in virtual time, so that the result is the
 * same on every machine.
 */

import { defaultSettings } from '../../../ledger/config/settings.ts';
import type { FaultModelName } from '../../../ledger/fault-model.ts';
import { SimulatedClients } from '../clients.ts';
import type { ProfileOverrides } from '../run-profile.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import type { SimulatedOrderer } from '../simulated-orderer.ts';

/**
 * Each correct orderer gets a list in this interval, whether or not earlier lists are certified.
 */
const requestIntervalMs = 50;
const envelopesPerRequest = 2;
/** Timers have adapted to the network after this time. */
const warmupMs = 500;

/** Fast disks, a network without loss, and the default channel settings. */
const defaultProfile: ProfileOverrides = {
  mode: 'sync',
  writers: 'anyone',
  settings: defaultSettings,
  incidents: [],
  travelMs: 10,
  syncMs: 2,
  ledgerMs: 5,
  readMs: 1,
  checkMs: 1,
  ringLoss: 0,
  clocks: [0, 0, 0, 0],
  poolBytesMax: 2 ** 20,
};

/** The fewest orderers that tolerate a Byzantine one. */
export const sizeOf = (faultModel: FaultModelName): number => (faultModel === 'byzantine' ? 4 : 3);

export type ServiceQuality = {
  readonly envelopes: number;
  /** The longest time that a client waited for its certificate, ms. */
  readonly longestWaitMs: number;
  /** Number of the highest view. */
  readonly views: number;
};

/**
 * `excludedIds`: orderers that get no envelopes. They are Byzantine, or replace a Byzantine one in
 * the baseline.
 */
export async function measureService(
  measuredMs: number,
  excludedIds: readonly number[],
  byzantine: ReadonlyMap<number, string> = new Map(),
  faultModel: FaultModelName = 'byzantine',
): Promise<ServiceQuality> {
  const cluster = new SimulatedCluster(1n, {
    profile: {
      ...defaultProfile,
      faultModel,
      n: sizeOf(faultModel),
      byzantine,
      honestMs: warmupMs,
    },
  });
  const { eventQueue, orderers, checker } = cluster;
  const clients = new SimulatedClients(cluster);
  const pendingSince = new Set<number>();
  let longestWaitMs = 0;
  const submitPeriodically = async (orderer: SimulatedOrderer): Promise<void> => {
    eventQueue.schedule(requestIntervalMs, () => void submitPeriodically(orderer));
    const startMs = eventQueue.now;
    pendingSince.add(startMs);
    while (!(await clients.submitAndWait(orderer, envelopesPerRequest)))
      await new Promise<void>((resolve) => eventQueue.schedule(10, resolve));
    longestWaitMs = Math.max(longestWaitMs, eventQueue.now - startMs);
    pendingSince.delete(startMs);
  };
  for (const orderer of orderers) eventQueue.schedule(0, () => orderer.start());
  await cluster.run(100);
  for (const orderer of orderers)
    if (!excludedIds.includes(orderer.id))
      eventQueue.schedule(7 * orderer.id, () => void submitPeriodically(orderer));
  await cluster.run(warmupMs - eventQueue.now);
  const envelopesBefore = checker.envelopes;
  longestWaitMs = 0;
  await cluster.run(measuredMs);
  for (const startMs of pendingSince)
    longestWaitMs = Math.max(longestWaitMs, eventQueue.now - startMs);
  if (cluster.failures.length > 0) throw new Error(cluster.failures.join('\n'));
  const views = Math.max(...orderers.map(({ channel }) => channel?.consensus.view ?? 0));
  return { envelopes: checker.envelopes - envelopesBefore, longestWaitMs, views };
}
