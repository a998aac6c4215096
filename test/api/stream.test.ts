import t from 'tap';
import { defaultLimits } from '../../api/http/limits.ts';
import { createBlockCache, createSharedCache } from '../../api/rest/block-cache.ts';
import { streamChain } from '../../api/rest/chain-stream.ts';
import { HeightWaiters } from '../../api/rest/channel-contexts.ts';
import { blockEvents } from '../../api/rest/routes/stream.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { FakeChannel, Writer } from '../support/fake-port.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const streamRequest = (query = '', headers = ''): string =>
  `GET /v1/blocks/stream?positions=plain${query} HTTP/1.1\r\nHost: x\r\n${headers}\r\n`;

t.test('stream: sends stored blocks, and resumes after Last-Event-ID', async (t) => {
  const { app, port } = createTestApi(t);
  for (const data of ['a', 'b', 'c']) port.main.extend(writer.envelope(data));
  const all = await app.inject(
    '/v1/blocks/stream?positions=plain&from=oldest&until=3&transactions=none',
  );
  t.match(all.headers['content-type'], 'text/event-stream');
  t.match(all.body, /^retry: 15000\n\nid: 0\nevent: block\ndata: \{"number":"0",.*\}\n\nid: 1\n/);
  t.same(all.body.match(/^(id: \d+|event: end)$/gm), [
    'id: 0',
    'id: 1',
    'id: 2',
    'id: 3',
    'event: end',
  ]);
  const headers = { 'last-event-id': '1' };
  const rest = await app.inject({
    url: '/v1/blocks/stream?positions=plain&from=0&until=3',
    headers,
  });
  t.same(rest.body.match(/^id: \d+$/gm), ['id: 2', 'id: 3']);
  const start = {
    url: '/v1/blocks/stream?positions=plain&from=2&until=3',
    headers: { 'last-event-id': '' },
  };
  t.same((await app.inject(start)).body.match(/^id: \d+$/gm), ['id: 2', 'id: 3']);
  const bad = await app.inject({ url: '/v1/blocks/stream', headers: { 'last-event-id': 'x' } });
  t.equal(bad.json().code, 'schema');
});

t.test('stream: a client cut off before the first event misses no block', async (t) => {
  const { app, port, tcpPort } = await startTestApi(t);
  port.main.extend(writer.envelope('a'));
  const reader = new RawHttpConnection(tcpPort).send(streamRequest());
  const start = await reader.waitFor(/id: 0\n\n/);
  t.match(start, /^HTTP\/1\.1 200 .*x-accel-buffering: no.*retry: 15000\n\n.*id: 0\n\n/s);
  reader.socket.destroy();
  port.main.extend(writer.envelope('b'));
  const headers = { 'last-event-id': '0' };
  const rest = await app.inject({ url: '/v1/blocks/stream?positions=plain&until=2', headers });
  t.same(rest.body.match(/^id: \d+$/gm), ['id: 1', 'id: 2']);
  const fromStart = await app.inject({
    url: '/v1/blocks/stream?positions=plain&until=1',
    headers: { 'last-event-id': '-1' },
  });
  t.same(fromStart.body.match(/^id: \d+$/gm), ['id: 0', 'id: 1']);
});

t.test('stream: an EventSource that has everything up to `until` gets 204', async (t) => {
  const { app, port } = createTestApi(t);
  for (const data of ['a', 'b', 'c']) port.main.extend(writer.envelope(data));
  const reconnect = async (url: string) => {
    const { body } = await app.inject(url);
    const id = body
      .match(/^id: (.*)$/gm)
      ?.at(-1)
      ?.slice(4);
    return app.inject({ url, headers: { 'last-event-id': String(id) } });
  };
  for (const range of ['from=1&until=2', 'from=3&until=2', 'from=latest&until=0']) {
    const { statusCode, body, headers } = await reconnect(`/v1/blocks/stream?${range}`);
    t.same([statusCode, body, headers['content-length']], [204, '', undefined], range);
  }
});

t.test('stream: an EventSource that reconnects never gets an error', async (t) => {
  const { app } = createTestApi(t, {}, { streamsMax: 0 });
  const url = '/v1/blocks/stream?from=3';
  t.equal((await app.inject(url)).statusCode, 503);
  const again = await app.inject({ url, headers: { 'last-event-id': '7' } });
  t.equal(again.statusCode, 200);
  t.match(again.headers['content-type'], 'text/event-stream');
  t.match(
    again.body,
    /^retry: 15000\n\nevent: resume\ndata: \{"from":"8","reason":"too-many-streams"\}/,
  );
});

t.test('stream: `latest` is the newest block of the channel, not of a new orderer', async (t) => {
  const { tcpPort, port } = await startTestApi(t, {}, { heartbeatIntervalMs: 5 });
  port.main.isCatchingUp = true;
  const reader = new RawHttpConnection(tcpPort).send(streamRequest());
  await reader.waitFor(/: heartbeat/);
  port.main.extend(writer.envelope('a'));
  port.main.extend(writer.envelope('b'));
  port.main.isCatchingUp = false;
  const text = await reader.waitFor(/event: block/);
  t.match(text, /id: 1\n\n.*id: 2\nevent: block/s);
  reader.socket.destroy();
});

t.test('stream: follows the chain, with heartbeats while there is no new block', async (t) => {
  const { tcpPort, port } = await startTestApi(t, {}, { heartbeatIntervalMs: 5 });
  const reader = new RawHttpConnection(tcpPort).send(streamRequest('&from=1'));
  await reader.waitFor(/: heartbeat/);
  port.main.extend(writer.envelope('a'));
  await reader.waitFor(/id: 1\nevent: block/);
  reader.socket.destroy();
  await until(() => port.main.heightCallbacks.size === 0);
});

t.test('stream: a slow client gets the number of the next block', async (t) => {
  const port = new FakeChannel({});
  port.extend(writer.envelope('a'));
  const blockCache = createBlockCache(port, nodeCrypto.sha256, createSharedCache(0));
  const channel = { port, blockCache, heightWaiters: new HeightWaiters(port) };
  const never = new AbortController().signal;
  const chunks = streamChain(
    channel,
    { from: 0, index: 0, until: undefined },
    blockEvents('none'),
    defaultLimits,
    never,
  );
  await chunks.next();
  t.match((await chunks.next(true)).value, /^id: 0/);
  const last = 'event: resume\ndata: {"from":"1","reason":"slow"}\n\n';
  t.same(await chunks.next(false), { done: false, value: last });
  t.ok((await chunks.next(false)).done);
});

t.test('stream: disconnects a client that reads nothing, without buffering', async (t) => {
  const { tcpPort, port, app } = await startTestApi(t, {}, { slowReaderTimeoutMs: 20 });
  const blocks = 40;
  for (let count = 0; count < blocks; count++)
    port.main.extend(writer.envelope('x'.repeat(500_000)));
  const cut = new Promise((resolve) => {
    app.server.once('connection', (socket) => socket.once('close', resolve));
  });
  const reader = new RawHttpConnection(tcpPort).send(streamRequest('&from=0&transactions=full'));
  reader.socket.pause();
  await cut;
  t.ok(port.main.blockReads < blocks, 'the rest of the chain was not read');
  reader.socket.destroy();
});

t.test('stream: ends with the problem code of a block that cannot be served', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(writer.envelope('a'));
  port.main.blockOverrides.set(1, { kind: 'damaged', why: 'data hash' });
  const { body } = await app.inject('/v1/blocks/stream?from=0');
  t.match(body, 'event: resume\ndata: {"from":"1","reason":"damaged-block"}');
});

t.test('stream: the number of streams is limited, and a closed one frees its slot', async (t) => {
  const { tcpPort, app } = await startTestApi(t, {}, { streamsMax: 1 });
  const reader = new RawHttpConnection(tcpPort).send(streamRequest());
  await reader.waitFor(/id: 0/);
  const next = () => app.inject('/v1/blocks/stream?until=0');
  t.equal((await next()).json().code, 'too-many-streams');
  reader.socket.destroy();
  await until(async () => (await next()).statusCode === 200);
});
