/**
 * The parameters of one simulation run: cluster size, channel settings, Byzantine orderers and
 * faults. Each seed draws its own combination and leaves most faults out, so that some runs are
 * hard in one respect only.
 */

import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import type { Flood, Mutation } from './adversary/mutation.ts';
import type { OrderPlan } from './adversary/order-plan.ts';
import { drawnAttacksOf } from './fault-models.ts';
import { drawIncidents, type FaultKind, type FaultRates, type Incident } from './faults.ts';
import type { LinkRates } from './narrow-links.ts';
import type { KeyDeviceProfile } from './simulated-key.ts';

export type ListSize = { readonly count: number; readonly dataBytes?: number };

export type RunProfile = {
  /** That of block 0. */
  readonly faultModel: FaultModelName;
  readonly n: number;
  /** Additional orderers that are not consenters at first. */
  readonly spares: number;
  readonly settings: Partial<Omit<ChannelSettings, 'writers' | 'faultModel'>>;
  readonly writers: 'anyone' | 'listed';
  readonly mode: 'sync' | 'memory';
  readonly byzantine: ReadonlyMap<number, string>;
  /** Time during which Byzantine orderers still follow the protocol, ms. */
  readonly honestMs: number;
  /**
   * Maximum number of orderers that may lose their votes. Together with the Byzantine ones they are
   * at most f.
   */
  readonly amnesiaMax: number;
  readonly incidents: readonly Incident[];
  /**
   * The positions of sites on a line, in ms of travel. The orderers stand at them in turn, and a message
   * takes their distance longer, also after the faults have ended. By default there is one site.
   */
  readonly sitesMs?: readonly number[];
  /** A further time that every message takes. */
  readonly distanceMs?: number;
  /** Without them, the bandwidth is unlimited. */
  readonly linkRates?: LinkRates;
  readonly viewTimeoutTicks?: number | undefined;
  /** Maximum delays: network, journal write, ledger write, ledger read, signature verification. */
  readonly travelMs: number;
  readonly syncMs: number;
  readonly ledgerMs: number;
  readonly readMs: number;
  readonly checkMs: number;
  /** By orderer: the device that has its key. Without one, the key is a file. */
  readonly keyDevices?: readonly (KeyDeviceProfile | null)[] | undefined;
  /** Probability that a payload or proposal record finds a peer's ring full. */
  readonly ringLoss: number;
  /** Probability that a write does not wake its reader. */
  readonly wakeupLoss: number;
  /** Offset of each orderer's wall clock from true time, ms. */
  readonly clocks: readonly number[];
  readonly poolBytesMax: number;
  /** Lists that clients submit per second. */
  readonly rate: number;
  /** If present, the lists for one orderer have this size. All others have a few small envelopes. */
  readonly largeLists?: (ListSize & { readonly ordererId: number }) | undefined;
  /** Duration of the fault phase, ms. */
  readonly safetyMs: number;
  /**
   * If present, no client submits after the fault phase until all ledgers are complete. With `power
   * cut`, all orderers lose power before that.
   */
  readonly ending?: 'silence' | 'power cut';
  /** What the orderers do that `byzantine` lists as `unscripted`: during the run, and after its recovery. */
  readonly mutations?: readonly Mutation[];
  readonly floods?: readonly Flood[];
  readonly orderPlans?: readonly OrderPlan[];
  /** True if members govern the channel (`consortium/`). Those of the Byzantine orderers are faulty. */
  readonly isConsortium?: boolean;
  /** For each attempt of the correct members to change the config, the moves that the faulty ones make first. */
  readonly memberMoves?: readonly (readonly { readonly name: string; readonly choice: number }[])[];
  /** If present, the same orderers run a second chain with the same keys. */
  readonly otherChain?: 'of another channel' | 'of the same name' | undefined;
  /** If present, the bytes of blocks that each orderer keeps. The setting `pruning` must allow that. */
  readonly retentionBytes?: readonly number[] | undefined;
  /** Time in which the cluster must recover after the faults. By default a minute. */
  readonly recoveryMsMax?: number;
  /** Time after which a banned peer may connect again. By default 300 ms. */
  readonly banMs?: number;
  /** True if some clients wait for a stage. Otherwise all are answered at once, and watch their batch. */
  readonly areClientsWaiting?: boolean;
  /** True if some clients ask for blocks that do not exist. */
  readonly hasReaders?: boolean;
  /** True if Byzantine orderers are the only fault. Then no correct primary may be replaced. */
  readonly isUndisturbed?: boolean;
  /** True if the run has default settings and a steady load, and latencies are checked (`timed-run.ts`). */
  readonly isTimed?: boolean;
  /** True if such a run has any settings and `orderPlans`, and the wait of each envelope is checked (`flooded-run.ts`). */
  readonly isFlooded?: boolean;
};

/** Values that replace drawn ones. `faultRates`: the rates from which the incidents are drawn. */
export type ProfileOverrides = Partial<RunProfile> & { readonly faultRates?: FaultRates };

/** Four correct orderers on a good network, for tests that add their own faults. */
export const quietProfile = {
  n: 4,
  byzantine: new Map(),
  mode: 'sync',
  travelMs: 1,
  syncMs: 3,
  ledgerMs: 5,
  readMs: 1,
  ringLoss: 0,
  safetyMs: 800,
} as const;

/** Of a clock that is not wrong. */
const clockOffsetMsMax = 1000;
/** Mostly three and five orderers, the sizes for which `hybrid` and `crash` are made. */
const twoPhaseSizes = [3, 3, 3, 3, 3, 3, 5, 5, 5, 1, 2, 4, 6, 7];

export function drawProfile(random: SeededRandom, overrides: ProfileOverrides = {}): RunProfile {
  const { faultModel = 'byzantine' } = overrides;
  const size = random.pick(faultModel === 'byzantine' ? [4, 4, 4, 4, 4, 5, 6, 7] : twoPhaseSizes);
  const common = drawDefaults(random, overrides.n ?? size, faultModel);
  const drawn = faultModel === 'byzantine' ? common : withTwoPhaseFaults(random, common);
  const { faultRates, ...profile } = { ...drawn, ...overrides };
  const incidents = overrides.incidents ?? drawIncidents(random, { ...profile, faultRates });
  const switches = {
    fastPath: random.chance(0.7),
    strictBlocks: random.chance(0.9),
    hardened: random.chance(0.85),
  };
  const settings = { ...drawn.settings, ...switches, ...overrides.settings };
  // Only a change of the consenters can use a spare orderer.
  const spares = incidents.some(({ fault }) => fault === 'reconfigure') ? 1 : 0;
  const amnesiaMax =
    overrides.amnesiaMax ?? faultModelOf(faultModel, profile.n).f - profile.byzantine.size;
  const complete = { spares, ...profile, settings, incidents, amnesiaMax };
  const mayBeHybrid =
    faultModel === 'hybrid' || incidents.some(({ fault }) => fault === 'switchFaultModel');
  return mayBeHybrid && overrides.clocks === undefined ? withClocksAsFaults(complete) : complete;
}

/** The faults that strike a process or a link, and so all channels of an orderer. */
const faultsOfAllChannels: readonly FaultKind[] = [
  'crash',
  'powerCut',
  'stop',
  'freeze',
  'cut',
  'partition',
  'stall',
  'lost',
  'skippedTime',
];

/** The other chain of a run has more load, so that it has blocks that the first one lacks. */
export function otherChainProfile(profile: RunProfile): RunProfile {
  const incidents = profile.incidents.filter(({ fault }) => faultsOfAllChannels.includes(fault));
  return { ...profile, incidents, floods: [], rate: 1.5 * profile.rate, otherChain: undefined };
}

/** In `hybrid` a wrong clock is one of the f faults. So a run has either those, or the other ones. */
function withClocksAsFaults(profile: RunProfile): RunProfile {
  const { clocks, byzantine } = profile;
  const rightClocks = clocks.map((offset) => Math.abs(offset) % clockOffsetMsMax);
  if (byzantine.size > 0) return { ...profile, clocks: rightClocks };
  return clocks.some((offset, id) => offset !== rightClocks[id])
    ? { ...profile, amnesiaMax: 0 }
    : profile;
}

export function drawAttacks(
  random: SeededRandom,
  n: number,
  count: number,
  faultModel: FaultModelName,
): Map<number, string> {
  const first = random.below(n);
  const names = Object.keys(drawnAttacksOf(faultModel));
  return new Map(
    Array.from({ length: count }, (_, i) => [(first + i) % n, random.pick(names)] as const),
  );
}

type DrawnProfile = Omit<RunProfile, 'incidents' | 'amnesiaMax' | 'spares'> & {
  readonly faultRates: FaultRates;
};

/** Draws a rate up to `max` with this probability, and 0 otherwise: each fault is off in most runs. */
function drawRate(random: SeededRandom, chance: number, max: number): number {
  return random.chance(chance) ? random.between(0, max) : 0;
}

function withTwoPhaseFaults(random: SeededRandom, drawn: DrawnProfile): DrawnProfile {
  const counterFaults = {
    counterCrash: drawRate(random, 0.3, 0.1),
    counterUnreachable: drawRate(random, 0.2, 0.05),
    counterLost: drawRate(random, 0.2, 0.02),
  };
  const faultRates = {
    ...drawn.faultRates,
    powerCutAtDecision: drawRate(random, 0.15, 0.1),
    restoredCopy: drawRate(random, 0.1, 0.02),
    // A disk that lies makes its orderer Byzantine, which `crash` does not tolerate.
    ...(drawn.faultModel === 'hybrid' ? counterFaults : { lyingDisk: 0 }),
  };
  return { ...drawn, faultRates, ending: random.chance(0.25) ? 'power cut' : 'silence' };
}

function drawDefaults(random: SeededRandom, n: number, faultModel: FaultModelName): DrawnProfile {
  const mode = random.chance(0.85) ? 'sync' : 'memory';
  const maybeRate = (chance: number, max: number): number => drawRate(random, chance, max);
  const checkpointInterval = random.pick([4, 8, 16]);
  const batchEnvelopesMax = random.pick([3, 10, 50]);
  const blockEnvelopesMax = batchEnvelopesMax * random.pick([1, 2, 10]);
  return {
    faultModel,
    n,
    mode,
    byzantine: drawAttacks(random, n, random.below(faultModelOf(faultModel, n).b + 1), faultModel),
    writers: random.pick(['anyone', 'listed']),
    settings: {
      checkpointInterval,
      window: checkpointInterval * random.pick([2, 4]),
      depth: random.pick([1, 4, 8]),
      batchEnvelopesMax,
      batchBytesMax: 2 ** 14,
      referencesMax: random.pick([1, 4, 64]),
      blockEnvelopesMax,
      uncertifiedBytesMax: random.pick([2 ** 12, 2 ** 20]),
      duplicateWindow: blockEnvelopesMax * random.pick([1, 3, 100]),
      verify: random.pick(['weak-quorum', 'all']),
    },
    faultRates: {
      crash: maybeRate(0.5, 0.05),
      powerCut: maybeRate(0.15, 0.02),
      stop: maybeRate(0.15, 0.03),
      lostLedger: maybeRate(0.2, 0.02),
      corruptBlock: maybeRate(0.2, 0.05),
      amnesia: maybeRate(0.3, 0.02),
      lyingDisk: maybeRate(0.1, 0.01),
      failingDisk: maybeRate(0.15, 0.02),
      fullDisk: maybeRate(0.1, 0.02),
      offlineDisk: maybeRate(0.1, 0.02),
      unreadableSector: maybeRate(0.2, 0.05),
      cut: maybeRate(0.4, 0.1),
      partition: maybeRate(0.25, 0.03),
      stall: maybeRate(0.25, 0.1),
      freeze: maybeRate(0.2, 0.03),
    },
    travelMs: random.pick([0.1, 1, 1, 10, 40]),
    syncMs: random.pick([0.3, 3, 20]),
    ledgerMs: random.pick([5, 50, 200]),
    readMs: random.pick([0, 1, 10]),
    checkMs: random.pick([0.5, 5]),
    ringLoss: maybeRate(0.2, 0.1),
    wakeupLoss: 0.01,
    clocks: Array.from({ length: n }, () =>
      random.chance(0.1) ? random.between(-1e6, 1e6) : random.between(0, clockOffsetMsMax),
    ),
    poolBytesMax: random.pick([2 ** 14, 2 ** 20]),
    rate: random.pick([5, 20, 50]),
    safetyMs: random.between(1000, 6000),
    honestMs: 0,
  };
}
