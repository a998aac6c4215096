/** The limits of a gateway: they are far above what users bring, visible, and fair among addresses. */
import t from 'tap';
import { Admission } from '../../coordination/gateway/admission.ts';
import { EnclosedReads } from '../../coordination/gateway/enclosed-reads.ts';
import { PathTrie } from '../../coordination/gateway/path-trie.ts';
import { Turns } from '../../coordination/gateway/turns.ts';
import { outstandingOf } from '../../coordination/gateway/view.ts';
import { isInSubtree } from '../../coordination/wire/paths.ts';
import { codes, opcodes, watchModes, xids } from '../../coordination/wire/protocol.ts';
import { writeText } from '../../ledger/coordination/jute.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { until } from '../support/until.ts';
import { jute, RawClient, sendWord } from './raw-client.ts';
import { connectClient, startGateway } from './service.ts';

/** As a client sets its watches on missing nodes again after a lost connection. */
function setWatches(client: RawClient, prefix: string, count: number) {
  const paths = Array.from({ length: count }, (_, i) => `${prefix}/${i}`);
  return client.request(opcodes.setWatches, jute().long(0).int(0).list(paths, writeText).int(0));
}

async function connectFrom(port: number, address: string): Promise<RawClient> {
  const client = new RawClient(port, address);
  await client.handshake();
  return client;
}

t.test('gateway: one connection may have the watches of a large cache', async (t) => {
  const { port } = await startGateway(t);
  const client = await RawClient.connect(port);
  for (const prefix of ['/a', '/b', '/c'])
    t.equal((await setWatches(client, prefix, 50_000)).code, codes.ok);
  t.equal(
    await sendWord(port, 'wchs'),
    '1 connections watching 150000 paths\nTotal watches:150000\n',
  );
  t.match(await sendWord(port, 'wchc'), /\n.*too long.*\n$/);
});

t.test(
  'gateway: at the limit of watches, the address with the most loses a connection',
  async (t) => {
    const { port, logged, gateway } = await startGateway(t, undefined, { watchBytesMax: 1 << 20 });
    const many = await Promise.all([1, 2, 3].map(() => connectFrom(port, '127.0.0.2')));
    for (const [i, client] of many.entries()) await setWatches(client, '/many', 700 + i);
    const cache = await RawClient.connect(port);
    t.equal((await setWatches(cache, '/cache', 1_200)).code, codes.ok);
    await many[2]!.closed;
    t.match(logged, [{ limit: 'watch_bytes', client: '127.0.0.2', remedy: /--max-watch-bytes/ }]);
    await t.rejects(setWatches(cache, '/more', 5_000), /closed/, 'no reply hides the lost watches');
    t.equal(gateway.view.limitLog.counts.get('watch_bytes'), 2);
    t.equal(gateway.view.watches.count, 700 + 701, 'a closed connection keeps no watches');
  },
);

t.test('gateway: the events of one block cannot exceed the memory for replies', async (t) => {
  const bufferedBytesMax = 1 << 20;
  const started = await startGateway(t, undefined, { bufferedBytesMax });
  const watchers = await Promise.all(
    Array.from({ length: 20 }, () => RawClient.connect(started.port)),
  );
  for (const watcher of watchers)
    await watcher.request(opcodes.addWatch, jute().text('/').int(watchModes.recursive));
  const writer = await connectClient(t, [started]);
  await writer.transaction(
    Array.from({ length: 100 }, (_, i) => ({ create: `/${i}`.padEnd(2_000, 'x') })),
  );
  const closedCount = started.gateway.view.limitLog.counts.get('buffered_bytes')!;
  t.ok(closedCount >= 15 && closedCount < 20, 'each watcher has 200 kB of events');
  t.ok(started.gateway.view.buffers.bytes <= bufferedBytesMax);
});

t.test('gateway: an address that fills it with sessions does not lock out others', async (t) => {
  const { port, logged } = await startGateway(t, undefined, { connectionsMax: 4 });
  const many: RawClient[] = [];
  for (let i = 0; i < 5; i++) many.push(await connectFrom(port, '127.0.0.2'));
  t.equal(many[4]!.response, undefined);
  t.match(logged, [{ limit: 'connections', client: '127.0.0.2' }]);
  t.equal(await sendWord(port, 'ruok'), 'imok');
  const others: RawClient[] = [];
  for (let i = 0; i < 3; i++) others.push(await RawClient.connect(port));
  t.strictSame(
    others.map(({ response }) => response !== undefined),
    [true, true, false],
  );
  await Promise.all([many[0]!.closed, many[1]!.closed]);
});

t.test('gateway: the connections and the abandoned sessions of an address are bounded', (t) => {
  const admission = new Admission({ all: 10, perAddress: 1 });
  const applicant = (network: string) => ({ network, socket: {} as never, closeAtLimit() {} });
  t.equal(admission.admit(applicant('a'), true), undefined);
  t.equal(admission.admit(applicant('a'), true), 'connections_per_address');
  for (let session = 1; session <= 10_000; session++) admission.onSessionOpened(session, 'b');
  t.equal(admission.admit(applicant('b'), true), 'sessions_per_address');
  admission.onSessionEnd(1);
  t.equal(admission.admit(applicant('b'), true), undefined);
  t.end();
});

t.test('gateway: busy connections share one slice in each round of the event loop', async (t) => {
  const turns = new Turns();
  const order: number[] = [];
  const busy = Array.from({ length: 4 }, (_, id) => ({
    requests: 2,
    serve() {
      const turn = turns.begin(this);
      for (; this.requests > 0 && turn.allows(true); this.requests--) {
        order.push(id);
        while (turn.nowMs - turn.startedAtMs < 11) turn.nowMs = performance.now();
      }
      turns.end(this, turn);
    },
  }));
  for (const connection of busy) connection.serve();
  t.strictSame(order, [0]);
  t.ok(turns.begin({ serve() {} }).allows(false), 'a cheap request does not wait');
  await until(() => order.length === 8);
  t.strictSame(order, [0, 0, 1, 2, 3, 1, 2, 3]);
});

t.test('gateway: replies to a client that does not read wait in one buffer', async (t) => {
  const started = await startGateway(t);
  const bystander = await connectClient(t, [started]);
  await bystander.create('/large', 'x'.repeat(200_000));
  const slow = await RawClient.connect(started.port);
  const { socket } = [...started.gateway.view.connections].at(-1)!;
  const awaitRead = async (opcode: number, body = jute()): Promise<void> => {
    const before = socket.bytesRead;
    slow.send(opcode, body);
    await until(() => socket.bytesRead > before);
  };
  slow.socket.pause();
  while (socket.writableLength === 0)
    await awaitRead(opcodes.getData, jute().text('/large').bool(false));
  const waitingBytes = socket.writableLength;
  for (let i = 0; i < 20; i++) await awaitRead(opcodes.whoAmI);
  t.ok(socket.writableLength <= waitingBytes, 'Node has got no further write');
  slow.socket.resume();
  slow.send(opcodes.ping, jute(), xids.ping);
  while ((await slow.reply()).xid !== xids.ping);
});

t.test('gateway: the reads between the writes of all clients are bounded together', (t) => {
  const total = { bytes: 0 };
  const clients = Array.from({ length: 20 }, () => new EnclosedReads(total));
  const passed = clients.filter((client) => {
    const isFirstPassed = client.addWrite(10);
    client.addRead(1 << 20);
    return isFirstPassed && client.addWrite(10);
  });
  t.equal(passed.length, 16);
  clients[0]!.reset();
  t.ok(clients[19]!.addWrite(10));
  t.end();
});

t.test('gateway: answers pings while a large request is being ordered', async (t) => {
  const { port, chain, gateway } = await startGateway(t);
  const { state } = gateway.follower.appliedChain;
  state.limits = { ...state.limits, requestBytes: 4 << 20 };
  const client = await RawClient.connect(port);
  const resume = chain.pause();
  client.send(
    opcodes.setData,
    jute()
      .text('/')
      .buffer(Buffer.alloc(3 << 20))
      .int(-1),
  );
  await until(() => outstandingOf(gateway.view) === 1);
  t.equal((await client.request(opcodes.ping, jute(), xids.ping)).xid, xids.ping);
  resume();
  t.equal((await client.reply()).code, codes.ok);
});

t.test('gateway: a write above a quota is logged and counted, also in a multi', async (t) => {
  const started = await startGateway(t);
  const client = await connectClient(t, [started]);
  await client.create('/q');
  await client.create(
    '/zookeeper/quota/q/zookeeper_limits',
    'count=-1,bytes=-1=;countHardLimit=1',
    { parents: true },
  );
  await client.create('/zookeeper/quota/q/zookeeper_stats');
  await t.rejects(client.create('/q/a'), { code: 'quota-exceeded' });
  await t.rejects(client.transaction([{ check: '/q' }, { create: '/q/a' }]), {
    code: 'quota-exceeded',
  });
  t.match(started.logged, [{ limit: 'tree_or_quota' }, { limit: 'tree_or_quota' }]);
});

t.test('path trie: finds the same ancestors as a search of all paths', (t) => {
  const random = new SeededRandom(1n, 'trie');
  const anyPath = () =>
    `/${Array.from({ length: random.below(4) }, () => random.pick(['a', 'ab'])).join('/')}`;
  const [trie, paths] = [new PathTrie(), new Set<string>()];
  let differences = 0;
  for (let i = 0; i < 2_000; i++) {
    const [changed, asked] = [anyPath(), anyPath()];
    if (paths.delete(changed)) trie.delete(changed);
    else {
      paths.add(changed);
      trie.add(changed);
    }
    const expected = [...paths].filter((path) => isInSubtree(asked, path));
    if (trie.ancestorsOf(asked).sort().join() !== expected.sort().join()) differences++;
  }
  t.equal(differences, 0);
  t.end();
});
