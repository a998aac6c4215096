/**
 * Runs one simulation in three phases. Faults: every enabled fault occurs, and no invariant may be
 * violated. Recovery: faults end, and all correct orderers must order new envelopes and agree on
 * the chain. Idle: no client submits, and few frames may be sent. Byzantine orderers stay Byzantine
 * in all phases.
 */

import type { ConsensusStatus } from '../../orderer/consensus/status.ts';
import type { UnscriptedLiar } from './adversary/adversary.ts';
import type { Attack } from './byzantine/interceptor.ts';
import { SimulatedClients } from './clients.ts';
import { playConsortium } from './consortium/faulty-member.ts';
import { scheduleFaults } from './faults.ts';
import { runFlooded } from './flooded-run.ts';
import type { InjectedBug } from './injected-bugs.ts';
import { LogChecker } from './log-checker.ts';
import { verifyReceipts } from './receipts.ts';
import type { ProfileOverrides, RunProfile } from './run-profile.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';
import type { SimulatedProtocol } from './simulated-protocol.ts';
import { flood } from './state-bounds.ts';
import { type LatencySummary, runTimed } from './timed-run.ts';

export type RunResult = {
  readonly seed: bigint;
  /**
   * Invariant violations and other failures, in the order of detection. Empty if the run passed.
   */
  readonly failures: readonly string[];
  readonly traceHash: string;
  /** Events that this seed enables, and the number of times that each event occurred. */
  readonly enabledEvents: readonly string[];
  readonly eventCounts: ReadonlyMap<string, number>;
  readonly blocks: number;
  readonly envelopes: number;
  /** Virtual ms from the end of all faults until the cluster had recovered. */
  readonly recoveryMs: number;
  /** Only of a timed run. */
  readonly latencies?: LatencySummary | undefined;
};

/** The fault phase ends after this many blocks, which are enough to cross every window. */
const blocksMax = 100;
/** Virtual time in which the cluster must recover after the faults have ended. */
const recoveryTimeoutMs = 60_000;
/** Longer than the view timeout on a good network. */
const settlingMs = 1000;
/**
 * Maximum number of frames from one correct orderer to another in one idle second. Byzantine peers
 * cause some dozens; a loop of requests and responses causes thousands.
 */
const idleFramesMax = 200;

export type SimulationOptions = {
  /** Replaces parts of the profile that the seed determines. */
  readonly profile?: ProfileOverrides;
  /** Replaces the protocol of the profile's fault model. */
  readonly protocol?: SimulatedProtocol;
  /** Receives every line of the trace. */
  readonly printLine?: (line: string) => void;
  /** Failures that match this regular expression do not count, so that a known fault hides no other. */
  readonly ignored?: string;
  /** A bug that the checker is expected to find. */
  readonly injectedBug?: InjectedBug;
  /** Byzantine orderers besides those of the profile, with attacks written for one test. */
  readonly attacks?: ReadonlyMap<number, Attack<never>>;
  /** Replaces the random adversary at the orderers that the profile lists as `unscripted`. */
  readonly createLiar?: (cluster: SimulatedCluster, orderer: SimulatedOrderer) => UnscriptedLiar;
};

export async function simulate(seed: bigint, options: SimulationOptions = {}): Promise<RunResult> {
  // Continue in a microtask. In an event of the Node process, promise callbacks would at first run
  // in another order than between promises.
  await undefined;
  const cluster = new SimulatedCluster(seed, options);
  const onRejection = (error: unknown): void =>
    cluster.addFailure(`unhandled rejection: ${error instanceof Error ? error.stack : error}`);
  process.on('unhandledRejection', onRejection);
  let measured: Measured;
  try {
    measured = await runPhases(cluster);
  } finally {
    process.off('unhandledRejection', onRejection);
  }
  const { failures, traceHash, eventCounts, checker } = cluster;
  const { height, envelopes } = checker;
  const enabledEvents = enabledEventsOf(cluster.profile);
  return {
    seed,
    failures,
    traceHash,
    enabledEvents,
    eventCounts,
    blocks: height - 1,
    envelopes,
    ...measured,
  };
}

type Measured = Pick<RunResult, 'recoveryMs' | 'latencies'>;

async function runPhases(cluster: SimulatedCluster): Promise<Measured> {
  const { profile, chains } = cluster;
  const clientsOf = new Map(chains.map((chain) => [chain, new SimulatedClients(chain)]));
  const clients = clientsOf.get(cluster) as SimulatedClients;
  const hasPassed = (): boolean => cluster.failures.length === 0;
  const logChecker = profile.settings.proofs ? new LogChecker(cluster) : undefined;
  logChecker?.startReading();
  let latencies: LatencySummary | undefined;
  if (profile.isFlooded) await runFlooded(cluster, clients);
  else if (profile.isTimed) latencies = await runTimed(cluster, clients);
  else await runWithFaults(cluster, clientsOf);
  await cluster.consortium?.finish();
  let recoveryMs = 0;
  for (const [chain, chainClients] of clientsOf) {
    if (profile.ending !== undefined) await recoverWithoutClients(chain, chainClients);
    recoveryMs = Math.max(recoveryMs, await recover(chain, chainClients));
    if (hasPassed()) verifyReceipts(chain);
  }
  if (hasPassed()) await logChecker?.finish();
  for (const { channel } of cluster.orderers)
    if (channel?.consensus.fastDecisions) cluster.countEvent('orderer decided fast');
  // What a liar has left behind may end a view only after a timeout.
  if (hasPassed() && profile.isUndisturbed) await cluster.run(settlingMs);
  // A measurement is slow, so each run takes one orderer.
  const victim = cluster.random.faults.pick(
    cluster.orderers.filter(({ mustRecover }) => mustRecover),
  );
  if (hasPassed()) await flood(cluster, victim);
  if (hasPassed() && profile.floods?.length) await recover(cluster, clients);
  // A mutation that lasts for good can keep correct orderers busy with each other.
  if (hasPassed() && profile.mutations === undefined) await checkIdleTraffic(cluster);
  return { recoveryMs, latencies };
}

async function runWithFaults(
  cluster: SimulatedCluster,
  clientsOf: ReadonlyMap<SimulatedCluster, SimulatedClients>,
): Promise<void> {
  for (const [chain, clients] of clientsOf) {
    for (const orderer of chain.orderers)
      chain.eventQueue.schedule(chain.random.faults.between(0, 100), () => orderer.start());
    scheduleFaults(chain);
    startWorkload(chain, clients);
  }
  const { consortium } = cluster;
  if (consortium) cluster.eventQueue.schedule(300, () => playConsortium(consortium));
  const { safetyMs, ending, mode } = cluster.profile;
  await cluster.run(safetyMs, () => cluster.checker.height > blocksMax);
  if (ending === 'power cut' && mode === 'sync') await cutPowerAfterDecision(cluster);
  cluster.otherChain?.endFaults();
}

/** Cuts the power of all orderers just after a decision, and starts them again. */
async function cutPowerAfterDecision(cluster: SimulatedCluster): Promise<void> {
  const { orderers, profile, random } = cluster;
  let isDecided = false;
  cluster.atNextDecision(() => {
    isDecided = true;
  });
  await cluster.run(500, () => isDecided, 1);
  await cluster.run(random.faults.between(0, 2 * profile.travelMs + profile.syncMs));
  for (const orderer of orderers) orderer.kill(false);
  for (const orderer of orderers) orderer.start();
  cluster.countEvent('last power cut');
}

/**
 * Ends all faults, and waits while no client submits. So no new proposal can carry earlier ones along:
 * each block that was signed or reported, and each admitted envelope, must reach all ledgers by itself.
 */
export async function recoverWithoutClients(
  cluster: SimulatedCluster,
  clients: SimulatedClients,
): Promise<void> {
  cluster.endFaults();
  // Starting orderers schedule their first events in promise callbacks.
  await new Promise(process.nextTick);
  const isOrdered = (): boolean =>
    cluster.checker.signedBlocks === 0 && clients.uncertifiedEnvelopes === 0;
  if (!(await waitForWholeChain(cluster, isOrdered)) && cluster.failures.length === 0)
    cluster.addFailure(`without new transactions, ${describeStall(cluster, clients)}`);
}

/**
 * Waits until the condition is true, and each block that a client was told of is in the ledger of each
 * correct orderer. A Byzantine orderer can keep the chain growing, so the ledgers need only reach the height
 * at which the condition became true.
 */
function waitForWholeChain(cluster: SimulatedCluster, isDone: () => boolean): Promise<boolean> {
  const { checker, orderers, profile } = cluster;
  let height: number | undefined;
  return cluster.run(profile.recoveryMsMax ?? recoveryTimeoutMs, () => {
    if (profile.mutations === undefined) height = undefined;
    if (height === undefined && checker.promisedBlocks === 0 && isDone()) height = checker.height;
    return orderers.every(
      ({ mustRecover, channel }) =>
        !mustRecover || (channel?.deliver.height ?? 0) >= (height ?? Number.POSITIVE_INFINITY),
    );
  });
}

/**
 * Ends all faults and waits until the cluster has recovered; adds a failure if that takes too long.
 * Returns the recovery time in virtual ms.
 */
export async function recover(
  cluster: SimulatedCluster,
  clients: SimulatedClients,
): Promise<number> {
  cluster.endFaults();
  const healedAt = cluster.eventQueue.now;
  const isSettled = await waitUntilRecovered(cluster, clients);
  if (!isSettled && cluster.failures.length === 0)
    cluster.addFailure(describeStall(cluster, clients));
  return cluster.eventQueue.now - healedAt;
}

/**
 * Detects message loops, which virtual time makes cheap and which no other check would notice. No
 * client submits for one second: first with all orderers running, then with less than a quorum of
 * newly started orderers, which wait for the others.
 */
async function checkIdleTraffic(cluster: SimulatedCluster): Promise<void> {
  await checkTraffic(cluster, 'all orderers run');
  const { members, quorum } = cluster.checker;
  const minority = Math.min(Math.ceil(members.length / 2), quorum - 1);
  for (const [position, id] of [...members.entries()].reverse()) {
    const orderer = cluster.orderers[id] as SimulatedOrderer;
    orderer.stop(() => position < minority && orderer.start());
    await cluster.run(200);
  }
  await checkTraffic(cluster, 'there is no quorum');
}

async function checkTraffic(cluster: SimulatedCluster, condition: string): Promise<void> {
  const framesBefore = [...cluster.framesSent];
  await cluster.run(1000);
  for (const { id, isCorrect } of cluster.orderers) {
    const frames = (cluster.framesSent[id] as number) - (framesBefore[id] as number);
    const framesAllowed = idleFramesMax * (cluster.orderers.length - 1);
    if (isCorrect && frames > framesAllowed)
      cluster.addFailure(
        `orderer ${id} sent ${frames} frames in an idle second while ${condition}`,
      );
  }
}

function enabledEventsOf({ incidents, byzantine }: RunProfile): string[] {
  return [
    ...new Set(incidents.map(({ fault }) => fault)),
    ...new Set([...byzantine.values()].map((name) => `${name} byzantine`)),
  ];
}

export function startWorkload(cluster: SimulatedCluster, clients: SimulatedClients): void {
  const { eventQueue, profile } = cluster;
  const random = cluster.random.clients;
  const isStarting = ({ isCorrect, channel }: SimulatedOrderer): boolean =>
    isCorrect && channel?.consensus.isAwaitingPeerHistory !== false;
  const submit = (): void => {
    if (cluster.areFaultsOver) return;
    // A primary that may not vote yet is rightly replaced, and that would be a second fault.
    if (!profile.isUndisturbed || !cluster.orderers.some(isStarting)) {
      const orderer = random.pick(cluster.orderers);
      const { count, dataBytes } = clients.drawListSize(orderer, 8);
      void clients.submit(orderer, count, dataBytes);
      if (profile.hasReaders && random.chance(0.3))
        clients.readMissingBlock(random.pick(cluster.orderers));
    }
    eventQueue.schedule(random.between(0, 2000 / profile.rate), submit);
  };
  eventQueue.schedule(200, submit);
}

/**
 * Waits until every correct orderer has had new envelopes certified and has the whole chain. If all
 * orderers are correct, the cluster must also become idle: no requests, no waiting work.
 */
async function waitUntilRecovered(
  cluster: SimulatedCluster,
  clients: SimulatedClients,
): Promise<boolean> {
  const correctOrderers = cluster.orderers.filter(({ mustRecover }) => mustRecover);
  const unserved = new Set(correctOrderers);
  const submit = (): void => {
    for (const orderer of unserved) {
      // Orderers that were removed from the consenters accept no envelopes.
      if (!cluster.checker.members.includes(orderer.id)) unserved.delete(orderer);
      else
        void clients
          .submit(orderer, 3)
          .then((isAccepted) => isAccepted && unserved.delete(orderer));
    }
    if (unserved.size > 0) cluster.eventQueue.schedule(500, submit);
  };
  cluster.eventQueue.schedule(100, submit);
  return waitForWholeChain(
    cluster,
    () =>
      unserved.size === 0 &&
      clients.uncertifiedEnvelopes === 0 &&
      clients.pendingLists === 0 &&
      correctOrderers.every(({ storage }) => storage.isLedgerIntact) &&
      areAllVoting(cluster) &&
      isIdle(cluster),
  );
}

/**
 * True if all correct consenters vote in the same view, even when nothing is ordered any more. If one had left that
 * view alone, or stayed recovering, each decision could depend on a faulty orderer.
 */
function areAllVoting({ orderers, config }: SimulatedCluster): boolean {
  // The limits of docs/performance.md.
  const mayLeaveAlone = ({ faultModel }: ConsensusStatus): boolean =>
    !config.settings.strictBlocks ||
    (faultModel.name === 'hybrid' && orderers.some(({ mustRecover }) => !mustRecover));
  const replicas = orderers
    .filter(({ mustRecover, channel }) => mustRecover && channel?.consensus.self !== -1)
    .map(({ channel }) => channel?.consensus);
  return replicas.every(
    (replica) =>
      replica !== undefined &&
      replica.view === replicas[0]?.view &&
      (replica.requestedView === replica.view || mayLeaveAlone(replica)) &&
      !replica.recovering &&
      !replica.isAwaitingPeerHistory,
  );
}

/**
 * True if no orderer has work waiting. Not required while Byzantine orderers, orderers that may
 * have lost their votes, or suspicions of a primary keep others busy.
 */
function isIdle({ orderers }: SimulatedCluster): boolean {
  const isUndisturbed = ({ mustRecover, mayHaveAmnesia, channel }: SimulatedOrderer): boolean => {
    const { view = 0, requestedView = 0, suspectedView = -1 } = channel?.consensus ?? {};
    return mustRecover && !mayHaveAmnesia && requestedView === view && suspectedView < view;
  };
  return (
    !orderers.every(isUndisturbed) || orderers.every(({ channel }) => channel?.isBusy === false)
  );
}

function describeStall(cluster: SimulatedCluster, clients: SimulatedClients): string {
  const ordererLines = cluster.orderers.map(
    ({ id, isCorrect, isLost, mayHaveAmnesia, channel }) => {
      let state = isCorrect ? 'correct' : 'Byzantine';
      if (isCorrect && (isLost || mayHaveAmnesia)) state = isLost ? 'lost' : 'amnesia';
      if (channel === undefined) return `${id} (${state}) is down`;
      const { view, requestedView, lowWatermark, decided, accepted, certified } = channel.consensus;
      const { height } = channel.deliver;
      return `${id} (${state}): view ${view}/${requestedView} low ${lowWatermark} certified ${certified} decided ${decided} accepted ${accepted} height ${height}${channel.isCatchingUp ? ', catching up' : ''}${channel.isBusy ? ', busy' : ''}`;
    },
  );
  return `not recovered after ${cluster.profile.recoveryMsMax ?? recoveryTimeoutMs} ms: ${clients.uncertifiedEnvelopes} envelopes not certified, ${clients.pendingLists} lists without answer, ${cluster.checker.promisedBlocks} decided blocks missing\n  ${ordererLines.join('\n  ')}`;
}
