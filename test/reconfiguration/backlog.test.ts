/** Readiness and readers of whole orderers in one process, while blocks are missing or work stalls. */
import t, { type Test } from 'tap';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { readinessChecks } from '../../orderer/api-adapter/readiness-checks.ts';
import { TestCluster, type TestOrderer } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;
const all = [0, 1, 2, 3];

async function startCluster(t: Test): Promise<TestCluster> {
  const cluster = new TestCluster(4);
  t.teardown(() => cluster.close());
  for (const self of all) await cluster.start(self);
  await until(() => cluster.orderers.every((orderer) => failedChecks(orderer!).length === 0));
  return cluster;
}

function failedChecks({ epochs, store }: TestOrderer): string[] {
  const dependencies = {
    epochs,
    store,
    readinessMonitor: { lagOf: () => 0 },
    journal: { waitMs: 0 },
  };
  const checks = readinessChecks(dependencies as unknown as ApiDependencies);
  return checks.flatMap(({ name, pass }) => (pass ? [] : [name]));
}

/** Lets a second pass in each tick until the condition holds. */
function passTimeUntil(cluster: TestCluster, isDone: () => boolean): Promise<void> {
  return until(() => {
    cluster.clockOffsetMs += 1_000;
    return isDone();
  });
}

t.test(
  'backlog: after a crash of all, none is ready before it has the certified blocks',
  async (t) => {
    const cluster = await startCluster(t);
    await cluster.orderers[1]!.channel.admission.submit(cluster.list('last'), certified);
    const kept = all.map((self) => cluster.crash(self));
    t.ok(
      kept.every(({ store }) => store.height < 2),
      'the block is in the journals only',
    );
    await cluster.start(0, kept[0]);
    const hasNewestBlocks = cluster.orderers[0]!.epochs.backlog.watch();
    t.notOk(hasNewestBlocks(), 'alone, an orderer cannot tell which blocks exist');
    for (const self of [1, 2, 3]) await cluster.start(self, kept[self]);
    for (const self of all) cluster.heal(self);
    const heightsWhenReady = new Map<TestOrderer, number>();
    await until(() => {
      for (const orderer of cluster.orderers as TestOrderer[])
        if (failedChecks(orderer).length === 0 && !heightsWhenReady.has(orderer))
          heightsWhenReady.set(orderer, orderer.store.height);
      return heightsWhenReady.size === all.length;
    });
    t.strictSame([...heightsWhenReady.values()], [2, 2, 2, 2]);
    await until(hasNewestBlocks);
  },
);

t.test('backlog: an orderer that was down is not ready before it has caught up', async (t) => {
  const cluster = await startCluster(t);
  const kept = cluster.crash(3);
  for (const data of ['a', 'b', 'c'])
    await cluster.orderers[1]!.channel.admission.submit(cluster.list(data), certified);
  const orderer = await cluster.start(3, kept);
  cluster.heal(3);
  await until(() => failedChecks(orderer).length === 0);
  t.equal(orderer.store.height, 4);
});

t.test('backlog: connected orderers that take no part are no quorum', async (t) => {
  const cluster = await startCluster(t);
  const orderer = cluster.orderers[0]!;
  for (const self of [2, 3]) cluster.orderers[self]!.channel.onConflict(1);
  void orderer.channel.admission.submit(cluster.list('waits'), { wait: 'admitted', timeoutMs: 0 });
  await until(() => orderer.channel.consensus.accepted === 1);
  const seen = new Set<string>();
  await passTimeUntil(cluster, () => {
    for (const name of failedChecks(orderer)) seen.add(name);
    return seen.has('quorum');
  });
  t.ok(seen.has('progress'), 'before their silence is noticed, the waiting transaction is');
});
