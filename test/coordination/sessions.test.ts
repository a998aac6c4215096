/** The life of sessions at gateways. Timeouts are 1 s, and tests wait for them in real time. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { codes, createFlags, opcodes, xids } from '../../coordination/wire/protocol.ts';
import { MemoryChain } from './memory-chain.ts';
import { createBody, jute, RawClient, sendWord } from './raw-client.ts';
import { connectClient, startGateway } from './service.ts';

t.jobs = 8;
const expired = { timeoutMs: 0, session: 0, password: Buffer.alloc(16) };

t.test('sessions: one moves to another gateway with its password only', async (t) => {
  const first = await startGateway(t);
  const second = await startGateway(t, first.chain);
  const client = await RawClient.connect(first.port, { timeoutMs: 1e6 });
  const { session, password, timeoutMs } = client.response!;
  t.equal(timeoutMs, 60_000, 'the timeout is within the bounds');
  await client.request(opcodes.create, createBody('/own', '', createFlags.ephemeral));
  for (const wrong of [
    { session },
    { session: session + 50, password },
    { session: 2 ** 62, password },
  ]) {
    const stranger = await RawClient.connect(second.port, wrong);
    t.same(stranger.response, expired);
    await stranger.closed;
  }
  const moved = await RawClient.connect(second.port, { session, password });
  t.equal(moved.response?.session, session);
  await client.closed;
  t.equal((await moved.request(opcodes.exists, jute().text('/own').bool(false))).code, codes.ok);
  t.equal((await moved.request(opcodes.closeSession)).code, codes.ok);
  await moved.closed;
  t.same((await RawClient.connect(first.port, { session, password })).response, expired);
});

t.test(
  'sessions: the handshake of older clients has no flag; a zxid of the future is refused',
  async (t) => {
    const { port } = await startGateway(t);
    t.equal((await new RawClient(port).handshake({ hasReadOnlyFlag: false }))?.length, 36);
    t.equal((await new RawClient(port).handshake())?.length, 37);
    t.equal(await new RawClient(port).handshake({ lastZxid: 1_000 }), undefined);
  },
);

t.test('sessions: that of a silent client ends, and that of an idle one lasts', async (t) => {
  const gateway = await startGateway(t);
  const idle = await connectClient(t, [gateway], { sessionTimeoutMs: 2_000 });
  const silent = await RawClient.connect(gateway.port, { timeoutMs: 3_000 });
  await silent.request(opcodes.create, createBody('/silent', '', createFlags.ephemeral));
  const changes = idle.watch('/silent', { from: 0 });
  await changes.next();
  t.match((await changes.next()).value, { type: 'deleted' });
  await silent.closed;
  t.notOk(idle.ended.aborted);
});

t.test('sessions: a holder that is cut off knows it before the lock passes on', async (t) => {
  const chain = new MemoryChain();
  // The time of the orderers stands still, as under a Byzantine primary.
  chain.clock = () => 1;
  let isCutOff = false;
  const cutOff = await startGateway(t, chain, { orderers: [chain.connect('own', () => isCutOff)] });
  const holder = await connectClient(t, [cutOff], { sessionTimeoutMs: 3_000 });
  const waiter = await connectClient(t, [await startGateway(t, chain)]);
  const held = await holder.lock('/lock');
  isCutOff = true;
  const next = await waiter.lock('/lock');
  t.match(held.lost.reason, { code: 'connection-loss' });
  t.ok(next.token > held.token);
  t.equal(await sendWord(cutOff.port, 'ruok'), 'imok');
  t.match(await sendWord(cutOff.port, 'srvr'), 'not currently serving');
  isCutOff = false;
  await once(holder.ended, 'abort');
  await t.rejects(holder.get('/'), { code: 'session-expired' });
});

t.test('sessions: none ends while the orderers pause, with or without a connection', async (t) => {
  const first = await startGateway(t);
  const second = await startGateway(t, first.chain);
  const options = { sessionTimeoutMs: 2_000 };
  const clients = [
    await connectClient(t, [first], options),
    await connectClient(t, [second], options),
  ];
  const resume = first.chain.pause();
  const write = clients[0]!.add('/counter');
  await sleep(5_000);
  resume();
  t.equal(await write, 1);
  await sleep(2_500);
  for (const client of clients) await client.sync();
  t.equal((await clients[1]!.sessions()).length, 2);
});

t.test(
  'sessions: one outlives its gateway, and a new gateway ends those without a client',
  async (t) => {
    const old = await startGateway(t);
    const client = await connectClient(t, [old], { sessionTimeoutMs: 3_000 });
    const gone = await RawClient.connect(old.port, { timeoutMs: 1_000 });
    await gone.request(opcodes.create, createBody('/gone', '', createFlags.ephemeral));
    await client.create('/kept', '', { ephemeral: true });
    const changes = client.watch('/gone');
    await old.gateway.close();
    await startGateway(t, old.chain, { listen: { host: '127.0.0.1', port: old.port } });
    t.match((await changes.next()).value, { type: 'deleted' });
    t.strictSame(await client.children('/'), ['kept', 'zookeeper']);
  },
);

t.test('sessions: an idle one costs a block for each ping, and only at its gateway', async (t) => {
  const own = await startGateway(t);
  const other = await startGateway(t, own.chain);
  const { blocks } = own.chain;
  // The pings below are 2.1 s apart, which is above the lease. Nothing else is due within 3 s.
  const client = await RawClient.connect(own.port, { timeoutMs: 8_000 });
  const [before, heartbeats] = [blocks.length, other.gateway.follower.sequencer.heartbeats];
  for (let ping = 0; ping < 2; ping++) {
    await sleep(2_100);
    await client.request(opcodes.ping, jute(), xids.ping);
  }
  t.ok(blocks.length - before <= 4, 'two, or twice as many on a slow machine');
  t.equal(other.gateway.follower.sequencer.heartbeats, heartbeats);
  await client.request(opcodes.closeSession);
  const after = blocks.length;
  await sleep(1_500);
  t.equal(blocks.length, after, 'none without sessions');
});

t.test('sessions: a gateway without clients ends none because the orderers pause', async (t) => {
  const own = await startGateway(t);
  const other = await startGateway(t, own.chain);
  const client = await connectClient(t, [own], { sessionTimeoutMs: 2_000 });
  // The pause ends with the bundles of the other gateway, before those of the session's own.
  const resume = own.chain.pause('reversed');
  await sleep(3_000);
  resume();
  await client.sync();
  t.equal((await client.sessions()).length, 1);
  t.equal(other.gateway.follower.appliedChain.state.sessions.size, 1);
});
