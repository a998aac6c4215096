/** Configs with hazards that reach the other orderers, and the first block of a channel. */
import t, { type Test } from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { timeOfBlock } from '../../../ledger/config/config.ts';
import { encodeList } from '../../../ledger/envelope.ts';
import { BlockVerifierPool } from '../../../orderer/verification/block-verifier-pool.ts';
import { until } from '../../support/until.ts';
import { FabricCluster, wrapPlan } from './fabric-cluster.ts';
import { machines, organisation, type Plan, planOf, withConsenter } from './fabric-plans.ts';

const rsa = {
  clientTlsCertificate: organisation.tlsAuthority.issueWithKey('orderer3.test', 'rsa'),
};

async function start(
  t: Test,
  plan: Plan,
  running: readonly number[],
  log?: (entry: object) => void,
) {
  const network = new FabricCluster(plan, log);
  t.teardown(() => network.cluster.close());
  for (const self of running) await network.cluster.start(self);
  return network;
}

/** Lets an orderer send a config to the others without any check, as a Byzantine one or an earlier version would. */
function propose(network: FabricCluster, self: number, plan: Plan, base = network.configAt(self)) {
  const { channel } = network.orderer(self);
  const { admission } = channel;
  // The only call that passes its dependencies to admission.
  const resume = t.capture(admission, 'resume', () => {});
  channel.takeOver(channel);
  const [dependencies] = resume.calls[0]!.args as Parameters<typeof admission.resume>;
  resume.restore();
  admission.resume({ ...dependencies, validateConfig: () => undefined });
  const list = encodeList([wrapPlan(base, plan, machines[self])]);
  return admission.submit(list, { wait: 'admitted', timeoutMs: 0 });
}

t.test('hazard: a config that one of four orderers proposes is not ordered', async (t) => {
  for (const [role, origin] of [
    ['primary', 0],
    ['backup', 3],
  ] as const) {
    const plan = planOf('raft', 4);
    const refusals = new Set<number>();
    const network = await start(t, plan, [0, 1, 2, 3], (entry) => {
      const { self, message, reason } = entry as { self: number; message: string; reason: string };
      if (message === 'config not valid' && reason === 'hazard') refusals.add(self);
    });
    void propose(network, origin, withConsenter(plan, 2, rsa));
    await until(() => refusals.size >= 3 || network.configAt(1).sequence > 0);
    for (const self of [1, origin]) t.equal(await network.transact(self), undefined, role);
    t.equal(network.configAt(1).sequence, 0, role);
    t.ok(network.orderer(1).transport.isConnected(origin), 'its origin is not banned');
  }
});

t.test('hazard: a chain with an RSA consenter opens, verifies, and is mended', async (t) => {
  // Three orderers tolerate no Byzantine one, and so trust each other's checks.
  const plan = planOf('raft', 3);
  const network = await start(t, plan, [0, 1, 2]);
  void propose(network, 0, withConsenter(plan, 2, rsa));
  await network.untilSequence(0, 1);
  for (const self of [0, 1]) await network.cluster.start(self, network.cluster.crash(self));
  await network.untilSequence(0, 1);
  t.strictSame(network.voters, [0, 1]);
  t.equal(await network.transact(1), undefined);
  t.match(await network.update(0, plan), { status: 200 });
  t.strictSame(network.voters, [0, 1, 2]);
  t.equal(await network.transact(2), undefined);
  await t.resolves(network.verify(2));
  // Orderers that catch up verify blocks in a thread, which reads the keys again.
  const verifier = new BlockVerifierPool();
  t.teardown(() => verifier.close());
  const { epochs, store } = network.orderer(0);
  const blocks = (await store.blocks(2, 9, 1 << 20)).map((block) => Uint8Array.from(block));
  t.match(await verifier.verify(epochs.configs.at(2), 2, blocks), {
    error: undefined,
    configBlocks: { length: 1 },
  });
});

t.test('order: a config that is invalid at its place is rejected by its origin', async (t) => {
  const plan = planOf('raft', 3);
  const network = await start(t, plan, [0, 1, 2]);
  const outdated = network.configAt(0);
  t.match(await network.update(0, planOf('raft', 2)), { status: 200 });
  const result = await propose(network, 0, planOf('raft', 2), outdated);
  const { pending } = result!.runs[0]!;
  await until(() => pending.progress === 'certified');
  t.strictSame([...pending.rejections.values()], ['config-outdated']);
  t.equal(await network.transact(0), undefined, 'the origin goes on');
  t.equal(network.configAt(0).sequence, 1);
});

t.test('quorum: a change of the consenters counts those that run', async (t) => {
  for (const kind of ['raft', 'BFT'] as const) {
    const network = await start(t, planOf(kind, 4), [0, 1, 2]);
    const info = /4 of the 5 .*must vote, .*: orderer4\.test:7050, orderer5\.test:7050$/;
    t.match(await network.update(0, planOf(kind, 5)), { status: 400, info });
    t.match(await network.update(0, withConsenter(planOf(kind, 4), 1, { port: 1 })), {
      status: 400,
    });
    t.match(await network.update(0, planOf(kind, 3)), { status: 200 });
  }
  const network = await start(t, planOf('BFT', 1), [0, 1, 2]);
  t.match(await network.update(0, planOf('BFT', 4)), { status: 200 }, 'new ones that run');
  t.equal(await network.transact(2), undefined);
});

t.test('migration: identities in the wrong order are refused', async (t) => {
  const plan = { ...planOf('raft', 3), isInMaintenance: true };
  const network = await start(t, plan, [0, 1, 2]);
  const consenters = plan.consenters.map((entry, at, all) => ({
    ...entry,
    identity: all.at(at - 1)!.identity,
  }));
  t.match(await network.update(1, { ...plan, kind: 'BFT', consenters }), {
    status: 400,
    info: /orderer2\.test:7050 .*its signcerts/,
  });
  t.match(await network.update(1, { ...plan, kind: 'BFT' }), { status: 200 });
});

t.test('first block: has a time if it is ordered before the first tick', async (t) => {
  const network = await start(t, planOf('raft', 1), []);
  const interval = t.capture(globalThis, 'setInterval', () => undefined);
  const beforeMs = Date.now();
  const { store } = await network.cluster.start(0);
  interval.restore();
  t.equal(await network.transact(0), undefined);
  const [block] = await store.blocks(1, 1, 1);
  t.ok(timeOfBlock(parseBlock(block!)!) >= beforeMs);
});

t.test('first block: a chain in which it has the time 0 verifies', async (t) => {
  for (const kind of ['raft', 'raft with identities', 'BFT'] as const) {
    const network = await start(t, planOf(kind, 1), []);
    const now = t.capture(Date, 'now', () => 0);
    const { store } = await network.cluster.start(0);
    await network.transact(0);
    now.restore();
    await network.transact(0);
    const [block] = await store.blocks(1, 1, 1);
    t.equal(timeOfBlock(parseBlock(block!)!), 0);
    await t.resolves(network.verify(0), kind);
  }
});
