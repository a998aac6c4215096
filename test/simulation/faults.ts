/**
 * The faults of a simulation run. Incidents are drawn before the run begins and are plain data, so
 * that a run can be repeated without some of them.
 */
import { faultModelOf } from '../../ledger/fault-model.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import type { DiskFault } from '../support/virtual-disk.ts';
import { dayMs } from './epoch-checker.ts';
import {
  changeKey,
  forgeConfig,
  reconfigure,
  switchFastPath,
  switchFaultModel,
  switchHardened,
} from './reconfigure.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import { crashMoments } from './simulated-counter.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** Injects each kind of fault. Returns false if the fault could not be injected. */
const faultInjectors = {
  /** Kills a process, with or without a power loss of its machine, and restarts it later. */
  crash: crashOrderer,
  /**
   * All machines lose power at once. Not possible in mode `memory`: the cluster would lose its
   * votes.
   */
  powerCut(cluster, _victim, { durationMs }) {
    if (cluster.profile.mode === 'memory') return false;
    for (const orderer of cluster.orderers) {
      orderer.kill(false);
      cluster.eventQueue.schedule(durationMs, () => orderer.start());
    }
    return true;
  },
  /**
   * All machines or some lose power between the next decision and its block, and return one by one.
   * By then no orderer may know of the decision, or some, or all.
   */
  powerCutAtDecision(cluster, _victim, { durationMs, dice }) {
    const { eventQueue, orderers, profile } = cluster;
    if (profile.mode === 'memory') return false;
    const random = cluster.random.faults;
    const cutPower = (): void => {
      if (cluster.areFaultsOver) return;
      cluster.countEvent('powerCutAtDecision');
      for (const orderer of orderers.filter(() => dice < 0.5 || random.chance(0.5))) {
        orderer.kill(false);
        eventQueue.schedule(random.between(0, durationMs / 4), () => orderer.start());
      }
    };
    const delayMs = random.pick([0, random.between(0, profile.travelMs)]);
    cluster.atNextDecision(() => eventQueue.schedule(delayMs, cutPower));
    return false;
  },
  /** Stops a process gracefully and restarts it later. */
  stop(cluster, victim, { durationMs }) {
    if (victim.channel === undefined) return false;
    victim.stop(() => cluster.eventQueue.schedule(durationMs, () => victim.start()));
    return true;
  },
  /** A write or sync fails. The process must exit, and is restarted. */
  failingDisk: injectDiskFault('failing'),
  /** Files cannot grow for a while. */
  fullDisk: injectDiskFault('full'),
  /** The disk cannot be reached for a while. The process exits, and cannot start before it is back. */
  offlineDisk: injectDiskFault('offline'),
  /**
   * A sector cannot be read, of the index while the process runs, or of any file at its next start.
   * Only an unreadable journal may cost votes.
   */
  unreadableSector(cluster, victim, incident) {
    const { disk } = victim.storage;
    if (incident.dice < 0.2) return disk.corrupt('ledger/index', 'unreadable');
    const file = ['journal/segment', 'tip', 'boot', 'ledger'][Math.floor(20 * incident.dice) % 4]!;
    if (file === 'journal/segment' && !allowAmnesia(cluster, victim)) return false;
    return crashOrderer(cluster, victim, incident) && disk.corrupt(file, 'unreadable');
  },
  /** A killed process finds its ledger without the newest blocks. */
  lostLedger(cluster, victim, incident) {
    const { blockTable } = victim.storage;
    const fromNumber = 1 + Math.floor(incident.dice * blockTable.height);
    if (
      !canLoseBlocks(cluster, victim, fromNumber, blockTable.height) ||
      !crashOrderer(cluster, victim, incident)
    )
      return false;
    blockTable.truncate(fromNumber);
    return true;
  },
  /** A killed process finds no ledger. Its journal may be many configs ahead of block 0. */
  emptyLedger(cluster, victim, incident) {
    const { storage } = victim;
    const oldest = Math.max(
      1,
      ...cluster.orderers.map((each) => each.storage.blockTable.range.oldest),
    );
    if (
      !canLoseBlocks(cluster, victim, oldest, storage.blockTable.height) ||
      !crashOrderer(cluster, victim, incident)
    )
      return false;
    storage.wipe('ledger/');
    return true;
  },
  /** A killed process finds a corrupt block in its ledger. */
  corruptBlock(cluster, victim, incident) {
    const { blockTable } = victim.storage;
    const number = 1 + Math.floor(incident.dice * (blockTable.height - 1));
    if (
      !canLoseBlocks(cluster, victim, number, number + 1) ||
      !crashOrderer(cluster, victim, incident)
    )
      return false;
    blockTable.corrupt(number, (7 * incident.dice) % 1);
    return true;
  },
  /** A killed process finds its journal corrupt, or its disk empty, and perhaps its counter's. */
  amnesia(cluster, victim, incident) {
    if (!allowAmnesia(cluster, victim) || !crashOrderer(cluster, victim, incident)) return false;
    if (incident.dice < 0.1) victim.counter.loseState(incident.durationMs);
    if (incident.dice < 0.2) victim.storage.wipe();
    else victim.storage.disk.corrupt('journal/segment');
    return true;
  },
  /** A folder is copied, and later put back. */
  restoredCopy(cluster, victim, { durationMs }) {
    const { storage } = victim;
    const { height } = storage.blockTable;
    const restore = storage.snapshot();
    cluster.eventQueue.schedule(durationMs, () => {
      if (cluster.areFaultsOver || !victim.isRunning || victim.storage !== storage) return;
      if (!canLoseBlocks(cluster, victim, height, storage.blockTable.height)) return;
      if (!allowAmnesia(cluster, victim)) return;
      victim.kill(false);
      restore('files');
      victim.start();
      cluster.countEvent('folder restored');
    });
    return false;
  },
  /**
   * A disk drops writes that it reported as durable, writes to the wrong place, or returns to an
   * earlier state. The process cannot detect that, and counts as Byzantine from then on.
   */
  lyingDisk(cluster, victim, incident) {
    if (!allowAmnesia(cluster, victim)) return false;
    cluster.faultyIds.add(victim.id);
    const { storage } = victim;
    const restore = storage.snapshot();
    if (incident.dice < 0.6)
      storage.disk.faults.add(incident.dice < 0.3 ? 'lying' : 'misdirecting');
    cluster.eventQueue.schedule(incident.durationMs, () => {
      victim.kill(false);
      storage.disk.faults.clear();
      if (incident.dice >= 0.6) restore('image');
      victim.start();
    });
    return true;
  },
  /** One connection breaks. */
  cut(cluster, victim, incident) {
    cluster.disconnect(victim.id, otherOrderer(cluster, incident), incident.durationMs);
    return true;
  },
  /** All connections between two groups break. */
  partition(cluster, _victim, { durationMs, dice }) {
    // The dice have 32 bits. In a larger channel, orderers that are 32 apart share a bit.
    const bitCount = Math.min(cluster.orderers.length, 32);
    const groupBits = Math.floor(dice * 2 ** bitCount);
    const isInFirstGroup = (id: number): boolean => ((groupBits >>> (id % bitCount)) & 1) === 1;
    for (const { id: a } of cluster.orderers)
      for (let b = 0; b < a; b++)
        if (isInFirstGroup(a) !== isInFirstGroup(b)) cluster.disconnect(a, b, durationMs);
    return groupBits !== 0 && groupBits !== 2 ** bitCount - 1;
  },
  /** One direction of one link stalls for a while. */
  stall(cluster, victim, incident) {
    cluster.stallLink(victim.id, otherOrderer(cluster, incident), incident.durationMs);
    return true;
  },
  /** A process is suspended for a while. */
  freeze(_cluster, victim, { durationMs }) {
    victim.freeze(durationMs);
    return victim.channel !== undefined;
  },
  /** An orderer fails for good, and only the others recover. */
  lost(cluster, victim, incident) {
    if (victim.isLost || !(victim.mayHaveAmnesia || mayBeFaulty(cluster, victim))) return false;
    victim.isLost = true;
    loseOrderer(cluster, victim, incident);
    return true;
  },
  /** A client that is no administrator submits a config update. */
  forgedConfig: (cluster, victim) => forgeConfig(cluster, victim),
  /** An administrator changes the channel config. */
  reconfigure: (cluster, _victim, { dice }) => reconfigure(cluster, dice),
  /** An administrator gives a consenter a new key. */
  changeKey: (cluster, _victim, { dice }) => changeKey(cluster, dice),
  /** An administrator switches the fast path on or off. */
  switchFastPath,
  /** An administrator switches the setting `hardened` on or off. */
  switchHardened,
  /** Up to three days pass on all wall clocks. */
  skippedTime(cluster, _victim, { dice }) {
    cluster.skipTime(3 * dayMs * dice);
    return true;
  },
  /** An administrator changes the fault model. */
  switchFaultModel: (cluster, _victim, { dice }) => switchFaultModel(cluster, dice),
  /** The process of a counter ends at once, or in its next call, before or after the write. */
  counterCrash(_cluster, { counter }, { durationMs, dice }) {
    counter.crash(crashMoments[Math.floor(dice * crashMoments.length)]!, durationMs / 4);
    return true;
  },
  /** A counter is suspended for a while. Calls wait. */
  counterUnreachable(_cluster, { counter }, { durationMs }) {
    counter.freeze(durationMs);
    return true;
  },
  /** A counter finds its state damaged, while its orderer runs on. */
  counterLost(cluster, victim, { durationMs }) {
    if (!allowAmnesia(cluster, victim)) return false;
    victim.counter.loseState(durationMs / 4);
    return true;
  },
  /** The device with a key answers only after a while. */
  hungKey: (_cluster, { key }, { durationMs }) => key.inject('hung', durationMs),
  /** It refuses half of the signatures. */
  failingKey: (_cluster, { key }, { durationMs }) => key.inject('failing', durationMs),
  /** It refuses all. A real transport closes the connections at its next heartbeat. */
  lostKey(cluster, { id, key }, { durationMs, dice }) {
    if (!key.inject('lost', durationMs)) return false;
    const heartbeatMs = 500 * dice;
    cluster.eventQueue.schedule(heartbeatMs, () => {
      if (cluster.areFaultsOver || heartbeatMs >= durationMs) return;
      for (const other of cluster.orderers)
        if (other.id !== id) cluster.disconnect(id, other.id, durationMs - heartbeatMs);
    });
    return true;
  },
} satisfies Record<
  string,
  (cluster: SimulatedCluster, victim: SimulatedOrderer, incident: Incident) => boolean
>;

export type FaultKind = keyof typeof faultInjectors;
/** Probability of each fault per 100 ms. Missing faults do not occur. */
export type FaultRates = Partial<Readonly<Record<FaultKind, number>>>;

export type Incident = {
  readonly atMs: number;
  readonly fault: FaultKind;
  readonly ordererId: number;
  readonly durationMs: number;
  /** 0 ≤ dice < 1. Decides everything else about the incident, such as the other end of a link. */
  readonly dice: number;
  /** If present, the incident waits until its orderer has sent a frame of this kind. */
  readonly afterFrame?: number;
};

/** Draws the faults of each interval of 100 ms. */
export function drawIncidents(
  random: SeededRandom,
  { n, safetyMs, faultRates }: { n: number; safetyMs: number; faultRates: FaultRates },
): Incident[] {
  const incidents: Incident[] = [];
  for (let atMs = 300; atMs < safetyMs; atMs += 100) {
    for (const [fault, probability] of Object.entries(faultRates) as [FaultKind, number][]) {
      if (!random.chance(probability)) continue;
      const ordererId = random.below(n);
      const durationMs = 50 + random.below(2950);
      incidents.push({ atMs, fault, ordererId, durationMs, dice: random.below(1000) / 1000 });
    }
  }
  return incidents;
}

/**
 * Schedules all incidents of the profile. Incidents that are due after the fault phase are skipped.
 */
export function scheduleFaults(cluster: SimulatedCluster): void {
  const { eventQueue, orderers, profile } = cluster;
  for (const incident of profile.incidents) {
    const { atMs, fault, ordererId, dice, afterFrame } = incident;
    const inject = (): void => {
      const victim = orderers[ordererId];
      if (cluster.areFaultsOver || victim === undefined) return;
      if (faultInjectors[fault](cluster, victim, incident)) cluster.countEvent(fault);
    };
    eventQueue.schedule(atMs, () => {
      if (afterFrame === undefined) inject();
      else
        cluster.atNextFrame(ordererId, afterFrame, () =>
          eventQueue.schedule(2 * profile.travelMs * ((37 * dice) % 1), inject),
        );
    });
  }
}

/** The process dies or hangs, or it loses links: all or some, in both directions or in one. */
function loseOrderer(
  cluster: SimulatedCluster,
  victim: SimulatedOrderer,
  incident: Incident,
): void {
  const { id } = victim;
  const { dice } = incident;
  const others = cluster.orderers.filter((other) => other !== victim).map((other) => other.id);
  const someOther = otherOrderer(cluster, { ...incident, dice: (100 * dice) % 1 });
  if (dice < 0.4) victim.endForGood('dead');
  else if (dice < 0.5) victim.endForGood('frozen');
  else if (dice < 0.6) for (const other of others) cluster.epochNetworks.sever(id, other);
  else if (dice < 0.7) cluster.epochNetworks.sever(id, someOther);
  else if (dice < 0.8) cluster.muteLink(id, someOther);
  else if (dice < 0.9) cluster.muteLink(someOther, id);
  else for (const other of others) cluster.muteLink(other, id);
}

function otherOrderer({ orderers }: SimulatedCluster, { ordererId, dice }: Incident): number {
  return (ordererId + 1 + Math.floor(dice * (orderers.length - 1))) % orderers.length;
}

/** Kills and restarts a process. In mode `memory` the process loses its votes with that. */
function crashOrderer(
  cluster: SimulatedCluster,
  victim: SimulatedOrderer,
  { durationMs, dice }: Incident,
): boolean {
  if (!victim.isRunning) return false;
  if (cluster.profile.mode === 'memory' && !allowAmnesia(cluster, victim)) return false;
  victim.kill(dice < 0.5);
  cluster.eventQueue.schedule(durationMs, () => victim.start());
  return true;
}

function injectDiskFault(
  fault: DiskFault,
): (cluster: SimulatedCluster, victim: SimulatedOrderer, incident: Incident) => boolean {
  return (cluster, victim, { durationMs }) => {
    if (cluster.profile.mode === 'memory') return false;
    const { faults } = victim.storage.disk;
    faults.add(fault);
    cluster.eventQueue.schedule(durationMs, () => faults.delete(fault));
    // The disk counts the event when the fault takes effect.
    return false;
  };
}

/**
 * True if enough other correct orderers have an intact copy of each block in [from, to): f + 1 with
 * PBFT. With 2f + 1 orderers there may be no more than one besides those that may lose their disks.
 */
function canLoseBlocks(
  { orderers, profile }: SimulatedCluster,
  victim: SimulatedOrderer,
  from: number,
  to: number,
): boolean {
  const holders = orderers.filter((orderer) => {
    if (orderer === victim || !orderer.mustRecover) return false;
    for (let number = from; number < to; number++)
      if (!orderer.storage.blockTable.isIntact(number)) return false;
    return true;
  });
  const { faultModel, amnesiaMax } = profile;
  const spareCopies =
    faultModel === 'byzantine' ? faultModelOf(faultModel, orderers.length).f : amnesiaMax;
  return from < to && holders.length > spareCopies;
}

/**
 * Marks an orderer as one that may lose its votes. Returns false if there would be more than f
 * faulty orderers.
 */
function allowAmnesia(cluster: SimulatedCluster, victim: SimulatedOrderer): boolean {
  victim.mayHaveAmnesia ||= mayBeFaulty(cluster, victim);
  return victim.mayHaveAmnesia;
}

/** True if this correct orderer may become one of the f faulty ones. */
function mayBeFaulty({ orderers, profile }: SimulatedCluster, victim: SimulatedOrderer): boolean {
  const countsAsFaulty = ({ id, isCorrect, mayHaveAmnesia, isLost }: SimulatedOrderer): boolean =>
    mayHaveAmnesia || isLost || (!isCorrect && !profile.byzantine.has(id));
  return victim.isCorrect && orderers.filter(countsAsFaulty).length < profile.amnesiaMax;
}
