/**
 * Kinds of simulation runs: the named profiles that `npm run sim -- --help` lists, and runs that
 * are about certain Byzantine strategies.
 */
import { consentersMax } from '../../ledger/config/membership.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import { faultModelsOf, isPlacement, type Placement, profileFor } from './byzantine/placement.ts';
import { drawAttacks, type ProfileOverrides } from './run-profile.ts';
import { drawConsortiumProfile, drawFloodedProfile, drawSearchProfile } from './search-profile.ts';

type FaultProfile = {
  readonly description: string;
  readonly drawOverrides: (random: SeededRandom, faultModel: FaultModelName) => ProfileOverrides;
  /** Those in which there are such runs; all if absent. */
  readonly faultModels?: readonly FaultModelName[];
  /** Events that must occur in a batch of such runs. */
  readonly expectedEvents: readonly string[];
};

const viewChangeEvents = ['new-view sent'];
const fetchEvents = ['payload fetched', 'proposal fetched', 'decision sent'];
const stateTransferEvents = ['state transfer', 'blocks fetched'];
const fastEvent = 'orderer decided fast';
const noAttacks = new Map();
const fastPathAttacks = ['B1', 'B45', 'B46', 'B47', 'B47'];
const smallWindows = {
  window: 8,
  checkpointInterval: 4,
  depth: 4,
  blockEnvelopesMax: 10,
  batchEnvelopesMax: 10,
  duplicateWindow: 10,
} as const;
const prunedSettings = { ...smallWindows, pruning: 'allowed' } as const;

/** Draws a number of orderers from the first list for PBFT, and from the second for two phases. */
function drawSize(
  random: SeededRandom,
  faultModel: FaultModelName,
  pbft: readonly number[],
  twoPhase: readonly number[],
): number {
  return random.pick(faultModel === 'byzantine' ? pbft : twoPhase);
}

export const faultProfiles = {
  swarm: {
    description: 'a few of all faults; each run leaves most of them out',
    drawOverrides: () => ({}),
    expectedEvents: [...viewChangeEvents, ...fetchEvents, ...stateTransferEvents, fastEvent],
  },
  calm: {
    description: 'correct orderers on a good network: long chains in little time',
    drawOverrides: () => ({
      byzantine: noAttacks,
      faultRates: {},
      travelMs: 1,
      ringLoss: 0,
      rate: 100,
    }),
    expectedEvents: [],
  },
  disk: {
    description: 'processes crash, and their disks lose, corrupt or misplace data',
    drawOverrides: (random, faultModel) => ({
      byzantine: noAttacks,
      faultRates: {
        crash: random.between(0, 0.1),
        powerCut: random.between(0, 0.03),
        stop: random.between(0, 0.03),
        lostLedger: random.between(0, 0.03),
        corruptBlock: random.between(0, 0.1),
        amnesia: random.between(0, 0.02),
        lyingDisk: faultModel === 'crash' ? 0 : random.between(0, 0.01),
        failingDisk: random.between(0, 0.03),
        fullDisk: random.between(0, 0.02),
        restoredCopy: random.between(0, 0.03),
        offlineDisk: random.between(0, 0.02),
        unreadableSector: random.between(0, 0.1),
      },
    }),
    expectedEvents: [
      ...viewChangeEvents,
      ...stateTransferEvents,
      'amnesia detected',
      'folder restored',
      'block repaired',
      'config in force',
    ],
  },
  network: {
    description: 'links break or stall, between two orderers or two groups',
    drawOverrides: (random) => ({
      faultRates: {
        cut: random.between(0, 0.3),
        partition: random.between(0, 0.05),
        stall: random.between(0, 0.3),
        freeze: random.between(0, 0.05),
      },
      ringLoss: random.pick([0, 0.05, 0.3]),
    }),
    expectedEvents: [...viewChangeEvents, ...fetchEvents, ...stateTransferEvents],
  },
  byzantine: {
    description: 'f Byzantine orderers, and links that break now and then',
    faultModels: ['byzantine', 'hybrid'],
    drawOverrides: (random, faultModel) => {
      const n = drawSize(random, faultModel, [4, 4, 7, 10], [3, 3, 5, 7]);
      return {
        n,
        byzantine: drawAttacks(random, n, faultModelOf(faultModel, n).b, faultModel),
        faultRates: { cut: 0.05 },
      };
    },
    expectedEvents: [...viewChangeEvents, ...fetchEvents],
  },
  epochs: {
    description: 'the channel config changes repeatedly: settings, keys and consenters',
    drawOverrides: (random, faultModel) => ({
      n: drawSize(random, faultModel, [4, 4, 5, 7], [3, 3, 4, 5]),
      faultRates: {
        reconfigure: random.between(0.02, 0.15),
        switchHardened: random.pick([0, 0.05]),
        skippedTime: random.pick([0, 0.05]),
        crash: random.pick([0, 0.05]),
        cut: random.pick([0, 0.1]),
        freeze: random.pick([0, 0.02]),
        lostLedger: random.pick([0, 0.02]),
      },
    }),
    expectedEvents: ['config in force', 'config: replace', 'config: key', 'chain followed'],
  },
  'fast-path': {
    description: 'power cuts after fast decisions, lies about them, and switching on and off',
    faultModels: ['byzantine'],
    drawOverrides: (random) => {
      const n = random.pick([4, 4, 4, 5, 7]);
      const liars = Array.from(
        { length: random.chance(0.75) ? faultModelOf('byzantine', n).b : 0 },
        () => [random.below(n), random.pick(fastPathAttacks)] as const,
      );
      return {
        n,
        mode: 'sync',
        settings: { fastPath: true },
        byzantine: new Map(liars),
        faultRates: {
          powerCutAtDecision: random.between(0, 0.3),
          switchFastPath: random.pick([0, 0.1]),
          stall: random.pick([0, 0.2]),
          freeze: random.pick([0, 0.05]),
        },
        travelMs: random.pick([0.1, 1, 10]),
        syncMs: random.pick([0.3, 3]),
      };
    },
    expectedEvents: [...viewChangeEvents, 'config in force', fastEvent],
  },
  'power-cuts': {
    description: 'power cuts between decisions and their blocks; no client submits after the last',
    drawOverrides: (random) => ({
      mode: 'sync',
      ending: 'power cut',
      faultRates: {
        powerCutAtDecision: random.between(0, 0.3),
        reconfigure: random.pick([0, 0.1]),
        cut: random.pick([0, 0.1]),
        stall: random.pick([0, 0.2]),
      },
      safetyMs: random.between(500, 3000),
    }),
    expectedEvents: [...viewChangeEvents, 'last power cut'],
  },
  counters: {
    description: 'counters crash around their writes, are out of reach, or lose their state',
    faultModels: ['hybrid'],
    drawOverrides: (random) => ({
      n: random.pick([3, 3, 5]),
      ...(random.chance(0.7) && { byzantine: noAttacks }),
      faultRates: {
        counterCrash: random.between(0, 0.3),
        counterUnreachable: random.between(0, 0.1),
        counterLost: random.between(0, 0.05),
        crash: random.pick([0, 0.1]),
        amnesia: random.pick([0, 0.02]),
        reconfigure: random.pick([0, 0.05]),
      },
    }),
    expectedEvents: [
      ...viewChangeEvents,
      'counter crashed before its write',
      'counter crashed after its write',
      'counter renewed',
    ],
  },
  keys: {
    description: 'keys in devices that are slow, hang or fail, among liars, crashes and new epochs',
    drawOverrides: (random, faultModel) => {
      const n = drawSize(random, faultModel, [4, 4, 4, 7], [3, 3, 5]);
      const drawDevice = () => ({
        signMs: random.pick([1, 10, 10, 60]),
        isSerial: random.chance(0.5),
      });
      return {
        n,
        // One more for a spare orderer.
        keyDevices: Array.from({ length: n + 1 }, () =>
          random.chance(0.85) ? drawDevice() : null,
        ),
        faultRates: {
          hungKey: random.pick([0, 0.05, 0.2]),
          failingKey: random.pick([0, 0.1]),
          lostKey: random.pick([0, 0.05]),
          crash: random.pick([0, 0.1]),
          powerCutAtDecision: random.pick([0, 0.05]),
          amnesia: random.pick([0, 0.02]),
          reconfigure: random.pick([0, 0.1]),
          freeze: random.pick([0, 0.05]),
        },
      };
    },
    expectedEvents: [...viewChangeEvents, ...stateTransferEvents, 'config in force'],
  },
  models: {
    description: 'the fault model changes repeatedly, among crashes and Byzantine orderers',
    drawOverrides: (random, faultModel) => {
      const n = random.pick([3, 4, 4, 5]);
      // Faults that all three models tolerate, or all but `crash`.
      const { f } = faultModelOf('byzantine', n);
      const byzantineCount = faultModel !== 'crash' && random.chance(0.3) ? f : 0;
      return {
        n,
        byzantine: drawAttacks(random, n, byzantineCount, faultModel),
        amnesiaMax: f - byzantineCount,
        faultRates: {
          switchFaultModel: random.between(0.05, 0.2),
          crash: random.pick([0, 0.05]),
          powerCutAtDecision: random.pick([0, 0.1]),
          amnesia: random.pick([0, 0.02]),
          cut: random.pick([0, 0.1]),
        },
      };
    },
    expectedEvents: ['config in force', 'receipt verified'],
  },
  search: {
    description: 'liars without a script, faults that last for good, pruning, and a second chain',
    drawOverrides: drawSearchProfile,
    expectedEvents: [...viewChangeEvents, ...fetchEvents, 'blocks pruned', 'certificates differ'],
  },
  flooded: {
    description: 'the runs of the search in which the liars order sequences of their own',
    drawOverrides: drawFloodedProfile,
    faultModels: ['byzantine', 'hybrid'],
    expectedEvents: ['planned sequence', 'speed limit'],
  },
  consortium: {
    description: 'the runs of the search in which the liars are members, and one is removed',
    drawOverrides: drawConsortiumProfile,
    faultModels: ['byzantine'],
    expectedEvents: ['members: removal'],
  },
  proofs: {
    description: 'the transparency log with liars, damaged trees, changes of members, and pruning',
    drawOverrides(random, faultModel) {
      const isPruned = random.chance(0.5);
      const n = drawSize(random, faultModel, [4, 4, 4, 7], [3, 3, 5]);
      const retentions = Array.from({ length: n + 1 }, () => random.pick([0, 30_000, 2 ** 40]));
      return {
        n,
        ...(isPruned && { retentionBytes: retentions }),
        settings: {
          proofs: true,
          strictBlocks: true,
          ...(isPruned && prunedSettings),
          // Without it, a liar can withhold the start of a pruned tree (docs/compatibility.md).
          ...(isPruned && faultModel === 'hybrid' && { hardened: true }),
        },
        mode: 'sync',
        rate: 50,
        safetyMs: 4000,
        faultRates: {
          reconfigure: random.pick([0, 0.1]),
          crash: random.pick([0, 0.05]),
          stop: random.pick([0, 0.05]),
          powerCut: random.pick([0, 0.05]),
          amnesia: random.pick([0, 0.03]),
          lostLedger: random.pick([0, 0, 0.03]),
          fullDisk: random.pick([0, 0, 0.03]),
          corruptBlock: random.pick([0, 0, 0.05]),
          cut: random.pick([0, 0.1]),
        },
      };
    },
    expectedEvents: ['proof verified', 'checkpoint verified'],
  },
  'lost-ledgers': {
    description: 'ledgers are lost or damaged, while keys change and most orderers prune',
    drawOverrides(random, faultModel) {
      const n = drawSize(random, faultModel, [4, 4, 4, 7], [3, 3, 5]);
      const [isPruned, proofs] = [random.chance(0.8), random.chance(0.3)];
      const retentions = Array.from({ length: n + 1 }, () => random.pick([0, 0, 30_000]));
      return {
        n,
        ...(random.chance(0.7) && { byzantine: noAttacks }),
        ...(isPruned && { retentionBytes: retentions }),
        settings: {
          ...(isPruned ? prunedSettings : smallWindows),
          strictBlocks: true,
          proofs,
          // Without it, the start of a pruned tree is lost with the ledgers of all but b orderers.
          ...(proofs && { hardened: true }),
        },
        mode: 'sync',
        travelMs: random.pick([0.1, 1, 10]),
        syncMs: random.pick([0.3, 3]),
        rate: 50,
        safetyMs: 6000,
        faultRates: {
          changeKey: random.pick([0.03, 0.1]),
          emptyLedger: random.pick([0.03, 0.1]),
          reconfigure: random.pick([0, 0.05]),
          lostLedger: random.pick([0, 0.05]),
          corruptBlock: random.pick([0, 0.1]),
          amnesia: random.pick([0, 0, 0.02]),
          crash: random.pick([0, 0.03]),
          cut: random.pick([0, 0.1]),
        },
      };
    },
    expectedEvents: [...stateTransferEvents, 'config: key', 'pruned blocks skipped'],
  },
  large: {
    description: '10 to 16 orderers, with Byzantine ones and all faults',
    drawOverrides: (random) => ({ n: random.pick([10, 13, 16]), rate: 5, safetyMs: 2000 }),
    expectedEvents: [...viewChangeEvents, ...fetchEvents],
  },
  largest: {
    description: '64 orderers, with Byzantine ones and all faults; a run takes minutes',
    drawOverrides: () => ({ n: consentersMax, rate: 2, safetyMs: 1000 }),
    expectedEvents: viewChangeEvents,
  },
  'wide-area': {
    description: 'orderers at four sites, with round trips of 70 to 280 ms, and all faults',
    drawOverrides: () => ({ sitesMs: [0, 35, 75, 140], travelMs: 10 }),
    expectedEvents: [...viewChangeEvents, ...fetchEvents],
  },
  'narrow-links': {
    description: 'links of 1 to 100 Mbit/s, large transactions at one orderer, and all faults',
    drawOverrides: (random) => {
      const drawRates = () => Array.from({ length: 4 }, () => random.pick([1, 20, 20, 100, 100]));
      return {
        linkRates: { up: drawRates(), down: drawRates() },
        largeLists: {
          ordererId: random.below(2),
          count: 1,
          dataBytes: random.pick([5000, 70_000]),
        },
      };
    },
    expectedEvents: [...viewChangeEvents, ...fetchEvents],
  },
} satisfies Readonly<Record<string, FaultProfile>>;

export type FaultProfileName = keyof typeof faultProfiles;
export type RunKind = FaultProfileName | Placement;

export function faultProfileOf(kind: RunKind): Omit<FaultProfile, 'description'> {
  return isPlacement(kind)
    ? {
        drawOverrides: (random, faultModel) => profileFor(kind, random, faultModel),
        faultModels: faultModelsOf(kind),
        expectedEvents: [],
      }
    : faultProfiles[kind];
}

/** Events that must occur in a batch of runs of this kind. Only PBFT has a fast path. */
export function expectedEventsOf(kind: RunKind, faultModel: FaultModelName): string[] {
  const { expectedEvents } = faultProfileOf(kind);
  return expectedEvents.filter((event) => faultModel === 'byzantine' || event !== fastEvent);
}
