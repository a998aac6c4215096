/** The gRPC client that sends puts to etcd, with an HTTP/2 server of Node in place of etcd. */
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { createPutSender, preparePut } from '../../bench/etcd/puts.ts';
import { getBytes } from '../../ledger/protobuf.ts';

const messagePrefixBytes = 5;

/**
 * Answers puts with these gRPC statuses in order, and then with 0. Status -1 ends the connection.
 * Returns the port and the received requests.
 */
async function startFakeEtcd(t: Test, statuses: readonly number[] = []) {
  const received = { puts: [] as { key: string; value: string }[], connections: 0 };
  const server = createServer();
  server.on('session', () => received.connections++);
  server.on('stream', async (stream: ServerHttp2Stream, headers) => {
    t.match(headers, { ':path': '/etcdserverpb.KV/Put', 'content-type': 'application/grpc' });
    const message = (await buffer(stream)).subarray(messagePrefixBytes);
    const [key = '', value = ''] = [1, 2].map((field) => String(getBytes(message, field)));
    const status = statuses[received.puts.push({ key, value }) - 1] ?? 0;
    if (status < 0) return stream.session?.destroy();
    stream.respond({ ':status': 200 }, { waitForTrailers: true });
    stream.on('wantTrailers', () =>
      stream.sendTrailers({ 'grpc-status': status, 'grpc-message': 'a reason' }),
    );
    stream.end(Buffer.alloc(messagePrefixBytes));
    stream.session?.ping(() => {});
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return { port: (server.address() as AddressInfo).port, received };
}

t.test('etcd load: sends puts with changed keys on one connection', async (t) => {
  const { port, received } = await startFakeEtcd(t);
  const sender = createPutSender([port]);
  const put = preparePut(Buffer.from('key 0'), Buffer.alloc(300, 'v'));
  for (const digit of ['1', '2', '3']) {
    put.body.write(digit, 4);
    t.match(await sender.sendUntilConfirmed(put), { rejected: 0 });
  }
  sender.stop();
  const value = 'v'.repeat(300);
  t.strictSame(
    received.puts,
    ['1', '2', '3'].map((digit) => ({ key: `key ${digit}`, value })),
  );
  t.equal(received.connections, 1);
});

t.test('etcd load: sends a put that is larger than the windows of HTTP/2', async (t) => {
  const { port, received } = await startFakeEtcd(t);
  const sender = createPutSender([port]);
  const value = 'v'.repeat(200_000);
  await sender.sendUntilConfirmed(preparePut(Buffer.from('key'), Buffer.from(value)));
  sender.stop();
  t.ok(received.puts[0]?.value === value);
});

t.test('etcd load: repeats a put without a leader or a connection', async (t) => {
  const { port, received } = await startFakeEtcd(t, [14, -1]);
  const sender = createPutSender([port]);
  const put = preparePut(Buffer.from('key'), Buffer.from('value'));
  t.match(await sender.sendUntilConfirmed(put), { rejected: 2 });
  sender.stop();
  t.equal(received.puts.length, 3);
});

t.test('etcd load: ends on another status', async (t) => {
  const { port } = await startFakeEtcd(t, [8]);
  const sender = createPutSender([port]);
  t.teardown(() => sender.stop());
  const sent = sender.sendUntilConfirmed(preparePut(Buffer.from('key'), Buffer.from('value')));
  await t.rejects(sent, /etcd.*\b8 a reason/);
});
