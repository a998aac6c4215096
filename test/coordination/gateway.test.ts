/** The order of replies, and what a gateway does with bad and excessive input. */
import t from 'tap';
import { digestOf } from '../../coordination/gateway/identities.ts';
import { codes, frameBytesMax, opcodes, xids } from '../../coordination/wire/protocol.ts';
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { createBody, jute, RawClient, sendWord } from './raw-client.ts';
import { connectClient, startGateway, textOf } from './service.ts';

const read = (path: string, isWatched = false) => jute().text(path).bool(isWatched);
const set = (path: string, data: string) => jute().text(path).text(data).int(-1);

t.test('gateway: a pipelined read sees the writes before it, and none after it', async (t) => {
  const { port, chain } = await startGateway(t);
  const client = await RawClient.connect(port);
  await client.request(opcodes.create, createBody('/a'));
  const height = chain.blocks.length;
  client.socket.cork();
  for (let i = 0; i < 3_000; i++) {
    client.send(opcodes.setData, set('/a', `${i}`));
    client.send(opcodes.getData, read('/a', true));
  }
  client.socket.uncork();
  const seen: string[] = [];
  for (let i = 0; i < 3_000; i++) {
    await client.reply();
    seen.push(`${client.events.length} ${new JuteReader((await client.reply()).body).text()}`);
  }
  t.strictSame(
    seen,
    seen.map((_, i) => `${i} ${i}`),
    'each event precedes the reply of its write',
  );
  t.ok(chain.blocks.length - height < 100, 'the writes share blocks');
});

t.test('gateway: a request larger than an envelope takes effect whole', async (t) => {
  const gateway = await startGateway(t, new MemoryChain({ envelopeBytesMax: 20_000 }));
  const [client, other] = [await connectClient(t, [gateway]), await connectClient(t, [gateway])];
  const data = 'x'.repeat(frameBytesMax - 100);
  await Promise.all([
    client.create('/large', data),
    client.create('/large/next'),
    other.create('/small'),
  ]);
  t.ok(textOf(await other.get('/large')) === data);
  t.ok(gateway.chain.blocks.slice(1).every(({ length }) => length < 21_000));
  await t.rejects(client.set('/large', `${data}${data}`), /at most 1 MiB/);
});

t.test(
  'gateway: bad frames get a code or close their connection, and disturb no other',
  async (t) => {
    const gateway = await startGateway(t);
    const { port, logged } = gateway;
    const bystander = await connectClient(t, [gateway]);
    const client = await RawClient.connect(port);
    t.equal((await client.request(999)).code, codes.unimplemented);
    for (const opcode of [
      opcodes.getData,
      opcodes.create,
      opcodes.multi,
      opcodes.getChanges,
      opcodes.once,
    ])
      t.equal((await client.request(opcode, jute().int(9))).code, codes.malformed);
    t.equal((await client.request(opcodes.ping, jute(), xids.ping)).xid, xids.ping);
    const frames = { 'a request has more than': frameBytesMax + 1, 'has no header': 0 };
    for (const [reason, length] of Object.entries(frames)) {
      const sender = await RawClient.connect(port);
      sender.socket.write(jute().int(length).finish());
      await sender.closed;
      t.match(logged.at(-1), { message: 'connection closed', reason });
    }
    t.equal(await sendWord(port, 'GET / HTTP/1.1\r\n\r\n').catch(() => ''), '');
    t.equal((await bystander.create('/after')).path, '/after');
  },
);

t.test('gateway: requests with random bytes get one reply each', async (t) => {
  const { port } = await startGateway(t);
  const client = await RawClient.connect(port);
  const random = new SeededRandom(1n, 'frames');
  const ending: readonly number[] = [
    opcodes.closeSession,
    opcodes.auth,
    opcodes.sasl,
    opcodes.ping,
  ];
  const candidates = Object.values(opcodes).filter((opcode) => !ending.includes(opcode));
  const count = 5_000;
  for (let i = 0; i < count; i++) {
    const body = jute();
    for (let fields = random.below(6); fields > 0; fields--) {
      const field = random.below(4);
      if (field === 0) body.text(random.pick(['/', '/a', '/a/b', '', '//', '\0']));
      else if (field === 1) body.int(random.pick([0, 1, -1, 2 ** 31 - 1, -(2 ** 31), 4]));
      else body.byte(random.below(256));
    }
    client.send(random.pick(candidates), body);
  }
  const answered: number[] = [];
  while (answered.length < count) answered.push((await client.reply()).xid);
  t.ok(answered.every((xid, index) => xid === index + 1));
});

t.test('gateway: a client that does not read takes bounded memory', async (t) => {
  const gateway = await startGateway(t);
  const bystander = await connectClient(t, [gateway]);
  await bystander.create('/large', 'x'.repeat(500_000));
  const slow = await RawClient.connect(gateway.port);
  slow.socket.pause();
  for (let i = 0; i < 300; i++) slow.send(opcodes.getData, read('/large'));
  await bystander.sync();
  const [, sent] = /packets_sent\t(\d+)/.exec(await sendWord(gateway.port, 'mntr')) ?? [];
  t.ok(Number(sent) < 100, 'further requests wait');
  slow.socket.resume();
  for (let i = 0; i < 300; i++) await slow.reply();

  slow.socket.pause().cork();
  slow.send(opcodes.sync, jute().text('/'));
  for (let i = 0; i < 300; i++) slow.send(opcodes.getData, read('/large'));
  slow.send(opcodes.sync, jute().text('/'));
  slow.socket.uncork();
  await bystander.sync();
  t.ok(gateway.gateway.view.buffers.bytes < 16 << 20, 'reads between two writes wait, too');
  slow.socket.resume();
  for (let i = 0; i < 302; i++) await slow.reply();
  t.strictSame(gateway.logged, []);
});

t.test(
  'gateway: unfinished requests of all clients are bounded, and so are connections',
  async (t) => {
    const gateway = await startGateway(t, undefined, {
      bufferedBytesMax: 1 << 20,
      connectionsMax: 4,
    });
    const bystander = await connectClient(t, [gateway]);
    const senders = await Promise.all([1, 2, 3].map(() => RawClient.connect(gateway.port)));
    t.equal(await new RawClient(gateway.port).handshake(), undefined);
    for (const { socket } of senders)
      socket.write(jute().int(frameBytesMax).raw(Buffer.alloc(600_000)).finish());
    await until(() => senders.filter(({ socket }) => socket.closed).length === 2);
    t.match(gateway.logged.at(-1), { reason: 'memory limit' });
    await bystander.sync();
  },
);

t.test('gateway: serves 1,000 sessions and 10,000 watches', async (t) => {
  const gateway = await startGateway(t);
  const writer = await connectClient(t, [gateway]);
  const clients = await Promise.all(
    Array.from({ length: 1_000 }, () => RawClient.connect(gateway.port)),
  );
  const paths = Array.from({ length: 10 }, (_, i) => `/n${i}`);
  const requests = (client: RawClient) => {
    for (const path of paths) client.send(opcodes.exists, read(path, true));
  };
  clients.forEach(requests);
  for (const client of clients) for (const _ of paths) await client.reply();
  t.match(
    await sendWord(gateway.port, 'wchs'),
    '1000 connections watching 10 paths\nTotal watches:10000',
  );
  t.equal((await writer.sessions()).length, 1_001);
  await writer.transaction(paths.map((create) => ({ create })));
  await Promise.all(clients.map((client) => client.request(opcodes.ping, jute(), xids.ping)));
  t.ok(clients.every(({ events }) => events.join() === paths.map((path) => `1 ${path}`).join()));
  for (const { socket } of clients) socket.destroy();
});

t.test('gateway: many slow reads of one client do not keep others waiting', async (t) => {
  const gateway = await startGateway(t);
  const bystander = await connectClient(t, [gateway]);
  await bystander.create('/p');
  await bystander.transaction(Array.from({ length: 10_000 }, (_, i) => ({ create: `/p/${i}` })));
  const busy = await RawClient.connect(gateway.port);
  const count = 2_000;
  busy.socket.cork();
  busy.send(opcodes.sync, jute().text('/'));
  for (let i = 0; i < count; i++) busy.send(opcodes.getAllChildrenNumber, jute().text('/p'));
  busy.send(opcodes.create, createBody('/last'));
  busy.socket.uncork();
  await busy.reply();
  await bystander.sync();
  t.equal(await bystander.exists('/last'), undefined);
  for (let i = 0; i < count; i++) await busy.reply();
  t.equal((await busy.reply()).code, codes.ok);
});

t.test("gateway: an orderer's error is kept short and without control characters", async (t) => {
  const chain = new MemoryChain();
  const error = new Error(`\x1b[2J\n\x9b${'x'.repeat(60_000)}`);
  const liar = { ...chain.connect('liar', () => true), submit: () => Promise.reject(error) };
  const { gateway, logged } = await startGateway(t, chain, { orderers: [liar, chain.connect()] });
  const why = `\\u001b[2J\\u000a\\u009b${'x'.repeat(294)}`;
  t.ok(gateway.follower.selector.lastFailure === `liar: ${why}`);
  t.ok(logged[0]?.['why'] === why);
});

t.test('gateway: ACLs bind reads, writes and watches; the super digest passes all', async (t) => {
  const superDigest = digestOf(Buffer.from('root:secret'));
  const gateway = await startGateway(t, undefined, { superDigest });
  const owner = await connectClient(t, [gateway], { credentials: ['ann:password'] });
  const stranger = await connectClient(t, [gateway], { credentials: ['ann:guess'] });
  const root = await connectClient(t, [gateway], { credentials: ['root:secret'] });
  await owner.create('/private', '7', { acl: [{ scheme: 'auth', id: '', permissions: 31 }] });
  await owner.create('/public');
  for (const call of [
    stranger.get('/private'),
    stranger.add('/private'),
    stranger.children('/private'),
  ].map((each: Promise<unknown>) => t.rejects(each, { code: 'no-auth' })))
    await call;
  t.match((await stranger.watch('/', { recursive: true, from: 0 }).next()).value, {
    path: '/public',
  });
  t.equal(await root.add('/private'), 8);
  t.notOk(Buffer.concat(gateway.chain.blocks).includes('password'), 'the chain has no password');
});

t.test('gateway: deletes empty containers and nodes that have outlived their TTL', async (t) => {
  const client = await connectClient(t, [await startGateway(t, undefined, { reapIntervalMs: 20 })]);
  await client.create('/unused', '', { container: true });
  await client.create('/long', '', { ttlMs: 600_000 });
  await client.create('/used', '', { container: true });
  await client.create('/used/short', '', { ttlMs: 50 });
  for await (const { type } of client.watch('/used', { from: 0 })) if (type === 'deleted') break;
  t.strictSame(await client.children('/'), ['long', 'unused', 'zookeeper']);
});

t.test('gateway: answers four-letter words as monitors expect them', async (t) => {
  const gateway = await startGateway(t);
  const client = await RawClient.connect(gateway.port);
  await client.request(opcodes.create, createBody('/e', '', 1));
  await client.request(opcodes.exists, read('/a\nb', true));
  const expected = {
    isro: /^rw$/,
    srvr: /^Zookeeper version: 3\.8\.0-.*\nLatency .*\nZxid: 0x2\nMode: standalone\nNode count: 5\n$/s,
    stat: /Clients:\n \/127\.0\.0\.1:\d+\[1\]\(queued=0,recved=2,sent=2\)/,
    mntr: /^zk_znode_count\t5\nzk_watch_count\t1\nzk_ephemerals_count\t1$/m,
    envi: /^zookeeper\.version=3\.8\.0-/m,
    conf: /^minSessionTimeout=1000$/m,
    cons: /sid=0x1,to=40000/,
    wchc: /^0x1\n\t\/a\?b\n$/,
    wchp: /^\/a\?b\n\t0x1\n$/,
    dump: /Sessions with Ephemerals \(1\):\n0x1:\n\t\/e\n/,
    srst: /reset/,
    crst: /reset/,
  };
  for (const [word, pattern] of Object.entries(expected))
    t.match(await sendWord(gateway.port, word), pattern, word);
});
