/** Clusters of four orderers in one process, with transport, journal and store in memory. */

import t, { type Test } from 'tap';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { Channel } from '../../orderer/channel/channel.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { Auditor } from '../support/auditor.ts';
import { memoryStore } from '../support/memory-store.ts';
import { pbftStateOf } from '../support/pbft.ts';
import { TestCluster, type TestOrderer } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;

async function startCluster(t: Test, settings = {}): Promise<TestCluster> {
  const cluster = new TestCluster(4, { settings });
  t.teardown(() => cluster.close());
  for (let self = 0; self < 4; self++) await cluster.start(self);
  return cluster;
}

async function audit(cluster: TestCluster, self: number): Promise<string[]> {
  const auditor = new Auditor(nodeCrypto, cluster.genesisBlock);
  const store = cluster.orderers[self]?.store;
  const hashes: string[] = [];
  for (let number = 1; number < (store?.height ?? 0); number++) {
    const found = await store?.block(number);
    if (found?.kind !== 'block') throw new Error(`block ${number} of ${self}: ${found?.kind}`);
    const fault = auditor.check(found.bytes);
    if (fault !== undefined) throw new Error(fault);
    hashes.push(Buffer.from(auditor.tip).toString('hex'));
  }
  return hashes;
}

/** Waits until all orderers have the same height, and expects identical chains. */
async function agree(t: Test, cluster: TestCluster): Promise<void> {
  await until(() => new Set(cluster.orderers.map((orderer) => orderer?.store.height)).size === 1);
  const chains = await Promise.all([0, 1, 2, 3].map((self) => audit(cluster, self)));
  for (const chain of chains) t.strictSame(chain, chains[0]);
}

t.test('channel: the status of a peer does not outlast its connection', async (t) => {
  const { channel } = (await startCluster(t)).orderers[0] as TestOrderer;
  await until(() => channel.currentStatusOf(1) !== undefined);
  channel.onConnection(1, false);
  channel.onConnection(1, true);
  t.equal(channel.currentStatusOf(1), undefined, 'it may have lost its votes meanwhile');
  await until(() => channel.currentStatusOf(1) !== undefined);
});

t.test('channel: envelopes of all orderers are certified once, in one chain', async (t) => {
  const cluster = await startCluster(t);
  const lists = Array.from({ length: 12 }, (_, i) => cluster.list(`a${i}`, `b${i}`, `c${i}`));
  const answers = await Promise.all(
    lists.map((list, i) => cluster.orderers[i % 4]?.channel.admission.submit(list, certified)),
  );
  t.ok(answers.every((answer) => answer?.isComplete && answer.admittedCount === 3));
  await agree(t, cluster);
  t.equal(cluster.orderers[0]?.metrics.get('envelopes'), 36);
});

t.test('certifier: missing signatures of many blocks are fetched with few requests', async (t) => {
  const { onFrame } = Channel.prototype;
  let [areSignaturesLost, requests] = [true, 0];
  // The transport takes this method when an epoch starts.
  Channel.prototype.onFrame = function (peer, kind, bytes) {
    const { self } = this.consensus;
    const isSignature = kind === frameKinds.blockSignature;
    if (isSignature && areSignaturesLost && self === 0) return;
    if (isSignature && !areSignaturesLost && self === 1 && peer === 0 && bytes[8] === 1) requests++;
    onFrame.call(this, peer, kind, bytes);
  };
  t.teardown(() => {
    Channel.prototype.onFrame = onFrame;
  });
  const cluster = await startCluster(t);
  const [behind, other] = cluster.orderers as [TestOrderer, TestOrderer];
  const { channel, store } = behind;
  while (other.store.height <= 40)
    await other.channel.admission.submit(cluster.list('x'), certified);
  await until(() => pbftStateOf(channel).assembled === pbftStateOf(other.channel).assembled);
  t.equal(store.height, 1);
  areSignaturesLost = false;
  await until(() => store.height === other.store.height);
  t.ok(requests < 40, `${requests} requests`);
});

t.test('channel: an envelope submitted to all orderers is ordered once (S8)', async (t) => {
  const cluster = await startCluster(t);
  const list = encodeList([cluster.envelope('hello')]);
  const answers = await Promise.all(
    cluster.orderers.map((orderer) => orderer?.channel.admission.submit(list, certified)),
  );
  const places = answers.map((answer) => answer?.item(0));
  for (const place of places) t.match(place, { kind: 'admitted', place: { block: 1, index: 0 } });
  await until(() => cluster.orderers.every((orderer) => orderer?.store.height === 2));
});

t.test('channel: an envelope above the preferred block size is ordered', async (t) => {
  const cluster = await startCluster(t, { blockBytesPreferred: 1000 });
  const list = cluster.list('x'.repeat(5000));
  const answer = await cluster.orderers[0]?.channel.admission.submit(list, certified);
  t.ok(answer?.isComplete);
});

t.test('channel: of two envelopes with the same ID, only one is ordered', async (t) => {
  const cluster = await startCluster(t);
  const nonce = new Uint8Array(24).fill(5);
  const answers = await Promise.all(
    ['one', 'two'].map((data, self) =>
      cluster.orderers[self]?.channel.admission.submit(
        encodeList([cluster.envelope(data, nonce)]),
        certified,
      ),
    ),
  );
  const kinds = answers.map((answer) => answer?.item(0).kind).sort();
  t.strictSame(kinds, ['admitted', 'rejected']);
});

t.test('channel: a killed primary is replaced, and rejoins the same chain', async (t) => {
  const cluster = await startCluster(t);
  await cluster.orderers[1]?.channel.admission.submit(cluster.list('before'), certified);
  const kept = cluster.crash(0);
  const during = await cluster.orderers[1]?.channel.admission.submit(
    cluster.list('during'),
    certified,
  );
  t.equal(during?.isComplete, true);
  await cluster.start(0, kept);
  cluster.heal(0);
  const after = await cluster.orderers[0]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.equal(after?.isComplete, true);
  await agree(t, cluster);
});

t.test('recovery: the chain continues after a power failure of all orderers', async (t) => {
  const cluster = await startCluster(t);
  await cluster.orderers[2]?.channel.admission.submit(cluster.list('before'), certified);
  const kept = [0, 1, 2, 3].map((self) => cluster.crash(self));
  for (const [self, parts] of kept.entries()) await cluster.start(self, parts);
  for (const self of [0, 1, 2, 3]) cluster.heal(self);
  const after = await cluster.orderers[3]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.equal(after?.isComplete, true);
  await agree(t, cluster);
});

t.test('recovery: no batch is lost by a power failure long after a checkpoint', async (t) => {
  const cluster = await startCluster(t, {
    window: 32,
    checkpointInterval: 16,
    batchEnvelopesMax: 1,
  });
  const data = Array.from({ length: 14 }, (_, i) => `${i}`);
  for (let i = 0; i < 4; i++) {
    await cluster.orderers[1]?.channel.admission.submit(cluster.list(...data), certified);
  }
  t.equal(cluster.orderers[1]?.channel.consensus.lowWatermark, 0);
  const kept = [0, 1, 2, 3].map((self) => cluster.crash(self));
  for (const [self, parts] of kept.entries()) await cluster.start(self, parts);
  for (const self of [0, 1, 2, 3]) cluster.heal(self);
  const after = await cluster.orderers[3]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.equal(after?.isComplete, true);
});

t.test('catch-up: an orderer that missed many windows returns by state transfer', async (t) => {
  const cluster = await startCluster(t, { window: 16, checkpointInterval: 4, depth: 2 });
  const kept = cluster.crash(3);
  for (let i = 0; i < 40; i++) {
    await cluster.orderers[i % 3]?.channel.admission.submit(cluster.list(`${i}`), certified);
  }
  await cluster.start(3, kept);
  cluster.heal(3);
  const last = await cluster.orderers[3]?.channel.admission.submit(cluster.list('last'), certified);
  t.equal(last?.isComplete, true);
  await agree(t, cluster);
});

t.test('catch-up: an orderer can be stopped right after a state transfer', async (t) => {
  let stopped = (): void => {};
  const isStopped = new Promise<void>((resolve) => {
    stopped = resolve;
  });
  const log = ({ self = 0, message }: { self?: number; message?: string }): void => {
    const orderer = cluster.orderers[self];
    if (message !== 'caught up' || orderer === undefined) return;
    // As a ledger that is already closed.
    orderer.store.block = () => Promise.reject(new Error('it is closed'));
    orderer.epochs.close().then(stopped);
  };
  const cluster = new TestCluster(4, { settings: { window: 16, checkpointInterval: 4 }, log });
  t.teardown(() => cluster.close());
  for (let self = 0; self < 3; self++) await cluster.start(self);
  for (let i = 0; i < 20; i++) {
    await cluster.orderers[i % 3]?.channel.admission.submit(cluster.list(`${i}`), certified);
  }
  await cluster.start(3);
  await isStopped;
});

t.test('recovery: an orderer that lost its ledger fetches it again and keeps voting', async (t) => {
  const cluster = await startCluster(t, { window: 16, checkpointInterval: 4 });
  for (let i = 0; i < 9; i++) {
    await cluster.orderers[i % 4]?.channel.admission.submit(cluster.list(`${i}`), certified);
  }
  await until(() => (cluster.orderers[2]?.channel.consensus.lowWatermark ?? 0) >= 8);
  const { journal } = cluster.crash(2);
  await cluster.start(2, { journal, store: memoryStore(nodeCrypto) });
  cluster.heal(2);
  const after = await cluster.orderers[2]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.equal(after?.isComplete, true);
  t.equal(cluster.orderers[2]?.channel.consensus.recovering, false);
  await agree(t, cluster);
});

t.test('repair: damaged blocks are repaired from other orderers (H6)', async (t) => {
  const cluster = await startCluster(t);
  for (let i = 0; i < 5; i++) {
    await cluster.orderers[0]?.channel.admission.submit(cluster.list(`${i}`), certified);
  }
  await until(() => cluster.orderers.every((orderer) => orderer?.store.height === 6));
  const [one, two] = cluster.orderers;
  for (const number of [0, 2, 3]) one?.store.damage(number);
  two?.store.damage(3);
  t.match(await one?.store.block(3), { kind: 'damaged' });
  const isReadable = async (number: number) => (await one?.store.block(number))?.kind === 'block';
  await until(async () => (await isReadable(0)) && (await isReadable(2)) && (await isReadable(3)));
  t.strictSame(await audit(cluster, 0), await audit(cluster, 2));
});

t.test('repair: a start repairs damaged blocks that it needs before it continues', async (t) => {
  const cluster = await startCluster(t, { window: 16, checkpointInterval: 4 });
  for (let i = 0; i < 9; i++) {
    await cluster.orderers[i % 4]?.channel.admission.submit(cluster.list(`${i}`), certified);
  }
  await until(() => (cluster.orderers[3]?.channel.consensus.lowWatermark ?? 0) >= 8);
  const kept = cluster.crash(3);
  for (const number of [2, 3, 4]) kept.store.damage(number);
  await cluster.start(3, kept);
  cluster.heal(3);
  const after = await cluster.orderers[3]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.equal(after?.isComplete, true);
  await agree(t, cluster);
});

t.test(
  'recovery: an orderer with a damaged journal copies blocks, accepts transactions and does not vote',
  async (t) => {
    const cluster = await startCluster(t, { window: 16, checkpointInterval: 4 });
    for (let i = 0; i < 6; i++) {
      await cluster.orderers[i % 4]?.channel.admission.submit(cluster.list(`${i}`), certified);
    }
    const kept = cluster.crash(1);
    kept.journal.damage('a flipped byte');
    await cluster.start(1, kept);
    // Later its request for a new epoch may have been granted.
    t.equal(cluster.orderers[1]?.channel.consensus.recovering, true);
    cluster.heal(1);
    for (let i = 0; i < 6; i++) {
      await cluster.orderers[2]?.channel.admission.submit(cluster.list(`more ${i}`), certified);
    }
    await agree(t, cluster);
    const submitted = await cluster.orderers[1]?.channel.admission.submit(
      cluster.list('through it'),
      certified,
    );
    t.match(submitted?.item(0), { status: 'certified' });
  },
);

t.test('recovery: an orderer with a wrong key only copies blocks', async (t) => {
  const cluster = new TestCluster(4, { writers: [] });
  t.teardown(() => cluster.close());
  for (let self = 0; self < 4; self++) await cluster.start(self);
  const [origin, victim] = cluster.orderers as [TestOrderer, TestOrderer];
  await origin.channel.admission.submit(cluster.list('before'), certified);
  await agree(t, cluster);
  // Without a quorum the batch is not ordered. It stays in two journals.
  const others = [2, 3].map((self) => cluster.crash(self));
  const waiting = origin.channel.admission.submit(cluster.list('after'), certified);
  await until(() => victim.channel.isBusy);
  const kept = cluster.crash(1);
  cluster.signers[1] = generateSigner('ed25519').signer;
  await cluster.start(1, kept);
  for (const [i, other] of others.entries()) await cluster.start(2 + i, other);
  for (const self of [2, 3]) cluster.heal(self);
  t.ok((await waiting)?.isComplete);
  await agree(t, cluster);
});

t.test('channel: an error in a turn closes the channel, and is reported once', async (t) => {
  const { channel, epochs } = (await startCluster(t)).orderers[0] as TestOrderer;
  const flush = t.capture(epochs.channel.transport, 'flush', () => {
    throw new Error('broken');
  });
  // The cluster's `onFatal` throws the error again.
  t.throws(() => channel.turn(), /broken/);
  t.doesNotThrow(() => channel.turn());
  t.equal(flush().length, 1);
  flush.restore();
});
