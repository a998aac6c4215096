/**
 * Shrinks a failing run: removes everything without which the run still fails in the same way.
 * Large parts come first, such as half of the incidents; single incidents and delays come last.
 */
import { faultModelOf } from '../../ledger/fault-model.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import type { Mutation } from './adversary/mutation.ts';
import type { OrderPlan } from './adversary/order-plan.ts';
import { failureKindOf, type SimulationCase } from './regression-case.ts';
import { drawProfile, type RunProfile } from './run-profile.ts';
import type { RunResult } from './simulate.ts';

type RunCase = (simulationCase: SimulationCase) => Promise<RunResult>;

/** Maximum number of runs in all, and of parallel runs. */
type ShrinkLimits = { readonly attemptsMax: number; readonly jobs: number };

export async function shrink(
  failing: SimulationCase,
  run: RunCase,
  { attemptsMax, jobs }: ShrinkLimits,
): Promise<SimulationCase> {
  let smallest = { ...failing, profile: expandProfile(failing) };
  const { failures } = await run(smallest);
  const failureKind = failureKindOf(failures[0] ?? '');
  let attemptsLeft = attemptsMax;
  search: while (attemptsLeft > 0) {
    const candidates = simplifications(smallest.profile).map((profile) => ({
      ...smallest,
      profile,
    }));
    for (let start = 0; start < candidates.length && attemptsLeft > 0; start += jobs) {
      const batch = candidates.slice(start, start + Math.min(jobs, attemptsLeft));
      attemptsLeft -= batch.length;
      const results = await Promise.all(batch.map(run));
      const failingIndex = results.findIndex(
        ({ failures: [failure = ''] }) => failureKindOf(failure) === failureKind,
      );
      if (failingIndex === -1) continue;
      smallest = batch[failingIndex] as typeof smallest;
      continue search;
    }
    break;
  }
  return smallest;
}

/**
 * Writes out everything that the seed determines, so that the case stays the same when the
 * simulator draws other values one day.
 */
function expandProfile({ seed, profile }: SimulationCase): RunProfile {
  return drawProfile(new SeededRandom(seed, 'profile'), profile);
}

/** Profiles with a little less in them, the largest reductions first. */
function simplifications(profile: RunProfile): RunProfile[] {
  const { n, byzantine, incidents, safetyMs, rate, clocks, mutations = [], floods = [] } = profile;
  const { orderPlans = [] } = profile;
  const withChange = (change: Partial<RunProfile>): RunProfile => ({ ...profile, ...change });
  const candidates = [
    ...sublistsOf(incidents).map((sublist) => withChange({ incidents: sublist })),
    ...sublistsOf(mutations).map((sublist) => withChange({ mutations: sublist })),
    ...sublistsOf(floods).map((sublist) => withChange({ floods: sublist })),
    ...sublistsOf(orderPlans).map((sublist) => withChange({ orderPlans: sublist })),
    ...orderPlans.flatMap((plan, i) =>
      simplerPlans(plan).map((simpler) => withChange({ orderPlans: orderPlans.with(i, simpler) })),
    ),
    withChange({ keyDevices: undefined }),
    withChange({ largeLists: undefined }),
    withChange({ otherChain: undefined }),
    withChange({ retentionBytes: undefined }),
    ...mutations.flatMap((mutation, i) =>
      simplerMutations(mutation).map((simpler) =>
        withChange({ mutations: mutations.with(i, simpler) }),
      ),
    ),
    ...sublistsOf([...byzantine]).map((sublist) => withChange({ byzantine: new Map(sublist) })),
    ...(profile.faultModel === 'byzantine' ? [4, 7, 10] : [3, 5, 7])
      // A mutation names its peers.
      .filter((fewer) => fewer < n && mutations.length + orderPlans.length === 0)
      .map((fewer) => withClusterSize(fewer, profile)),
  ];
  // The bounds of a timed run hold for its load and its delays.
  if (!profile.isTimed) {
    candidates.push(
      ...[safetyMs / 4, safetyMs / 2].map((ms) => withChange({ safetyMs: Math.ceil(ms) })),
      ...[rate / 4, rate / 2].map((lowerRate) => withChange({ rate: Math.ceil(lowerRate) })),
      withChange({ clocks: clocks.map(() => 0) }),
      ...(profile.ending === 'power cut' ? [withChange({ ending: 'silence' })] : []),
      ...simplerValues.map((change) => withChange(change)),
    );
  }
  const original = serialize(profile);
  return candidates.filter((candidate) => serialize(candidate) !== original);
}

function simplerMutations(mutation: Mutation): Mutation[] {
  const { kinds = [], forgery } = mutation;
  const simplerForgeries = [{ companions: [] }, { copies: 1 }, { changes: 0 }, { delayMs: 0 }];
  const changes: Partial<Mutation>[] = [
    { forgery: undefined },
    { aftermath: undefined },
    { isExclusive: undefined },
    ...kinds.map((kind) => ({ kinds: [kind] })),
    ...(forgery === undefined ? [] : simplerForgeries).map((change) => ({
      forgery: { ...forgery!, ...change },
    })),
  ];
  return changes.map((change) => ({ ...mutation, ...change }));
}

function simplerPlans(plan: OrderPlan): OrderPlan[] {
  const changes: Partial<OrderPlan>[] = [
    ...sublistsOf(plan.steps).map((steps) => ({ steps })),
    { voteLeadMs: undefined },
    { leftOutId: undefined },
    { hasSearchedNothing: undefined },
  ];
  return changes.map((change) => ({ ...plan, ...change }));
}

const simplerValues: readonly Partial<RunProfile>[] = [
  { writers: 'anyone' },
  { mode: 'sync' },
  { ringLoss: 0 },
  { travelMs: 1 },
  { syncMs: 1 },
  { ledgerMs: 1 },
  { readMs: 0 },
  { checkMs: 1 },
  { poolBytesMax: 2 ** 20 },
];

/** The list without each of its halves, its quarters, … and each of its items. */
function sublistsOf<T>(list: readonly T[]): T[][] {
  const sublists: T[][] = [];
  for (let size = list.length; size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let start = 0; start < list.length; start += size)
      sublists.push(list.toSpliced(start, size));
  }
  return sublists;
}

/** A smaller cluster. Faults and attacks of the removed orderers move to the remaining ones. */
function withClusterSize(n: number, profile: RunProfile): RunProfile {
  const placements = [...profile.byzantine].map(([id, name]) => [id % n, name] as const);
  const { f, b } = faultModelOf(profile.faultModel, n);
  const byzantine = new Map(placements.slice(0, b));
  return {
    ...profile,
    n,
    byzantine,
    amnesiaMax: Math.min(profile.amnesiaMax, f - byzantine.size),
    incidents: profile.incidents.map((incident) => ({
      ...incident,
      ordererId: incident.ordererId % n,
    })),
    clocks: profile.clocks.slice(0, n),
  };
}

const serialize = (profile: RunProfile): string =>
  JSON.stringify({ ...profile, byzantine: [...profile.byzantine] });
