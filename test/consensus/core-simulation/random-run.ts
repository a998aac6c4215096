/**
 * Random simulation runs, determined by a seed: first a phase with random faults, in which safety
 * is checked, then a fault-free phase, in which the correct replicas must order everything within a
 * time limit.
 */
import { faultModelOf } from '../../../ledger/fault-model.ts';
import type { ReplicaId } from '../../../orderer/consensus/types.ts';
import type { ByzantineStrategy } from './byzantine-strategy.ts';
import { type Settings, SimulatedCoreCluster } from './core-cluster.ts';
import { Random } from './random.ts';
import type { SimulatedReplica } from './simulated-replica.ts';
import type { Variant } from './variant.ts';

export type Outcome = {
  readonly decisions: number;
  /** Those of the correct replicas together, since their last start. */
  readonly fastDecisions: number;
  readonly views: number;
  readonly byzantine: readonly string[];
  /** Duration of the fault-free phase until everything was ordered, ms. */
  readonly settledMs: number;
};

type FaultScenario = (cluster: SimulatedCoreCluster, random: Random, variant: Variant) => void;

/** A run with all kinds of faults. Throws if a check fails; the message contains the seed. */
export function playRandomRun(seed: number, variant: Variant): Outcome {
  const random = new Random(seed ^ 0x5eed);
  const n = random.pick(variant.sizes);
  const { f } = faultModelOf(variant.model, n);
  const byzantineCount = random.below(f + 1);
  // A replica that forgot its votes counts as one of the f faulty ones.
  const hasAmnesia = random.chance(0.3) && byzantineCount < f;
  return run({ seed, n, variant }, random, byzantineCount, variant.strategies, (cluster) =>
    injectFaults(cluster, random, variant, hasAmnesia),
  );
}

/** A short run about view changes: votes reach only some replicas, and one replica is Byzantine. */
export function playViewChangeRun(seed: number, variant: Variant): Outcome {
  const random = new Random(seed ^ 0xd0e1);
  const { sizes, viewChangeStrategies } = variant;
  return run({ seed, n: sizes[0], variant }, random, 1, viewChangeStrategies, voteLossRounds);
}

function run(
  { seed, n, variant }: Pick<Settings, 'seed' | 'n' | 'variant'>,
  random: Random,
  byzantineCount: number,
  strategies: readonly ByzantineStrategy[],
  scenario: FaultScenario,
): Outcome {
  const checkpointInterval = random.pick([2, 4, 8]);
  const byzantine = new Map<ReplicaId, ByzantineStrategy>();
  const first = random.below(n);
  for (let i = 0; i < byzantineCount; i++) byzantine.set((first + i) % n, random.pick(strategies));
  const cluster = new SimulatedCoreCluster({
    n,
    seed,
    variant,
    window: checkpointInterval * random.pick([2, 4]),
    checkpointInterval,
    depth: random.pick([1, 4, 16]),
    viewTimeoutTicks: random.pick([1, 4, 15]),
    byzantine,
  });
  let settledMs: number;
  try {
    for (const { id } of cluster.replicas) cluster.start(id);
    scenario(cluster, random, variant);
    healNetwork(cluster);
    settledMs = runUntilSettled(cluster, random.chance(0.5));
  } catch (error) {
    throw new Error(`${variant.name}, seed ${seed}: ${(error as Error).message}`, { cause: error });
  }
  return {
    decisions: cluster.checker.decisions,
    fastDecisions: cluster.correct.reduce(
      (sum, { core }) => sum + cluster.driver.protocol.status(core!).fastDecisions,
      0,
    ),
    views: Math.max(...cluster.correct.map(({ core }) => core?.view ?? 0)),
    byzantine: [...byzantine.values()].map(({ name }) => name),
    settledMs,
  };
}

function dropMessages(
  { replicas, droppedKinds }: SimulatedCoreCluster,
  random: Random,
  selectedKinds: readonly string[],
  probability: number,
): void {
  for (const kind of selectedKinds) {
    for (const { id: to } of replicas) {
      if (!random.chance(probability)) continue;
      for (const { id: from } of replicas) droppedKinds.add(`${kind} ${from} ${to}`);
    }
  }
}

function voteLossRounds(cluster: SimulatedCoreCluster, random: Random, variant: Variant): void {
  const { orderKinds, otherKinds } = variant;
  for (let round = 1 + random.below(6); round > 0; round--) {
    cluster.droppedKinds.clear();
    dropMessages(cluster, random, orderKinds, random.pick([0.2, 0.5]));
    dropMessages(cluster, random, [...orderKinds, ...otherKinds], random.pick([0, 0, 0.2]));
    if (random.chance(0.8)) cluster.submit(random.below(cluster.replicas.length));
    cluster.run(20 + random.below(200));
  }
}

/** Delays, losses, partitions, pauses, crashes and power cuts, while batches are submitted. */
function injectFaults(
  cluster: SimulatedCoreCluster,
  random: Random,
  variant: Variant,
  hasAmnesia: boolean,
): void {
  const kinds = [...variant.orderKinds, ...variant.otherKinds];
  const { replicas } = cluster;
  const amnesiac = hasAmnesia ? cluster.correct[0] : undefined;
  cluster.delayMax = random.pick([1, 5, 20, 60]);
  cluster.lossProbability = random.pick([0, 0, 0.02, 0.2]);
  const [crashProbability, cutProbability] = [
    random.pick([0, 0.01, 0.05]),
    random.pick([0, 0.01, 0.05]),
  ];
  const dropProbability = random.pick([0, 0.1, 0.3]);
  const pauseProbability = random.pick([0, 0, 0.05]);
  const powerCutProbability = random.pick([0, 0, 0.02]);
  const configProbability = random.pick([0, 0, 0.2]);
  cluster.callCrashProbability = random.pick([0, 0, 0.03]);
  for (let i = random.below(150); i > 0; i--) {
    if (random.chance(0.5)) {
      const some = random.chance(0.1) ? random.below(replicas.length) : replicas.length;
      const origin = random.below(replicas.length);
      const reach = (replica: ReplicaId): boolean => replica === origin || replica < some;
      cluster.submit(origin, reach, random.chance(configProbability));
    }
    for (const { id, core } of replicas) {
      if (core !== undefined && random.chance(crashProbability)) {
        if (id === amnesiac?.id && random.chance(0.3)) amnesiac.loseJournal();
        else replicas[id]?.crash();
      }
      if (replicas[id]?.core === undefined && random.chance(0.2)) cluster.start(id);
    }
    if (random.chance(pauseProbability)) {
      (random.pick(replicas) as SimulatedReplica).pausedUntil = cluster.now + random.below(500);
    }
    if (random.chance(dropProbability)) dropMessages(cluster, random, [random.pick(kinds)], 0.6);
    else if (random.chance(0.1)) cluster.droppedKinds.clear();
    if (random.chance(cutProbability)) {
      const side = random.below(2 ** replicas.length);
      const isOnSide = (id: ReplicaId): boolean => Math.floor(side / 2 ** id) % 2 === 1;
      for (const a of replicas) {
        for (const b of replicas)
          if (isOnSide(a.id) && !isOnSide(b.id)) cluster.brokenLinks.add(`${a.id} ${b.id}`);
      }
    } else if (random.chance(0.05)) cluster.brokenLinks.clear();
    cluster.run(random.below(20) + 1);
    if (random.chance(i === 1 ? 0.2 : powerCutProbability))
      for (const replica of replicas) replica.crash();
  }
}

function healNetwork(cluster: SimulatedCoreCluster): void {
  cluster.brokenLinks.clear();
  cluster.droppedKinds.clear();
  cluster.lossProbability = 0;
  cluster.callCrashProbability = 0;
  cluster.isHealed = true;
  cluster.delayMax = 3;
  for (const replica of cluster.replicas) replica.pausedUntil = 0;
  for (const { id, core } of cluster.replicas) if (core === undefined) cluster.start(id);
}

/**
 * Runs until all correct replicas have ordered all their batches, and have all decisions that any of
 * them ever had. `isIdle`: no new batch helps them to it.
 */
function runUntilSettled(cluster: SimulatedCoreCluster, isIdle: boolean): number {
  const startedAt = cluster.now;
  const budgetMs = 60_000;
  const isEmpty = cluster.checker.lastDecided === 0;
  if (!isIdle || isEmpty) for (const { id } of cluster.correct) cluster.submit(id);
  // Let the batches arrive first: before that, nothing is left to order.
  cluster.run(10);
  if (cluster.run(budgetMs, () => cluster.isAllOrdered)) return cluster.now - startedAt;
  throw new Error(
    `not everything was ordered after ${budgetMs} ms; ${cluster.describePositions()}`,
  );
}
