import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import t from 'tap';
import { sendByTcp, sendByUdp } from '../../../fabric/operations/statsd-connection.ts';
import { listen } from '../../../orderer/host/listen.ts';

const host = '127.0.0.1';
const { signal } = new AbortController();

t.test('statsd connection: datagrams have whole lines and fit a frame', async (t) => {
  const server = createSocket('udp4');
  t.teardown(() => server.close());
  server.bind(0, host);
  await once(server, 'listening');
  const received: Buffer[] = [];
  server.on('message', (datagram) => received.push(datagram));
  const lines = Array.from({ length: 100 }, (_, index) => `${'é'.repeat(20)}${index}:1|c`);
  await sendByUdp({ host, port: server.address().port }, lines, { refusalMs: 1, signal });
  while (received.length < 4) await once(server, 'message');
  t.equal(received.length, 4);
  t.ok(received.every(({ length }) => length <= 1_432));
  t.ok(received.every((datagram) => datagram.toString().endsWith('|c\n')));
  t.equal(received.join(''), lines.map((line) => `${line}\n`).join(''));
});

t.test('statsd connection: a connection that the server resets is an error', async (t) => {
  const server = createServer((socket) => socket.resetAndDestroy());
  t.teardown(() => server.close());
  const { port } = await listen(server, { host, port: 0 }, 'server', () => {});
  // Without the reset it would wait for an hour.
  const sending = sendByTcp({ host, port }, ['a:1|c'], { refusalMs: 3_600_000, signal });
  await t.rejects(sending, { message: /ECONNRESET|EPIPE/ });
});

t.test('statsd connection: a server that keeps the connection open has the lines', async (t) => {
  const server = createServer({ allowHalfOpen: true });
  t.teardown(() => server.close());
  const { port } = await listen(server, { host, port: 0 }, 'server', () => {});
  const connected = once(server, 'connection');
  await sendByTcp({ host, port }, ['a:1|c', 'b:2|g'], { refusalMs: 1, signal });
  const [socket] = await connected;
  let received = '';
  for await (const data of socket) received += data;
  t.equal(received, 'a:1|c\nb:2|g\n');
});
