/**
 * A run that ends in an operator's restart. Clients submit among crashes, cuts and liars. Right after an answer
 * all orderers are killed, and so many lose their votes that no quorum is left. Then each answered transaction
 * must keep its place, or the restart must stop, name it, and change nothing.
 */
import { Failure } from '../../base/failure.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { SimulatedClients } from './clients.ts';
import { scheduleFaults } from './faults.ts';
import { SimulatedAdministrator, transactionsIn } from './operator-restart.ts';
import { verifyReceipts } from './receipts.ts';
import { restartLies } from './restart-lies.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { recover, startWorkload } from './simulate.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

export type RestartResult = {
  /** `kept`: an answered transaction was in no ledger. `unneeded`: all were. */
  readonly outcome: 'kept' | 'unneeded' | 'stopped' | 'failed';
  /** The failures of the run, or the reasons for which the restart stopped. */
  readonly details: readonly string[];
};

/** Lies of a primary and of backups, after which correct orderers have voted for different proposals. */
const attacks = {
  byzantine: ['B1', 'B1', 'B45', 'B47'],
  hybrid: ['B1', 'B1', 'B52'],
  crash: [],
} as const;

/** So small that a run prunes blocks, and that voted blocks leave the duplicate window. */
const pruned = {
  checkpointInterval: 4,
  window: 8,
  pruning: 'allowed',
  batchEnvelopesMax: 5,
  blockEnvelopesMax: 10,
  duplicateWindow: 10,
} as const;

function drawProfile(random: SeededRandom, faultModel: FaultModelName): ProfileOverrides {
  const n = random.pick(faultModel === 'byzantine' ? [4, 4, 5, 7] : [3, 3, 5]);
  const hasLiar = faultModel !== 'crash' && random.chance(0.4);
  return {
    ...{ faultModel, n, mode: 'sync', amnesiaMax: 0, clocks: Array(n).fill(0) },
    byzantine: new Map(
      hasLiar ? [[random.below(2), random.pick<string>(attacks[faultModel])]] : [],
    ),
    faultRates: {
      crash: random.between(0, 0.2),
      cut: random.between(0, 0.3),
      switchFastPath: 0.05,
    },
    safetyMs: random.between(400, 1_500),
    travelMs: random.pick([1, 10]),
    rate: random.pick([30, 200]),
    ...(random.chance(0.3) && { settings: pruned, retentionBytes: Array(n + 1).fill(0) }),
  };
}

export async function simulateRestart(
  seed: bigint,
  faultModel: FaultModelName,
  printLine?: (line: string) => void,
): Promise<RestartResult> {
  await undefined;
  const random = new SeededRandom(seed, 'restart');
  const profile = drawProfile(random, faultModel);
  const cluster = new SimulatedCluster(seed, { profile, ...(printLine && { printLine }) });
  const result = await runPhases(cluster, random).catch(
    ({ stack = '' }: Error): RestartResult => ({ outcome: 'failed', details: [stack] }),
  );
  return cluster.failures.length > 0 ? { outcome: 'failed', details: cluster.failures } : result;
}

async function runPhases(cluster: SimulatedCluster, random: SeededRandom): Promise<RestartResult> {
  const { orderers, checker, profile } = cluster;
  const clients = new SimulatedClients(cluster);
  for (const orderer of orderers) orderer.start();
  scheduleFaults(cluster);
  startWorkload(cluster, clients);
  await cluster.run(profile.safetyMs / 2);
  // A copy from before the first start is a new folder, which only the peers or the counter can tell.
  const restores = orderers.map(({ storage, channel }) =>
    channel === undefined ? () => storage.wipe() : storage.snapshot(),
  );
  await cluster.run(profile.safetyMs / 2);
  const answersBefore = checker.answeredPlaces.length;
  await cluster.run(5_000, () => checker.answeredPlaces.length > answersBefore, 0.1);
  loseVotes(cluster, random, restores);

  const administrator = new SimulatedAdministrator(cluster);
  const { config } = await administrator.findStoppedChannel();
  for (const liar of orderers.filter(({ isCorrect }) => !isCorrect))
    administrator.lies.set(liar.id, random.pick(Object.values(restartLies))(liar, clients));
  const heightOf = ({ channel }: SimulatedOrderer) => channel!.services.store.height;
  const height = heightOf(orderers[0]!);
  const unstored = checker.answeredPlaces.filter(({ number }) => number >= height);
  const plan = await administrator.restart().catch((error: Error) => {
    // Without `hardened`, a liar can make the command fail. That loses nothing.
    if (!(error instanceof Failure) || administrator.lies.size === 0 || config.settings.hardened)
      throw error;
  });
  if (plan === undefined) return { outcome: 'stopped', details: ['a liar has refused'] };
  if (plan.next === 'stop') {
    const named = transactionsIn(cluster, plan);
    const unnamed = unstored.find(
      ({ number, envelopeId }) => number >= heightOf(orderers[0]!) && !named.has(envelopeId),
    );
    if (unnamed) throw new Error(`the restart stopped, and did not name ${unnamed.envelopeId}`);
    if (
      !cluster.eventCounts.has('voted blocks kept') &&
      orderers.some((each) => heightOf(each) > height)
    )
      throw new Error('the restart stopped, and changed a ledger');
    return { outcome: 'stopped', details: plan.losses.map(({ why }) => why) };
  }
  // The checker requires each answered place, and each certified block, in all ledgers.
  await recover(cluster, clients);
  if (cluster.failures.length === 0) verifyReceipts(cluster);
  return { outcome: unstored.length > 0 ? 'kept' : 'unneeded', details: [] };
}

/**
 * Kills all orderers, and takes the votes of so many that no quorum is left. The correct orderer that has decided
 * the most stays intact, so all answers can be kept. The others that stay intact may lag, or have other votes.
 */
function loseVotes(
  cluster: SimulatedCluster,
  random: SeededRandom,
  restores: readonly ((method: 'files') => void)[],
): void {
  const { orderers, checker, profile } = cluster;
  const intact = orderers[checker.furthestOrderer] ?? orderers.find(({ isCorrect }) => isCorrect);
  const candidates = orderers.filter((orderer) => orderer !== intact);
  for (const orderer of orderers) orderer.kill(random.chance(0.5));
  const othersIntact = random.below(checker.quorum - 1);
  for (let i = 0; i < othersIntact; i++) candidates.splice(random.below(candidates.length), 1);
  for (const orderer of candidates) orderer.mayHaveAmnesia = true;
  for (const { id, storage, counter } of candidates) {
    // Pruned blocks cannot be fetched from the one intact orderer, so those runs keep their ledgers.
    const losses = [
      () => storage.disk.mount().remove('journal'),
      ...(profile.retentionBytes ? [] : [() => storage.wipe(), () => restores[id]!('files')]),
      ...(profile.faultModel === 'hybrid' ? [() => counter.loseState(0)] : []),
    ];
    void random.pick<() => unknown>(losses)();
  }
  // A restore takes time. Within one second, an orderer could repeat the number of an incarnation.
  for (const { id } of orderers) (profile.clocks as number[])[id]! += 10_000;
  cluster.endFaults();
  for (const orderer of orderers) orderer.start();
}
