/** How the connections of a session begin and end. Tests advance the clock instead of waiting. */
import t from 'tap';
import { outstandingOf } from '../../coordination/gateway/view.ts';
import { codes, opcodes, xids } from '../../coordination/wire/protocol.ts';
import { until } from '../support/test-api.ts';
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
