import { once } from 'node:events';
import { createServer } from 'node:net';
import { Client, credentials } from '@grpc/grpc-js';
import t from 'tap';
import { textField, uintField } from '../../../ledger/protobuf.ts';
import { connect, Responses, signedEnvelope, startServer } from '../support/grpc-fixture.ts';

const raw = (message: Uint8Array): Buffer => Buffer.from(message);

t.test('server: reports its health', async (t) => {
  const { address, metrics } = await startServer(t);
  const client = new Client(address, credentials.createInsecure());
  t.teardown(() => client.close());
  const check = (service: string): Promise<Buffer | number> =>
    new Promise((resolve) => {
      const request = textField(1, service);
      client.makeUnaryRequest(
        '/grpc.health.v1.Health/Check',
        raw,
        (message) => message,
        request,
        (error, response) => resolve(error?.code ?? response ?? 0),
      );
    });
  const serving = raw(uintField(1, 1));
  t.same(await check(''), serving);
  t.same(await check('orderer.AtomicBroadcast'), serving);
  t.equal(await check('orderer.Cluster'), 5);
  const watch = client.makeServerStreamRequest(
    '/grpc.health.v1.Health/Watch',
    raw,
    (message) => message,
    textField(1, ''),
  );
  watch.on('error', () => {});
  t.same(await once(watch, 'data'), [serving]);
  watch.cancel();
  const repeated = client.makeBidiStreamRequest(
    '/grpc.health.v1.Health/Watch',
    raw,
    (message) => message,
  );
  const responses = new Responses(repeated);
  for (let count = 0; count < 3; count++) repeated.write(textField(1, ''));
  await responses.atLeast(1);
  await check('');
  t.equal(responses.messages.length, 1, 'one response, whatever else the client sends');
  t.match(
    await metrics.text(),
    /grpc_server_unary_requests_completed\{service="grpc_health_v1_Health",method="Check",code="OK"\} 3/,
  );
});

t.test('server: refuses unknown methods and oversized messages', async (t) => {
  const { address, channel } = await startServer(t, { settings: { receiveBytesMax: 10_000 } });
  const client = connect(t, address);
  const unknown = client.makeBidiStreamRequest('/orderer.Cluster/Step', raw, (message) => message);
  t.match(await new Responses(unknown).ended, { code: 12 });
  const call = client.broadcast();
  const responses = new Responses(call);
  call.write(signedEnvelope({ data: new Uint8Array(20_000) }));
  t.match(await responses.ended, { code: 8, details: /larger than max/ });
  t.equal(channel.height, 1);
});

t.test('server: counts calls and blocks with the names of Fabric', async (t) => {
  const { address, metrics } = await startServer(t);
  const call = connect(t, address).broadcast();
  const responses = new Responses(call);
  call.write(signedEnvelope());
  call.write(signedEnvelope({ channel: 'x' }));
  await responses.ended;
  const text = await metrics.text();
  for (const line of [
    'broadcast_processed_count{channel="mychannel",type="ENDORSER_TRANSACTION",status="SUCCESS"} 1',
    'broadcast_processed_count{channel="unknown",type="ENDORSER_TRANSACTION",status="BAD_REQUEST"} 1',
    'grpc_comm_conn_opened 1',
    'grpc_server_stream_messages_received{service="orderer_AtomicBroadcast",method="Broadcast"} 2',
    'grpc_server_stream_messages_sent{service="orderer_AtomicBroadcast",method="Broadcast"} 2',
    'grpc_server_stream_requests_received{service="orderer_AtomicBroadcast",method="Broadcast"} 1',
  ])
    t.ok(text.includes(`${line}\n`), line);
});

t.test('server: serves a connection whose first bytes were read elsewhere', async (t) => {
  const fixture = await startServer(t);
  const listener = createServer((socket) => {
    socket.once('data', (bytes) => {
      socket.pause();
      socket.unshift(bytes);
      fixture.server.accept(socket);
    });
  });
  listener.listen(0, '127.0.0.1');
  await once(listener, 'listening');
  t.teardown(() => listener.close());
  const { port } = listener.address() as { port: number };
  const call = connect(t, `localhost:${port}`).broadcast();
  const responses = new Responses(call);
  call.write(signedEnvelope());
  call.end();
  await responses.ended;
  t.equal(responses.messages[0]?.getStatus(), 200);
});
