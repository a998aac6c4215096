import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { EventEmitter, once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { gauge } from '../../../base/metrics/metric.ts';
import { startStatsd } from '../../../fabric/operations/statsd.ts';
import { listen } from '../../../orderer/host/listen.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';
import type { LogEntry } from '../../../orderer/observability/log.ts';

const host = '127.0.0.1';

type Options = {
  readonly network: 'udp' | 'tcp';
  readonly port: number;
  /** Lines of the first report. */
  readonly lines?: number;
  readonly slowMs?: number;
};

/** Sends a counter and a gauge to this port every 20 ms. */
function start(t: Test, { network, port, lines = 1, slowMs }: Options) {
  const metrics = new MetricRegistry();
  const logged = new EventEmitter();
  const entries: LogEntry[] = [];
  const settings = { network, address: { host, port }, writeIntervalMs: 20, prefix: 'orderer' };
  const log = (entry: LogEntry): void => {
    entries.push(entry);
    logged.emit('entry');
  };
  const stop = startStatsd(metrics, settings, log, slowMs);
  t.teardown(stop);
  const counter = metrics.counter('deliver_blocks_sent', 'Help.').with();
  let readings = lines;
  metrics.add(() => {
    const channels = Array.from({ length: readings }, (_, index) => `${'x'.repeat(200)}${index}`);
    readings = 1;
    const values = channels.map((channel) => ({ labels: { channel }, value: 7 }));
    return [gauge('ledger_blockchain_height', 'Help.', values)];
  });
  const untilLogged = async (count: number): Promise<void> => {
    while (entries.length < count) await once(logged, 'entry');
  };
  return { counter, entries, untilLogged, stop };
}

async function bind(t: Test, port = 0): Promise<DatagramSocket> {
  const socket = createSocket('udp4');
  t.teardown(() => socket.close());
  socket.bind(port, host);
  await once(socket, 'listening');
  return socket;
}

const countIn = (text: string): number =>
  [...text.matchAll(/^orderer\.deliver\.blocks_sent:([\d.]+)\|c$/gm)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );

t.test('statsd: a server that was down gets all counts once', async (t) => {
  const first = createSocket('udp4').bind(0, host);
  await once(first, 'listening');
  const { port } = first.address();
  first.close();
  // It keeps a port that it was given by number when it disconnects.
  const server = await bind(t, port);
  const other = await bind(t);
  // Refuses the datagrams of all others.
  server.connect(other.address().port, host);
  await once(server, 'connect');
  const { counter, entries, untilLogged } = start(t, { network: 'udp', port });
  counter.add(3);
  await untilLogged(1);
  t.match(entries, [{ level: 'warn', message: /gets no metrics/, reason: /REFUSED/ }]);
  counter.add(4);

  const received: Buffer[] = [];
  server.on('message', (datagram) => received.push(datagram));
  const untilReceived = async (count: number): Promise<void> => {
    while (received.length < count) await once(server, 'message');
  };
  server.disconnect();
  await untilReceived(4);
  t.equal(countIn(received.join('')), 7);
  t.match(received.join(''), /^orderer\.ledger\.blockchain_height\.x+0:7\.000000\|g$/m);
  counter.add(2);
  await untilReceived(received.length + 4);
  t.equal(countIn(received.join('')), 9);
  t.match(entries, [{ level: 'warn' }, { level: 'info', message: /gets metrics again/ }]);
  t.equal(entries.length, 2);
});

/** More than the system keeps for a server that does not read. */
const manyLines = 50_000;

t.test('statsd: a server that does not read has one report under way', async (t) => {
  const server = createServer({ pauseOnConnect: true });
  t.teardown(() => server.close());
  const { port } = await listen(server, { host, port: 0 }, 'server', () => {});
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  const options = { network: 'tcp', port, lines: manyLines, slowMs: 100 } as const;
  const { counter, entries, untilLogged } = start(t, options);
  counter.add(3);
  await untilLogged(1);
  t.match(entries, [{ level: 'warn', reason: 'it does not read' }]);
  counter.add(4);

  let received = '';
  while (sockets.length < 1) await once(server, 'connection');
  for await (const data of sockets[0]!) received += data;
  t.equal(countIn(received), 3);
  await untilLogged(2);
  t.match(entries[1], { level: 'info', message: /gets metrics again/ });
  while (sockets.length < 2) await once(server, 'connection');
  for await (const data of sockets[1]!) received += data;
  t.equal(countIn(received), 7);
});

t.test('statsd: a report under way ends with the orderer', async (t) => {
  const server = createServer({ pauseOnConnect: true });
  t.teardown(() => server.close());
  const { port } = await listen(server, { host, port: 0 }, 'server', () => {});
  const connected = once(server, 'connection');
  const options = { network: 'tcp', port, lines: manyLines, slowMs: 100 } as const;
  const { entries, untilLogged, stop } = start(t, options);
  const [socket] = await connected;
  await untilLogged(1);
  stop();
  socket.on('error', () => {}).resume();
  await once(socket, 'close');
  t.equal(entries.length, 1);
});
