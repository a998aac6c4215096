/** Snapshots of the disks of several orderers are restored, while one orderer is intact. */

import t from 'tap';
import { pbftStateOf } from '../support/pbft.ts';
import type { InjectedBug } from './injected-bugs.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { Scenario } from './scenario.ts';

const copies = [0, 1, 2];
const intact = 3;

/**
 * Restores the disks of three of four orderers to a state from before the last 30 envelopes. The messages
 * of `lateCopy` about these reach the intact orderer too late for its certificates. `earlyCopy` starts
 * five seconds before the others.
 */
async function restoreSnapshots(
  injectedBug: InjectedBug = {},
  { lateCopy, earlyCopy }: { lateCopy?: number; earlyCopy?: number } = {},
): Promise<Scenario> {
  const scenario = await Scenario.start({ injectedBug });
  scenario.submit(0, 10);
  await scenario.waitUntilCertified();
  await scenario.advance(500);
  const restores = copies.map((id) => scenario.orderers[id]!.storage.snapshot());
  if (lateCopy !== undefined) scenario.cluster.stallLink(lateCopy, intact, 1_000);
  for (let i = 0; i < 30; i++) {
    scenario.submit(i % 4);
    await scenario.advance(20);
  }
  await scenario.waitUntilCertified();
  await scenario.advance(500);
  for (const id of copies) scenario.cluster.faultyIds.add(id);
  for (const orderer of scenario.orderers) orderer.kill();
  for (const restore of restores) restore('image');
  if (earlyCopy !== undefined) {
    scenario.orderers[earlyCopy]!.start();
    await scenario.advance(5_000);
  }
  for (const orderer of scenario.orderers) if (orderer.id !== earlyCopy) orderer.start();
  return scenario;
}

t.test('restored snapshots: do not vote if one orderer has later blocks', async (t) => {
  const scenario = await restoreSnapshots();
  const { height } = scenario;
  await scenario.waitUntil('the copies are recognised', () =>
    copies.every((id) => scenario.orderers[id]!.channel?.consensus.recovering === true),
  );
  await new SimulatedAdministrator(scenario.cluster).findStoppedChannel();
  t.ok(copies.every((id) => scenario.heightOf(id) === height));
  t.notOk(scenario.replicaOf(intact).recovering);
});

t.test('restored snapshots: one that starts long before the others is recognised', async (t) => {
  const scenario = await restoreSnapshots({}, { earlyCopy: 0 });
  await scenario.advance(5_000);
  t.strictSame(
    scenario.orderers.map(({ channel }) => channel?.consensus.recovering),
    [true, true, true, false],
  );
});

t.test('two certified chains: the orderers report both, and the intact one runs on', async (t) => {
  // The copies cannot read the chain of the intact orderer, so they vote again.
  const unreadableChains: InjectedBug = {
    environment: (environment) => ({
      ...environment,
      remoteChains: { ...environment.remoteChains, addressesOf: () => [], addresses: () => [] },
    }),
  };
  // A state transfer asks the signers of a checkpoint, so the intact orderer must be one of them.
  const scenario = await restoreSnapshots(unreadableChains, { lateCopy: 2 });
  const { height } = scenario;
  // Nor do they get its blocks, in which they would find their own signatures, before they have others.
  for (const id of copies) scenario.cluster.disconnect(id, intact, 3_000);
  // The checker takes a conflict at a correct orderer for a failure.
  scenario.cluster.faultyIds.add(intact);
  await scenario.waitUntil('the orderers are up', () =>
    scenario.orderers.every(
      ({ channel }) => channel !== undefined && pbftStateOf(channel).ticks > 1,
    ),
  );
  // The intact orderer may find the conflict first, or the copies.
  const hasConflict = (): boolean =>
    scenario.orderers.some(({ channel }) => channel?.conflict !== undefined);
  for (let i = 0; !hasConflict() && i < 200; i++) {
    scenario.submit(copies[i % 3]!);
    await scenario.advance(50);
  }
  t.ok(hasConflict());
  await scenario.waitUntil(
    'evidence is found',
    () => (scenario.cluster.eventCounts.get('evidence') ?? 0) > 0,
  );
  t.ok(scenario.orderers[intact]!.channel);
  t.equal(scenario.heightOf(intact), height, 'it keeps its blocks');
});
