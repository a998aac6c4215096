/**
 * The runs of the search: f orderers are Byzantine without a script (`adversary/`), or fail for good. A run
 * has one of four shapes, because each shape allows checks that the others do not.
 *
 * - Disturbed: links break and processes crash, too. Some runs prune, some have a second chain, and some a consortium.
 * - Undisturbed: the liars are the only fault, so a correct primary must keep its place.
 * - Timed: the same with default settings, so the latency of each envelope has a bound.
 * - Flooded: the liars only order sequences of their own, and the wait of each envelope has a bound.
 *
 * Disturbed and flooded runs combine pruning, keys in slow devices and a transparency log at random.
 */
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import { unscripted } from './adversary/adversary.ts';
import { counterCalls } from './adversary/counter-calls.ts';
import { drawFloods, drawMutations, type MutationScope } from './adversary/mutation.ts';
import { drawOrderPlan } from './adversary/order-plan.ts';
import { wireKindsOf } from './adversary/wire-codec.ts';
import { moveNames } from './consortium/faulty-member.ts';
import { consortiumProfile } from './consortium/simulated-consortium.ts';
import { protocolOf } from './fault-models.ts';
import { drawIncidents, type FaultRates, type Incident } from './faults.ts';
import { floodStartMs } from './flooded-run.ts';
import { servedKinds } from './public-chain.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { timedProfile } from './timed-run.ts';

/** Clients begin at 200 ms. */
const firstMutationMs = 200;
/** More than any run stores. */
const unlimitedBytes = 2 ** 40;

const primaryChances = { disturbed: 0.5, undisturbed: 0.2, timed: 0.5, flooded: 0.75 };

export function drawSearchProfile(
  random: SeededRandom,
  faultModel: FaultModelName,
): ProfileOverrides {
  const run = drawRun(random, faultModel);
  return faultModel === 'byzantine' && suitsConsortium(run) && random.below(3) === 1
    ? asConsortium(random, run)
    : run;
}

/** Only the flooded runs of the search. */
export function drawFloodedProfile(
  random: SeededRandom,
  faultModel: FaultModelName,
): ProfileOverrides {
  const run = drawRun(random, faultModel);
  return run.isFlooded ? run : drawFloodedProfile(random, faultModel);
}

/** Only those runs of the search that have a consortium. */
export function drawConsortiumProfile(random: SeededRandom): ProfileOverrides {
  const run = drawRun(random, 'byzantine');
  return suitsConsortium(run) ? asConsortium(random, run) : drawConsortiumProfile(random);
}

const suitsConsortium = ({ isUndisturbed, isTimed, otherChain, byzantine }: ProfileOverrides) =>
  !isUndisturbed && !isTimed && otherChain === undefined && byzantine!.size > 0;

function asConsortium(random: SeededRandom, run: ProfileOverrides): ProfileOverrides {
  const drawMove = () => ({ name: random.pick(moveNames), choice: random.below(60) });
  const memberMoves = Array.from({ length: 30 }, () =>
    Array.from({ length: random.below(4) }, drawMove),
  );
  const faultsOfOwner = ['reconfigure', 'changeKey', 'switchHardened'];
  const incidents = run.incidents!.filter(({ fault }) => !faultsOfOwner.includes(fault));
  return { ...run, ...consortiumProfile(run.settings), memberMoves, incidents };
}

function drawRun(random: SeededRandom, faultModel: FaultModelName): ProfileOverrides {
  const n = random.pick(
    faultModel === 'byzantine' ? [4, 4, 4, 4, 4, 4, 5, 6, 7] : [3, 3, 3, 3, 3, 3, 4, 5, 5, 7],
  );
  const { b } = faultModelOf(faultModel, n);
  const shapes = [
    'disturbed',
    'disturbed',
    'disturbed',
    'disturbed',
    'undisturbed',
    'undisturbed',
    'timed',
    'flooded',
    'flooded',
    'flooded',
  ] as const;
  const shape = b === 0 ? 'disturbed' : random.pick(shapes);
  const liarCount = shape === 'disturbed' && random.chance(0.15) ? random.below(b) : b;
  // The first primary can do most harm, except where the question is whether a backup can have it replaced.
  const first = random.chance(primaryChances[shape]) ? 0 : 1 + random.below(n - liarCount);
  const ordererIds = Array.from({ length: liarCount }, (_, i) => (first + i) % n);
  const byzantine = new Map(ordererIds.map((id) => [id, unscripted]));
  const drawPlans = (window: number, fromMs: number) =>
    ordererIds.map((ordererId) => drawOrderPlan(random, { ordererId, n, window, fromMs }));
  if (shape === 'flooded') {
    const run = drawFloodedRun(random, faultModel, n);
    const orderPlans = drawPlans(run.settings.window, floodStartMs + random.between(0, 2));
    return { ...run, byzantine, mutations: [], orderPlans };
  }
  const run =
    shape === 'timed'
      ? drawTimedRun(random, faultModel, n)
      : drawShortRun(random, faultModel, n, shape === 'disturbed');
  const hasFollowers = shape === 'disturbed';
  const wireKinds = wireKindsOf(protocolOf(faultModel));
  const scope: MutationScope = {
    n,
    ordererIds,
    kinds: [
      ...weighted(wireKinds, faultModel),
      ...(hasFollowers ? [...servedKinds, ...servedKinds] : []),
    ],
    callKinds: faultModel === 'hybrid' ? Object.keys(counterCalls) : [],
    fromMs: firstMutationMs,
    toMs: shape === 'timed' ? 1000 : run.safetyMs,
    shortCount: random.pick(shape === 'undisturbed' ? [0, 60, 60] : [0, 0, 30]),
    deathChance: shape === 'disturbed' ? 0.5 : 0.1,
    aimsAtTime: shape === 'timed',
  };
  return {
    ...run,
    n,
    byzantine,
    mutations: drawMutations(random, scope),
    orderPlans:
      shape === 'disturbed' && random.chance(0.3)
        ? drawPlans(run.settings.window, random.between(firstMutationMs, run.safetyMs))
        : [],
    floods:
      shape === 'undisturbed'
        ? drawFloods(random, { ...scope, kinds: weighted(wireKinds, faultModel) })
        : [],
  };
}

/** Most kinds of frames occur in few runs. The other lanes carry every transaction, and are drawn more often. */
function weighted(kinds: readonly string[], faultModel: FaultModelName): string[] {
  const frequent = [
    'push',
    'push',
    'attest',
    'payloadResponse',
    ...protocolOf(faultModel).otherKinds,
  ];
  return [...kinds, ...frequent, ...frequent];
}

function drawLargeLists(random: SeededRandom, n: number, chance: number) {
  const sizes = [{ count: 500 }, { count: 100 }, { count: 1, dataBytes: 200_000 }];
  return random.chance(chance) ? { ...random.pick(sizes), ordererId: random.below(n) } : undefined;
}

function drawTimedRun(random: SeededRandom, faultModel: FaultModelName, n: number) {
  const writers = random.pick(['anyone', 'listed'] as const);
  return { ...timedProfile(faultModel, n), writers, largeLists: drawLargeLists(random, n, 0.2) };
}

const retentions = [0, 0, 20_000, 60_000, unlimitedBytes];

/** The lists have one more entry, for a spare orderer. */
function drawFeatures(random: SeededRandom, n: number, isPruned: boolean, signMs: number[]) {
  const forEachOrderer = <T>(draw: () => T): T[] => Array.from({ length: n + 1 }, draw);
  const drawDevice = () => ({ signMs: random.pick(signMs), isSerial: random.chance(0.5) });
  return {
    retentionBytes: isPruned ? forEachOrderer(() => random.pick(retentions)) : undefined,
    keyDevices: random.chance(0.25)
      ? forEachOrderer(() => (random.chance(0.85) ? drawDevice() : null))
      : undefined,
  };
}

/** Small blocks, so that a flood can turn the duplicate window over. A block has room for a batch of each orderer. */
function drawFloodedRun(random: SeededRandom, faultModel: FaultModelName, n: number) {
  const timed = timedProfile(faultModel, n);
  const isPruned = random.chance(0.6);
  // A flood can make batches stale only with pruning. It may delay them for two windows, which must fit into the run.
  const window = random.pick(isPruned ? [8, 16, 16, 32, 256] : [16, 256, 256, 256]);
  const batchEnvelopesMax = random.pick([3, 5]);
  const blockEnvelopesMax = n * batchEnvelopesMax;
  return {
    ...timed,
    ...drawFeatures(random, n, isPruned, [1, 3, 10]),
    isFlooded: true,
    writers: random.pick(['anyone', 'listed'] as const),
    syncMs: random.pick([1, 2, 2, 4]),
    rate: n * random.pick([20, 20, 40]),
    safetyMs: floodStartMs + 1200,
    settings: {
      ...timed.settings,
      window,
      checkpointInterval: window / random.pick([2, 4]),
      depth: Math.min(16, window / random.pick([1, 2])),
      batchEnvelopesMax,
      blockEnvelopesMax,
      duplicateWindow: blockEnvelopesMax * random.pick([1, 1, 3, 16, 1000]),
      pruning: isPruned ? 'allowed' : 'forbidden',
      proofs: random.chance(0.25),
    },
  } as const;
}

/** Small windows, so that a run of a second or two crosses each of them. */
function drawShortRun(
  random: SeededRandom,
  faultModel: FaultModelName,
  n: number,
  isDisturbed: boolean,
) {
  const isPruned = isDisturbed && random.chance(0.3);
  const checkpointInterval = random.pick(isPruned ? [4] : [4, 4, 8, 16, 64]);
  const largeLists = drawLargeLists(random, n, isPruned ? 0 : 0.05);
  const batchEnvelopesMax = random.pick(largeLists ? [500] : [3, 10]);
  const blockEnvelopesMax = batchEnvelopesMax * random.pick(isPruned ? [1, 2] : [1, 2, 10, 10]);
  const strictBlocks = random.chance(0.9);
  const safetyMs = Math.round(random.between(isPruned ? 1500 : 700, isDisturbed ? 2500 : 1500));
  const otherChains = [
    'of another channel',
    strictBlocks ? 'of the same name' : undefined,
  ] as const;
  const common = {
    safetyMs,
    rate: largeLists ? 20 : random.pick(isPruned ? [50] : [20, 50, 100]),
    ...(largeLists && { largeLists, poolBytesMax: 2 ** 22 }),
    hasReaders: random.chance(0.5),
    mode: 'sync',
    // A liar that is banned for long tells few lies.
    banMs: random.pick([20, 20, 300]),
    ending: isDisturbed && random.chance(0.4) ? 'power cut' : 'silence',
    areClientsWaiting: random.chance(0.3),
    clocks: Array.from({ length: n }, () => Math.round(random.between(0, 500))),
    otherChain: random.chance(isDisturbed ? 0.25 : 0.1) ? random.pick(otherChains) : undefined,
    settings: {
      checkpointInterval,
      window: checkpointInterval * (isPruned ? 2 : random.pick([2, 4])),
      batchEnvelopesMax,
      ...(largeLists && { batchBytesMax: 2 ** 20 }),
      blockEnvelopesMax,
      referencesMax: random.pick([4, 64, 64]),
      duplicateWindow: blockEnvelopesMax * random.pick(isPruned ? [1, 2, 2, 30] : [1, 3, 100]),
      pruning: isPruned ? 'allowed' : 'forbidden',
      strictBlocks,
    },
  } as const;
  if (isDisturbed) {
    const incidents = drawDisturbances(random, faultModel, n, safetyMs, isPruned);
    const delays = { travelMs: random.pick([0.1, 1, 1, 10]), syncMs: random.pick([0.3, 3]) };
    const features = drawFeatures(random, n, isPruned, [1, 10, 10, 60]);
    // Without `hardened`, liars and lost ledgers can withhold the start of a pruned tree (docs/compatibility.md).
    const hasLog = strictBlocks && common.otherChain === undefined && random.chance(0.3);
    const isHardened = hasLog && isPruned;
    return {
      ...common,
      ...delays,
      ...features,
      settings: { ...common.settings, proofs: hasLog, ...(isHardened && { hardened: true }) },
      incidents: incidents.filter(({ fault }) => !isHardened || fault !== 'switchHardened'),
      ringLoss: random.pick([0, 0, 0, 0.05, 0.3]),
    };
  }
  const quiet = {
    travelMs: 1,
    syncMs: 1,
    ledgerMs: 5,
    readMs: 1,
    checkMs: 1,
    ringLoss: 0,
    wakeupLoss: 0,
  };
  const settings = { ...common.settings, uncertifiedBytesMax: 2 ** 20 };
  return { ...common, ...quiet, settings, incidents: [], isUndisturbed: true };
}

function drawDisturbances(
  random: SeededRandom,
  faultModel: FaultModelName,
  n: number,
  safetyMs: number,
  isPruned: boolean,
): Incident[] {
  const maybe = (chance: number, rate: number): number => (random.chance(chance) ? rate : 0);
  const faultRates: FaultRates = {
    crash: maybe(0.6, 0.12),
    stop: maybe(0.1, 0.05),
    powerCut: maybe(0.15, 0.05),
    freeze: maybe(0.3, 0.1),
    cut: maybe(0.4, 0.25),
    partition: maybe(0.3, 0.08),
    stall: maybe(0.3, 0.25),
    lost: maybe(0.9, 0.15),
    amnesia: maybe(isPruned ? 0.6 : 0.15, 0.1),
    lostLedger: maybe(0.15, 0.05),
    reconfigure: maybe(0.15, 0.1),
    switchHardened: maybe(0.15, 0.1),
    skippedTime: maybe(0.2, 0.15),
    forgedConfig: maybe(0.5, 0.4),
    hungKey: maybe(0.5, 0.1),
    emptyLedger: maybe(0.15, 0.05),
    changeKey: maybe(0.15, 0.1),
  };
  const { frameKinds } = protocolOf(faultModel).forger;
  // The moment after a message is a narrow one, which a random time seldom hits.
  const afterFrame = random.chance(0.4) ? random.pick(frameKinds) : undefined;
  return drawIncidents(random, { n, safetyMs, faultRates }).map((incident) => ({
    ...incident,
    durationMs: Math.ceil(incident.durationMs / random.pick([2, 2, 10, 100])),
    // Half of the lost journals go with the whole disk.
    ...(incident.fault === 'amnesia' && { dice: incident.dice * 0.4 }),
    ...(afterFrame !== undefined && random.chance(0.5) && { afterFrame }),
  }));
}
