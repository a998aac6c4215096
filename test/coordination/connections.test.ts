/** How the connections of a session begin and end. Tests advance the clock instead of waiting. */
import t from 'tap';
import { outstandingOf } from '../../coordination/gateway/view.ts';
import { codes, opcodes, xids } from '../../coordination/wire/protocol.ts';
import { until } from '../support/until.ts';
import { createBody, jute, RawClient } from './raw-client.ts';
import { startGateway } from './service.ts';

const authBody = (scheme: string) => jute().int(0).text(scheme).text('user:password');

t.test('connections: queued writes keep their rights when the client reconnects', async (t) => {
  const { port, chain, gateway } = await startGateway(t);
  const old = await RawClient.connect(port);
  const { session, password } = old.response!;
  await RawClient.connect(port, { session });
  const { code } = await old.request(opcodes.auth, authBody('digest'), xids.auth);
  t.equal(code, codes.ok, 'a wrong password closes no connection');
  const ownNode = jute().text('/a').text('').int(1).int(31).text('auth').text('').int(0);
  await old.request(opcodes.create, ownNode);
  const writes = [1, 2, 3].map((number) =>
    jute()
      .long(number)
      .long(0)
      .int(opcodes.create)
      .raw(createBody(`/a/${number}`).finish()),
  );
  const resume = chain.pause();
  gateway.follower.sequencer.heartbeat();
  await until(() => gateway.follower.sequencer.waitingMs > 0);
  for (const write of writes) old.send(opcodes.once, write);
  await until(() => outstandingOf(gateway.view) === writes.length);
  const connecting = RawClient.connect(port, { session, password, timeoutMs: 50_000 });
  await until(() => [...gateway.view.connections].some(({ timeoutMs }) => timeoutMs === 50_000));
  resume();
  const client = await connecting;
  await client.request(opcodes.auth, authBody('digest'), xids.auth);
  for (const write of writes) t.equal((await client.request(opcodes.once, write)).code, codes.ok);
});

t.test('connections: one that is refused for its zxid opens and moves no session', async (t) => {
  const { port, gateway } = await startGateway(t);
  const { sessions } = gateway.follower.appliedChain.state;
  const client = await RawClient.connect(port);
  const { session, password } = client.response!;
  const lastZxid = 1_000;
  t.equal(await new RawClient(port).handshake({ lastZxid }), undefined);
  t.equal(sessions.size, 1);
  t.equal(await new RawClient(port).handshake({ lastZxid, session, password }), undefined);
  t.equal(sessions.get(session)?.connections, 1);
  await t.resolves(client.request(opcodes.whoAmI));
  const unknown = await RawClient.connect(port, { lastZxid, session: 999, password });
  t.equal(unknown.response?.timeoutMs, 0, 'an unknown session is reported as expired');
});

t.test('connections: a gateway that is behind the client catches up, and serves it', async (t) => {
  const { port, chain } = await startGateway(t);
  let isCutOff = false;
  const behind = await startGateway(t, chain, { orderers: [chain.connect('own', () => isCutOff)] });
  isCutOff = true;
  const client = await RawClient.connect(port);
  const { session, password } = client.response!;
  const { zxid: lastZxid } = await client.request(opcodes.create, createBody('/a'));
  isCutOff = false;
  t.ok(behind.gateway.follower.appliedChain.state.zxid < lastZxid);
  const moved = await RawClient.connect(behind.port, { session, password, lastZxid });
  t.equal(moved.response?.session, session);
});

for (const isCutOff of [false, true]) {
  const outcome = isCutOff ? 'are dropped at the cut-off' : 'wait for the lease';
  t.test(`connections: the replies up to a failed authentication ${outcome}`, async (t) => {
    let nowMs = performance.now();
    t.capture(performance, 'now', () => nowMs);
    const { port, chain, gateway } = await startGateway(t);
    const client = await RawClient.connect(port, { timeoutMs: 40_000 });
    const { socket } = [...gateway.view.connections][0]!;
    const { bytesWritten } = socket;
    const resume = chain.pause();
    nowMs += 11_000;
    client.send(opcodes.ping, jute(), xids.ping);
    client.send(opcodes.auth, authBody('unknown'), xids.auth);
    await until(() => gateway.view.totals.authenticationFailures === 1);
    t.equal(socket.bytesWritten, bytesWritten);
    if (isCutOff) nowMs += 15_000;
    else {
      resume();
      t.equal((await client.reply()).xid, xids.ping);
      t.equal((await client.reply()).code, codes.authFailed);
    }
    t.equal(await client.nextFrame(), undefined);
    t.equal(gateway.view.connections.size, 0);
  });
}

t.test('connections: a client with unread events is heard, in bounded memory', async (t) => {
  let nowMs = performance.now();
  t.capture(performance, 'now', () => nowMs);
  const { port, gateway } = await startGateway(t);
  const client = await RawClient.connect(port);
  const connection = [...gateway.view.connections][0]!;
  const { socket } = connection;
  client.socket.pause();
  const event = jute()
    .int(xids.event)
    .long(0)
    .int(0)
    .raw(Buffer.alloc(16 << 20));
  connection.sendEvent(jute().buffer(event.finish()).finish());
  await until(() => socket.writableLength > 0);
  const { bytesRead } = socket;
  nowMs += 100;
  client.send(opcodes.ping, jute(), xids.ping);
  await until(() => socket.bytesRead > bytesRead);
  t.equal(connection.heardAtMs, nowMs);

  const { bufferedBytes } = connection;
  for (let i = 0; i < 16; i++) client.send(opcodes.whoAmI, jute().raw(Buffer.alloc(1 << 19)));
  await until(() => socket.isPaused());
  t.ok(connection.bufferedBytes < bufferedBytes + (2 << 20));
  client.socket.resume();
  t.equal((await client.reply()).xid, xids.ping);
  for (let i = 0; i < 16; i++) await client.reply();
});
