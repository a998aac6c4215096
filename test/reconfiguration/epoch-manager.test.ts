/** Changes of the config in a cluster of orderers in one process, with all parts in memory. */
import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { versionGates } from '../../orderer/encoding/protocol-versions.ts';
import { recordKinds } from '../../orderer/encoding/record-kinds.ts';
import { unknownPeer } from '../../orderer/transport/transport.ts';
import { Auditor } from '../support/auditor.ts';
import { TestCluster, type TestOrderer } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;

async function startCluster(t: Test, n = 4): Promise<TestCluster> {
  const cluster = new TestCluster(n);
  t.teardown(() => cluster.close());
  for (let self = 0; self < n; self++) await cluster.start(self);
  return cluster;
}

/** A config update for the config of this orderer, signed by the administrator. */
function createUpdate(
  cluster: TestCluster,
  { channel }: TestOrderer,
  change: ConfigChange,
): Uint8Array {
  const { signer, creator } = cluster.client;
  return configUpdate(
    nodeCrypto,
    channel.epoch.configBlock,
    change,
    [{ identity: creator, signer }],
    {
      timestampMs: 0,
      nonce: randomBytes(24),
    },
  );
}

/** Verifies all blocks under their configs. Returns the hash of the newest header. */
async function audit(cluster: TestCluster, { store }: TestOrderer): Promise<string> {
  const auditor = new Auditor(nodeCrypto, cluster.genesisBlock);
  for (let number = 1; number < store.height; number++) {
    const found = await store.block(number);
    if (found.kind !== 'block') throw new Error(`block ${number}: ${found.kind}`);
    const fault = auditor.check(found.bytes);
    if (fault !== undefined) throw new Error(fault);
  }
  return Buffer.from(auditor.tip).toString('hex');
}

t.test('reconfiguration: settings change under load, and all requests succeed (U4)', async (t) => {
  const cluster = await startCluster(t);
  const orderers = cluster.orderers as TestOrderer[];
  const [first, second] = orderers as [TestOrderer, TestOrderer];
  const settings = { window: 16, checkpointInterval: 4, verify: 'all' } as const;
  const config = createUpdate(cluster, first, { settings });
  const lists = Array.from({ length: 40 }, (_, i) =>
    orderers[i % 4]!.channel.admission.submit(cluster.list(`a${i}`, `b${i}`), certified),
  );
  const changed = second.channel.admission.submit(encodeList([config]), certified);
  t.match((await changed)?.item(0), { kind: 'admitted', status: 'certified' });
  for (const answer of await Promise.all(lists))
    t.match(answer, { isComplete: true, admittedCount: 2 });
  await until(() => orderers.every(({ channel }) => channel.config.sequence === 1));
  const after = await first.channel.admission.submit(cluster.list('after'), certified);
  t.match(after?.item(0), { kind: 'admitted', status: 'certified' });
  t.match(first.channel.config.settings, settings);
  await until(() => new Set(orderers.map(({ store }) => store.height)).size === 1);
  const tips = await Promise.all(orderers.map((orderer) => audit(cluster, orderer)));
  t.equal(new Set(tips).size, 1);
});

/** Consenters with these ids. `key`: the orderer whose key a consenter gets. */
function members(cluster: TestCluster, ids: readonly number[], key = (id: number) => id) {
  return ids.map((id) => ({
    id,
    host: 'localhost',
    port: 8000 + id,
    mspId: 'OrdererMSP',
    identity: cluster.signers[key(id) - 1]!.publicKeyPem,
  }));
}

/** Submits a config update and waits until it is certified. */
async function change(t: Test, cluster: TestCluster, configChange: ConfigChange): Promise<void> {
  const [orderer] = cluster.orderers.filter((orderer) => (orderer?.epochs.self ?? -1) >= 0);
  const config = createUpdate(cluster, orderer as TestOrderer, configChange);
  const answer = await orderer?.channel.admission.submit(encodeList([config]), certified);
  t.match(answer?.item(0), { kind: 'admitted', status: 'certified' });
}

/** Expects that these orderers certify new envelopes, and that all running ones get them. */
async function expectProgress(
  t: Test,
  cluster: TestCluster,
  ids: readonly number[],
): Promise<void> {
  for (const id of ids) {
    const { channel } = cluster.orderers[id - 1] as TestOrderer;
    const answer = await channel.admission.submit(cluster.list(`by ${id}`), certified);
    t.match(answer?.item(0), { kind: 'admitted', status: 'certified' }, `orderer ${id}`);
  }
  const all = cluster.orderers.filter((orderer) => orderer !== undefined);
  await until(() => new Set(all.map(({ store }) => store.height)).size === 1);
  const tips = await Promise.all(all.map((orderer) => audit(cluster, orderer)));
  t.equal(new Set(tips).size, 1);
}

t.test('reconfiguration: orderers join, leave and are replaced (U4)', async (t) => {
  const cluster = new TestCluster(7, { consenters: 4 });
  t.teardown(() => cluster.close());
  for (const self of [0, 1, 2, 3, 4]) await cluster.start(self);
  await expectProgress(t, cluster, [1, 2, 3, 4]);
  const five = cluster.orderers[4] as TestOrderer;
  const refused = await five.channel.admission.submit(cluster.list('x'), certified);
  t.match(refused?.item(0), { code: 'not-a-consenter' }, 'an observer accepts no transactions');

  await change(t, cluster, { consenters: members(cluster, [1, 2, 3, 4, 5]) });
  await until(() => five.epochs.self === 4 && five.channel.consensus.peers[0]?.connected === true);
  await expectProgress(t, cluster, [1, 2, 3, 4, 5]);

  // Remove the first one: the positions of all others change.
  await change(t, cluster, { consenters: members(cluster, [2, 3, 4, 5]) });
  await until(() => cluster.orderers[0]?.epochs.self === -1);
  await expectProgress(t, cluster, [2, 3, 4, 5]);

  // Replace one that is down.
  cluster.crash(1);
  await cluster.start(5);
  await change(t, cluster, { consenters: members(cluster, [3, 4, 5, 6]) });
  await until(() => cluster.orderers[5]?.epochs.self === 3);
  await expectProgress(t, cluster, [3, 4, 5, 6]);

  // Change the key of one.
  const { signer } = (cluster.orderers[4] as TestOrderer).epochs.channel;
  const keys = members(cluster, [3, 4, 5, 6], (id) => (id === 5 ? 7 : id));
  await change(t, cluster, { consenters: keys });
  await until(() => cluster.orderers[4]?.epochs.channel.signer !== signer);
  await expectProgress(t, cluster, [3, 4, 5, 6]);
});

t.test('reconfiguration: journal records of an earlier epoch are void', async (t) => {
  const cluster = await startCluster(t);
  const [first] = cluster.orderers as [TestOrderer];
  await first.channel.admission.submit(cluster.list('before'), certified);
  // The old epoch has a long window, so its records stay in the journal for a while.
  await change(t, cluster, { settings: { window: 8, checkpointInterval: 4, depth: 4 } });
  const others = cluster.orderers.slice(1) as TestOrderer[];
  await until(() => others.every(({ channel }) => channel.config.sequence === 1));
  for (let i = 0; i < 20; i++)
    await first.channel.admission.submit(cluster.list('after'), certified);
  const kinds: number[] = [];
  cluster.crash(3).journal.reopen(({ kind }) => kinds.push(kind));
  const named = kinds.findIndex(
    (kind) => kind === recordKinds.epochStart || kind === recordKinds.epochRepeated,
  );
  t.ok(named === 0 || kinds[named] === recordKinds.epochStart, kinds.join(' '));
});

for (const [setting, protocolMin, settings] of [
  ['fastPath', 4, {}],
  ['strictBlocks', 9, { fastPath: true, faultModel: 'crash' }],
] as const)
  t.test(
    `version gate: ${setting} is switched on only while all orderers are known to support it`,
    async (t) => {
      const cluster = new TestCluster(4, { settings: { ...settings, strictBlocks: false } });
      t.teardown(() => cluster.close());
      for (const self of [0, 1, 2]) await cluster.start(self);
      const [first] = cluster.orderers as [TestOrderer];
      const switchOn = async () => {
        const config = createUpdate(cluster, first, { settings: { [setting]: true } });
        return (await first.channel.admission.submit(encodeList([config]), certified))?.item(0);
      };
      await until(() => [1, 2].every((peer) => first.transport.isConnected(peer)));
      t.match(await switchOn(), {
        code: 'config-invalid',
        why: /it: orderer 4 [\w ]*not connected$/,
      });

      await cluster.start(3);
      await until(() => first.transport.isConnected(3));
      const { restore } = t.capture(first.transport, 'peerInfo', (peer: number) => ({
        ...unknownPeer,
        protocol: peer === 1 ? protocolMin - 1 : protocolMin,
      }));
      t.match(await switchOn(), { why: /it: orderer 2 [\w ]*earlier version$/ });
      restore();
      t.match(await switchOn(), { kind: 'admitted', status: 'certified' });
    },
  );

t.test('reconfiguration: a 34th consenter needs the support of all orderers', async (t) => {
  const cluster = new TestCluster(34, { consenters: 33 });
  t.teardown(() => cluster.close());
  for (const self of [0, 1]) await cluster.start(self);
  const [first] = cluster.orderers as [TestOrderer];
  await until(() => first.transport.isConnected(1));
  t.capture(first.transport, 'peerInfo', () => ({ ...unknownPeer, protocol: 5 }));
  const consenters = members(
    cluster,
    cluster.signers.map((_, index) => index + 1),
  );
  const config = createUpdate(cluster, first, { consenters });
  const answer = await first.channel.admission.submit(encodeList([config]), certified);
  t.match(answer?.item(0), {
    why: /more than 33 consenters .*orderer 2 .*earlier version, orderer 3 .*not connected/,
  });
});

t.test('config: a duplicate window that would end version 0.5 waits for its upgrade', async (t) => {
  const cluster = new TestCluster(4);
  t.teardown(() => cluster.close());
  for (const self of [0, 1, 2]) await cluster.start(self);
  const [first] = cluster.orderers as [TestOrderer];
  await until(() => first.transport.isConnected(1) && first.transport.isConnected(2));
  const submit = async (duplicateWindow: number) => {
    const config = createUpdate(cluster, first, { settings: { duplicateWindow } });
    return (await first.channel.admission.submit(encodeList([config]), certified))?.item(0);
  };
  const { restore } = t.capture(first.transport, 'peerInfo', () => ({
    ...unknownPeer,
    protocol: 12,
  }));
  const largest = 2 ** 24 - first.channel.config.settings.blockEnvelopesMax;
  t.match(await submit(largest + 1), { why: /orderer 3 [\w ]*earlier version$/ });
  restore();
  t.match(await submit(largest + 1), { status: 'certified' }, 'an absent orderer does not count');
  await until(() => first.channel.config.sequence === 1 && first.transport.isConnected(1));
  t.capture(first.transport, 'peerInfo', () => ({ ...unknownPeer, protocol: 12 }));
  t.match(await submit(largest + 2), { status: 'certified' }, 'no liar blocks later changes');
});

t.test('version gate: the journal has the record of the newest one that is in force', async (t) => {
  const settings = {
    strictBlocks: true,
    fastPath: true,
    window: 8,
    checkpointInterval: 4,
    depth: 4,
  };
  const cluster = new TestCluster(4, { settings });
  t.teardown(() => cluster.close());
  for (const self of [0, 1, 2, 3]) await cluster.start(self);
  /** Restarts the last orderer. Returns the gates whose records its journal had in the newest epoch. */
  const findGates = async (): Promise<string[]> => {
    const crashed = cluster.crash(3);
    const kinds: number[] = [];
    const { journal } = crashed.journal.reopen(({ kind }) => kinds.push(kind));
    await cluster.start(3, { journal, store: crashed.store });
    const ofEpoch = kinds.slice(kinds.lastIndexOf(recordKinds.epochStart) + 1);
    return versionGates.flatMap(({ setting, recordKind }) =>
      ofEpoch.includes(recordKind) ? setting : [],
    );
  };
  await expectProgress(t, cluster, [1]);
  t.strictSame(await findGates(), ['strictBlocks'], 'in the epoch of block 0');
  await expectProgress(t, cluster, Array(20).fill(1));
  t.strictSame(await findGates(), ['strictBlocks'], 'after trims');
  for (const [sequence, setting, left] of [
    [1, 'strictBlocks', ['fastPath']],
    [2, 'fastPath', []],
  ] as const) {
    await change(t, cluster, { settings: { [setting]: false } });
    await until(() =>
      cluster.orderers.every((orderer) => orderer?.channel.config.sequence === sequence),
    );
    await expectProgress(t, cluster, Array(10).fill(1));
    t.strictSame(await findGates(), left, `without ${setting}`);
  }
});

t.test('reconfiguration: of two concurrent updates, one is rejected', async (t) => {
  const cluster = await startCluster(t);
  const [first, second] = cluster.orderers as [TestOrderer, TestOrderer];
  const updates = [{ window: 64 }, { window: 128 }].map((settings) =>
    createUpdate(cluster, first, { settings: { ...settings, checkpointInterval: 16 } }),
  ) as [Uint8Array, Uint8Array];
  const answers = await Promise.all(
    [first, second].map(({ channel }, i) =>
      channel.admission.submit(encodeList([updates[i] as Uint8Array]), certified),
    ),
  );
  const items = answers.map((answer) => answer?.item(0));
  const taken = items.filter((item) => item?.kind === 'admitted');
  t.match(taken, [{ status: 'certified' }]);
  t.match(
    items.filter((item) => item?.kind === 'rejected'),
    [{ code: 'config-outdated' }],
  );
});
