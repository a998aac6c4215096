/**
 * A run in which the liars order sequences of their own (`adversary/order-plan.ts`), and nothing else is at fault. Each
 * correct orderer has a client that submits at a steady rate, and `wait-checker.ts` follows each admitted envelope.
 */
import { encodeList } from '../../ledger/envelope.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import type { SimulatedClients } from './clients.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';
import { type OrderObservation, WaitChecker } from './wait-checker.ts';

/** Clients and liars begin when the orderers have started. */
export const floodStartMs = 400;
const tickMs = 10;
const observationMs = 2;
const defaultTimeoutTicks = 15;
/** The promised 200 ms hold for keys in files, and for fast disks. */
const waitMsMax = { promised: 200, slowDevices: 400 };
const drainMs = 5000;

function observe({ orderers, eventQueue, checker }: SimulatedCluster): OrderObservation {
  const channels = orderers.flatMap(({ isCorrect, channel }) => (isCorrect && channel) || []);
  const replicas = channels.map(({ protocolState }) => protocolState as SharedState);
  const sequence = Math.max(0, ...replicas.map(({ decided }) => decided));
  const timeouts = channels.map(({ consensus }) => consensus.timeoutTicks / defaultTimeoutTicks);
  return {
    nowMs: eventQueue.now,
    view: Math.max(0, ...replicas.map(({ requestedView }) => requestedView)),
    timeoutFactor: Math.max(1, ...timeouts),
    sequence,
    envelopes: checker.envelopes,
    isBlocked: replicas.some(
      ({ config, decided, certified, lowWatermark, newestCheckpoint }) =>
        newestCheckpoint.sequence > decided ||
        sequence >= lowWatermark + config.window ||
        decided - certified > 2 * config.depth,
    ),
    isAtSpeedLimit: replicas.some(({ speedLimit }) => speedLimit.usedBlocks > 0),
  };
}

export async function runFlooded(
  cluster: SimulatedCluster,
  clients: SimulatedClients,
): Promise<void> {
  const { eventQueue, orderers, profile, random, checker, config } = cluster;
  // No queue of verifiers is full, and links take up to 1 ms.
  cluster.areFaultsOver = true;
  for (const orderer of orderers) {
    orderer.storage.syncMsMin = Math.max(0, profile.syncMs - 1);
    eventQueue.schedule(0, () => orderer.start());
  }
  // Real orderers tick at the same times of the wall clock.
  await cluster.run(floodStartMs / 2);
  for (const orderer of orderers) orderer.freeze(2 * tickMs);
  await cluster.run(floodStartMs / 2);
  const hasSlowDevices = profile.keyDevices !== undefined || profile.syncMs > 2;
  const waits = new WaitChecker(
    {
      n: profile.n,
      settings: config.settings,
      waitMsMax: hasSlowDevices ? waitMsMax.slowDevices : waitMsMax.promised,
      isOrdered: (envelopeId) => checker.isCertified(envelopeId),
      reportViolation: (problem) => cluster.addFailure(problem),
    },
    observe(cluster),
  );

  const intervalMs = (1000 * orderers.length) / profile.rate;
  async function submit(orderer: SimulatedOrderer): Promise<void> {
    if (eventQueue.now >= profile.safetyMs) return;
    eventQueue.schedule(intervalMs * random.clients.between(0.5, 1.5), () => void submit(orderer));
    const envelope = clients.createEnvelope();
    checker.envelopeChecker.onRequest(orderer.id, envelope);
    const options = { wait: 'admitted', timeoutMs: 0 } as const;
    const item = (await orderer.channel?.admission.submit(encodeList([envelope]), options))?.item(
      0,
    );
    checker.envelopeChecker.onAnswer(orderer.id, envelope);
    if (item !== undefined && item.kind !== 'rejected') waits.onAdmitted(orderer.id, item.id);
  }
  for (const orderer of orderers.filter(({ isCorrect }) => isCorrect))
    eventQueue.schedule(random.clients.between(0, intervalMs), () => void submit(orderer));

  const isOver = (): boolean => {
    waits.observe(observe(cluster));
    return eventQueue.now >= profile.safetyMs && waits.waitingCount === 0;
  };
  const hasEnded = await cluster.run(profile.safetyMs + drainMs, isOver, observationMs);
  if (!hasEnded && cluster.failures.length === 0)
    cluster.addFailure(`${waits.waitingCount} admitted envelopes are in no block`);
}
