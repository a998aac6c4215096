/** Orderers in the fault models `crash` and `hybrid` lose journals and counters, in one process. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { approveRestart, operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { counterStatus } from '../../orderer/api-adapter/counter-status.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { collectMetrics } from '../../orderer/api-adapter/prometheus-metrics.ts';
import { readinessChecks } from '../../orderer/api-adapter/readiness-checks.ts';
import { recordKinds } from '../../orderer/encoding/record-kinds.ts';
import { hasVotingQuorum } from '../../orderer/reconfiguration/observer-mode.ts';
import { unknownPeer } from '../../orderer/transport/transport.ts';
import { createCounter, entryOf } from '../support/memory-counter.ts';
import { TestCluster } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 20_000 } as const;
const all = [0, 1, 2];

async function startCluster(t: Test, faultModel: FaultModelName, n = 3) {
  const logs: { self: number; message: string; why?: string }[] = [];
  const log = (entry: object) => logs.push(entry as (typeof logs)[number]);
  const cluster = new TestCluster(n, { settings: { faultModel }, log });
  t.teardown(() => cluster.close());
  for (let self = 0; self < n; self++) await cluster.start(self);
  const at = (self: number) => cluster.orderers[self]!;
  const submit = async (self: number, list = cluster.list('data')) =>
    (await at(self).channel.admission.submit(list, certified))?.item(0);
  const sources = (self: number) =>
    ({
      ...at(self),
      readinessMonitor: { lagOf: () => 0 },
      evidence: { list: [] },
    }) as unknown as ApiDependencies;
  const failures = (self: number) => readinessChecks(sources(self)).filter(({ pass }) => !pass);
  const network = {
    cluster,
    at,
    submit,
    sources,
    failures,
    /** The cause in the first log line with this message. */
    logged: (self: number, message: string) =>
      logs.find((entry) => entry.self === self && entry.message === message)?.why,
    whenReady: (...selves: number[]) =>
      until(() => selves.every((self) => failures(self).length === 0)),
    whenInEpoch: (sequence: number) =>
      until(() => all.every((self) => at(self).channel.config.sequence === sequence)),
    update(self: number, change: ConfigChange) {
      const administrator = { identity: cluster.client.creator, signer: cluster.client.signer };
      const options = {
        timestampMs: Date.now(),
        nonce: crypto.getRandomValues(new Uint8Array(24)),
      };
      const { configBlock } = at(self).channel.epoch;
      const update = configUpdate(nodeCrypto, configBlock, change, [administrator], options);
      return submit(self, encodeList([update]));
    },
    /** The consenters, each with the counter that runs at its orderer. */
    withPresentCounters: () =>
      at(0).channel.config.consenters.map((consenter, self) => ({
        ...consenter,
        counter: entryOf(cluster.sockets[self]!.counter!),
      })),
    async restart(self: number, { losesJournal = false } = {}) {
      const kept = cluster.crash(self);
      if (losesJournal) kept.journal.damage('damaged by the test');
      await cluster.start(self, kept);
      cluster.heal(self);
    },
    /** As after a lost, damaged or copied file: the key stays. */
    loseCounterState(self: number) {
      const socket = cluster.sockets[self]!;
      socket.counter!.call({ kind: 'renew' });
      socket.listen(socket.counter);
    },
    /** Orders a transaction for which all orderers but one must vote. */
    async expectOrderWithout(absent: number) {
      cluster.crash(absent);
      t.match(await submit((absent + 1) % n), { status: 'certified' });
    },
  };
  t.match(await submit(n - 1), { status: 'certified' });
  await until(() => cluster.orderers.every((orderer) => orderer?.store.durableHeight === 2));
  return network;
}

for (const model of ['crash', 'hybrid'] as const) {
  t.test(`${model}: a single orderer orders, also after a restart`, async (t) => {
    const { restart, submit, whenReady } = await startCluster(t, model, 1);
    await restart(0);
    await whenReady(0);
    t.match(await submit(0), { status: 'certified', place: { block: 2 } });
  });

  t.test(`${model}: an orderer with a lost journal votes again in a new epoch`, async (t) => {
    const { cluster, at, restart, whenReady, expectOrderWithout } = await startCluster(t, model);
    await restart(1, { losesJournal: true });
    t.ok(at(1).channel.consensus.recovering);
    await whenReady(1);
    t.equal(at(1).channel.config.sequence, 1);
    const renewals = cluster.sockets[1]!.calls.filter((kind) => kind === 'renew');
    t.equal(renewals.length, model === 'hybrid' ? 1 : 0);
    await expectOrderWithout(2);
  });

  t.test(`${model}: after two losses, the administrators restart the channel`, async (t) => {
    const network = await startCluster(t, model);
    const { cluster, at } = network;
    const { signer } = cluster.client;
    await Promise.all([0, 1].map((self) => network.restart(self, { losesJournal: true })));
    if (model === 'hybrid') network.loseCounterState(1);
    await until(() => all.every((self) => !hasVotingQuorum(at(self).channel)));
    const newest = (await at(2).store.blocks(1, 1, 1))[0]!;
    const blockWith = (change = {}) =>
      operatorRestartBlock(nodeCrypto, at(2).channel.config, newest, [{ id: 1, signer }], change);
    const announce = (self: number, block: Uint8Array) => {
      const { restart } = at(self).epochs;
      return restart.announce(block, approveRestart(nodeCrypto, signer, block, restart.challenge));
    };
    if (model === 'hybrid') {
      await until(() => network.logged(1, 'counter renewed') !== undefined);
      t.match(await announce(1, blockWith()), /lists the counter .* whose counter/);
    }
    const block = blockWith(
      (model === 'hybrid' && { consenters: network.withPresentCounters() }) || {},
    );
    for (const self of all) t.equal(await announce(self, block), undefined);
    t.equal(await at(0).epochs.restart.append([block]), undefined);
    await network.whenReady(...all);
    t.equal(at(0).channel.config.sequence, 1);
    for (const self of [0, 2]) t.notOk(cluster.sockets[self]!.calls.includes('renew'));
    await network.expectOrderWithout(2);
  });
}

t.test('hybrid: a counter that lost its state is renewed and listed again', async (t) => {
  const network = await startCluster(t, 'hybrid');
  network.loseCounterState(0);
  await network.whenInEpoch(1);
  await network.whenReady(...all);
  t.match(network.logged(0, 'counter renewed'), /another instance than/);
  t.same(network.at(1).channel.config.consenters, network.withPresentCounters());
  await network.expectOrderWithout(1);
});

t.test('hybrid: the status marks an instance that is about to be renewed', async (t) => {
  const network = await startCluster(t, 'hybrid');
  const statusOf = (self: number) => counterStatus(network.at(self).epochs);
  // Without a quorum, an administrator's restart block lists what the status shows.
  for (const self of [1, 2]) network.cluster.crash(self);
  t.notOk(statusOf(0).isPending);
  network.loseCounterState(0);
  const settled = new Set<string | undefined>();
  for (let turnsAfter = 0; turnsAfter < 10; await nextTurn()) {
    const { instance, isPending } = statusOf(0);
    if (network.at(0).channel.consensus.recovering && !isPending) settled.add(instance);
    if (network.logged(0, 'counter renewed') !== undefined) turnsAfter++;
  }
  t.strictSame([...settled], [statusOf(0).instance]);
});

t.test(
  'hybrid: a journal without the chain of the counter’s vote leads to a renewal',
  async (t) => {
    const network = await startCluster(t, 'hybrid');
    const { cluster } = network;
    // The history check finds nothing: the orderer's last block is in the ledger.
    const { store } = cluster.crash(1);
    await cluster.start(1, { store });
    cluster.heal(1);
    await network.whenInEpoch(1);
    // The peers may report its votes before the counter does.
    t.match(network.logged(1, 'counter renewed'), /journal|votes .*has lost/);
    await network.whenReady(1);
    await network.expectOrderWithout(0);
  },
);

t.test('hybrid: an absent counter, or one with another key, changes nothing', async (t) => {
  const network = await startCluster(t, 'hybrid');
  const { cluster, failures } = network;
  const socket = cluster.sockets[1]!;
  const listed = socket.counter;
  const reachable = () =>
    collectMetrics(network.sources(1)).find(({ name }) => name === 'verbatim_counter_reachable');
  t.match(reachable(), { values: [{ value: 1 }] });
  socket.listen(undefined);
  await network.restart(1);
  t.match(failures(1)[0], { name: 'counter', observed: 'unreachable', hint: /no process listens/ });
  t.match(reachable(), { values: [{ value: 0 }] });
  t.match(await network.submit(1), { status: 'certified' }, 'it follows the others');
  await until(() => network.logged(1, 'counter not usable') !== undefined);
  const quorumHint = () =>
    readinessChecks(network.sources(0)).find(({ name }) => name === 'quorum')?.hint;
  await until(() => /2 cannot use its counter/.test(quorumHint() ?? ''));

  const callCount = socket.calls.length;
  socket.listen(cluster.sockets[2]!.counter);
  t.match(failures(1)[0], { name: 'counter', hint: /has the key .*, and the config lists/ });
  t.match(await network.submit(1), { status: 'certified' });
  t.equal(socket.calls.length, callCount, 'the counter of another orderer is not called');

  socket.listen(listed);
  await network.whenReady(1);
  await network.expectOrderWithout(0);
  t.equal(network.at(1).channel.config.sequence, 0);
});

t.test('hybrid: a counter with a new key votes once a config update lists it', async (t) => {
  const network = await startCluster(t, 'hybrid');
  network.cluster.sockets[2]!.listen(createCounter('main'));
  const consenters = network.withPresentCounters();
  t.match(await network.update(0, { consenters }), { status: 'certified' });
  await network.whenInEpoch(1);
  await network.whenReady(...all);
  await network.expectOrderWithout(0);
});

t.test('fault models: a change needs all versions and the own counter to fit', async (t) => {
  const network = await startCluster(t, 'byzantine');
  const { cluster, at, update } = network;
  const toHybrid = {
    settings: { faultModel: 'hybrid' },
    consenters: network.withPresentCounters(),
  } as const;
  const { restore } = t.capture(at(0).transport, 'peerInfo', () => ({
    ...unknownPeer,
    protocol: 4,
  }));
  t.match(await update(0, toHybrid), {
    why: /faultModel .*to hybrid.* earlier version/,
  });
  restore();
  const socket = cluster.sockets[0]!;
  const listed = socket.counter;
  socket.listen(undefined);
  t.match(await update(0, toHybrid), { code: 'config-invalid', why: /is unreachable/ });
  socket.listen(createCounter('main'));
  t.match(await update(0, toHybrid), { code: 'config-invalid', why: /whose counter is/ });
  socket.listen(listed);
  t.strictSame(socket.calls, [], 'no other model calls the counter');
  const { registerCount } = at(0).channel.epoch.board;
  t.match(await update(0, toHybrid), { status: 'certified' });
  await network.whenInEpoch(1);
  const { board } = at(0).channel.epoch;
  t.equal(board.registerCount, registerCount, 'so an earlier version learns why it is refused');
  t.match(await network.submit(1), { status: 'certified' });
  const kinds: number[] = [];
  cluster.crash(2).journal.reopen(({ kind }) => kinds.push(kind));
  t.ok(kinds.lastIndexOf(recordKinds.faultModel) > kinds.lastIndexOf(recordKinds.epochStart));
});
