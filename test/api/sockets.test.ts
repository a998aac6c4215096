/**
 * Tests of the REST interface that need real connections: timeouts, wrong lengths, disconnecting
 * clients, shutdown.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import t from 'tap';
import { ResponseBufferLimit } from '../../api/http/response-buffers.ts';
import type { PartsResponse } from '../../api/http/responses.ts';
import { readStored } from '../../api/rest/routes/stored-blocks.ts';
import { FakePort, Writer } from '../support/fake-port.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const envelope = Buffer.from(writer.envelope('hello')).toString('latin1');
const submitHeaders = (headers: string, query = ''): string =>
  `POST /v1/transactions${query} HTTP/1.1\r\nHost: x\r\nContent-Type: application/octet-stream\r\n${headers}\r\n\r\n`;
const submitRequest = (query = ''): string =>
  submitHeaders(`Content-Length: ${envelope.length}`, query) + envelope;

t.test('HTTP server: slow headers and bodies get 408, and the connection closes', async (t) => {
  const timeouts = { headersTimeoutMs: 20, requestTimeoutMs: 20, timeoutCheckIntervalMs: 5 };
  const { tcpPort, port } = await startTestApi(t, {}, timeouts);
  for (const beginning of [
    'GET /v1/chain HTTP/1.1\r\nHost',
    `${submitHeaders('Content-Length: 500')}a`,
  ]) {
    const response = await new RawHttpConnection(tcpPort).send(beginning).waitForClose();
    t.match(response, /^HTTP\/1\.1 408 /);
    t.match(response, '"code":"slow-request"');
  }
  t.equal(port.main.height, 1);
});

t.test('HTTP server: malformed bytes do not reject the submission before them', async (t) => {
  const { tcpPort, port } = await startTestApi(t, { sealing: 'by hand' });
  const chunked = submitHeaders('Transfer-Encoding: chunked', '?wait=certified');
  const connection = new RawHttpConnection(tcpPort);
  connection.send(`${chunked}${envelope.length.toString(16)}\r\n${envelope}\r\n0\r\n\r\n`);
  await until(() => port.main.waitingSubmissions === 1);
  t.equal(await connection.send('hello\r\n\r\n').waitForClose(), '');
});

t.test('HTTP server: malformed requests get a problem document', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const bad: Record<string, string> = {
    'hello\r\n\r\n': 'malformed-request',
    [submitHeaders('Content-Length: 3\r\nContent-Length: 4')]: 'malformed-request',
    [submitHeaders('Content-Length: 3\r\nTransfer-Encoding: chunked')]: 'malformed-request',
    [submitHeaders('Content-Length: -1')]: 'malformed-request',
    [submitHeaders(`X: ${'x'.repeat(20_000)}`)]: 'headers-too-large',
    'GET /livez HTTP/1.1\r\nConnection: close\r\n\r\n': 'malformed-request',
    [submitHeaders('Content-Length: 0\r\nConnection: close\r\nExpect: x')]: 'expectation-failed',
  };
  for (const [text, code] of Object.entries(bad)) {
    const response = await new RawHttpConnection(tcpPort).send(text).waitForClose();
    t.match(response, new RegExp(`^HTTP/1.1 4.*"code":"${code}"`, 's'), code);
  }
});

t.test('HTTP server: a wrong Content-Length never submits an envelope', async (t) => {
  const { tcpPort, port } = await startTestApi(t);
  const short = new RawHttpConnection(tcpPort);
  // Cut off 20 bytes, not one: HTTP ignores a single line end, and one signature in eight ends so.
  short.send(submitHeaders(`Content-Length: ${envelope.length - 20}`) + envelope.slice(0, -20));
  await short.waitFor(/"code":"bad-envelope"/);
  t.match(
    await short.send(`${envelope.slice(-20)}\r\n\r\n`).waitForClose(),
    '"code":"malformed-request"',
  );
  const long = new RawHttpConnection(tcpPort).send(
    submitHeaders('Content-Length: 5000') + envelope,
  );
  long.socket.end();
  t.match(await long.waitForClose(), '"code":"malformed-request"');
  port.main.seal();
  t.equal(port.main.height, 1, 'no transaction was accepted');
});

t.test('HTTP server: accepts a chunked body', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const bytes = [...envelope].map((byte) => `1\r\n${byte}\r\n`).join('');
  const text = `${submitHeaders('Transfer-Encoding: chunked\r\nConnection: close', '?wait=certified')}${bytes}0\r\n\r\n`;
  t.match(
    await new RawHttpConnection(tcpPort).send(text).waitForClose(),
    /^HTTP\/1\.1 200 .*"certified"/s,
  );
});

t.test('HTTP server: an oversized body is rejected before or while it is sent', async (t) => {
  const { tcpPort } = await startTestApi(t, {}, { bodyBytesMax: 1000 });
  const waiting = new RawHttpConnection(tcpPort).send(
    submitHeaders('Content-Length: 1001\r\nExpect: 100-continue'),
  );
  t.match(await waiting.waitFor(/"code":"too-large".*\}/), /^HTTP\/1\.1 413 /);
  waiting.socket.destroy();
  const chunk = `400\r\n${'x'.repeat(1024)}\r\n`;
  const chunked = new RawHttpConnection(tcpPort).send(
    submitHeaders('Transfer-Encoding: chunked') + chunk,
  );
  await chunked.waitFor(/"code":"too-large".*\}/);
  chunked.send(`${chunk}0\r\n\r\n${submitRequest('?wait=certified')}`);
  await chunked.waitFor(/"certified"/);
  chunked.socket.destroy();
  const accepted = new RawHttpConnection(tcpPort);
  accepted.send(submitHeaders(`Content-Length: ${envelope.length}\r\nExpect: 100-continue`));
  await accepted.waitFor(/^HTTP\/1\.1 100 Continue/);
  await accepted.send(envelope).waitFor(/HTTP\/1\.1 200 /);
  accepted.socket.destroy();
});

t.test('HTTP server: an HTTP/1.0 client gets no 100 Continue', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const old = submitRequest()
    .replace('HTTP/1.1', 'HTTP/1.0')
    .replace('\r\n', '\r\nExpect: 100-continue\r\n');
  t.match(await new RawHttpConnection(tcpPort).send(old).waitForClose(), /^HTTP\/1\.1 200 /);
});

t.test('HTTP server: a full pool rejects a submission before its body is sent', async (t) => {
  const { tcpPort, port } = await startTestApi(t);
  port.main.isPoolFull = true;
  const client = new RawHttpConnection(tcpPort);
  client.send(submitHeaders(`Content-Length: ${envelope.length}\r\nExpect: 100-continue`));
  t.match(await client.waitForClose(), /^HTTP\/1\.1 503 .*retry-after: 1.*"code":"pool-full"/s);
});

t.test('HTTP server: a pool that fills up during a submission rejects it', async (t) => {
  const { tcpPort, port } = await startTestApi(t);
  const client = new RawHttpConnection(tcpPort);
  client.send(submitHeaders(`Content-Length: ${envelope.length}\r\nExpect: 100-continue`));
  await client.waitFor(/100 Continue/);
  port.main.isPoolFull = true;
  await client.send(envelope).waitFor(/HTTP\/1\.1 503 /);
  client.socket.destroy();
});

t.test('HTTP server: above the limit for unfinished bodies, rejects the oldest', async (t) => {
  const { tcpPort } = await startTestApi(t, {}, { unfinishedBodyBytesMax: 1000 });
  const slow = new RawHttpConnection(tcpPort).send(
    `${submitHeaders('Content-Length: 2000')}${'x'.repeat(990)}`,
  );
  const waiting = new RawHttpConnection(tcpPort);
  await waiting.send(`${submitHeaders('Content-Length: 100')}${'x'.repeat(99)}`);
  t.match(await slow.waitFor(/"code":"pool-full"/), /retry-after: 1/);
  await waiting.send('x').waitFor(/"code":"bad-envelope"/);
  for (const { socket } of [slow, waiting]) socket.destroy();
});

t.test('HTTP server: pipelined requests are served one at a time', async (t) => {
  const { tcpPort, port } = await startTestApi(t, { sealing: 'by hand' });
  const client = new RawHttpConnection(tcpPort);
  const health = 'GET /livez HTTP/1.1\r\nHost: x\r\n\r\n';
  client.send(submitRequest('?wait=certified') + submitRequest('?wait=certified') + health);
  await until(() => port.main.waitingSubmissions === 1);
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
  t.equal(port.main.waitingSubmissions, 1, 'the second request waits for the first response');
  port.main.seal();
  await client.waitFor(/"certified".*"certified".*"pass"/s);
  await client.send(health.repeat(20)).waitForClose(); // more than the limit of 16
});

t.test('response buffers: above the limit, closes the oldest connection', async (t) => {
  const responseBuffers = new ResponseBufferLimit(15 << 20);
  const server = createServer((_request, response) => {
    response.end(Buffer.alloc(10 << 20));
    responseBuffers.add(response);
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const ends: string[] = [];
  const request = (name: string): Promise<unknown> => {
    const socket = connect(port, '127.0.0.1').pause();
    t.teardown(() => socket.destroy());
    socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    return once(server, 'connection').then(([serverSocket]) =>
      serverSocket.on('close', () => ends.push(name)),
    );
  };
  for (const name of ['first', 'second']) await request(name);
  await until(() => ends.length > 0);
  t.strictSame(ends, ['first']);
});

t.test('response buffers: streams that clients do not read count, too', async (t) => {
  const { tcpPort, port, app } = await startTestApi(t, {}, { unreadResponseBytesMax: 2 << 20 });
  for (let count = 0; count < 8; count++) port.main.extend(writer.envelope(Buffer.alloc(900_000)));
  const ends: number[] = [];
  for (let number = 1; ends.length === 0; number++) {
    const client = new RawHttpConnection(tcpPort);
    t.teardown(() => client.socket.destroy());
    client.socket.pause();
    client.send('GET /v1/blocks/stream?from=1&transactions=full HTTP/1.1\r\nHost: x\r\n\r\n');
    const [socket] = await once(app.server, 'connection');
    socket.on('close', () => ends.push(number));
    const readsBefore = port.main.blockReads;
    await until(() => port.main.blockReads > readsBefore || ends.length > 0);
  }
  t.strictSame(ends, [1]);
});

t.test('stored blocks: a part is not kept when the next one is sent', async (t) => {
  const port = new FakePort();
  for (let count = 0; count < 4; count++) port.main.extend(writer.envelope(Buffer.alloc(600_000)));
  const channel = { port: port.main, blockCache: undefined as never };
  const { parts } = (await readStored(channel, 1, 1000)) as PartsResponse;
  const readPart = async () => new WeakRef((await parts.next()).value as Uint8Array);
  const first = await readPart();
  await readPart();
  setFlagsFromString('--expose-gc');
  await new Promise(setImmediate);
  runInNewContext('gc')();
  t.notOk(first.deref());
  t.equal((await parts.next()).done, false);
});

t.test('blocks: a range is read from the ledger as fast as the client reads it', async (t) => {
  const { tcpPort, port } = await startTestApi(t, {}, { blockCacheBytesMax: 0 });
  for (let count = 0; count < 8; count++) port.main.extend(writer.envelope('x'.repeat(400_000)));
  for (const path of ['/v1/blocks?from=1&transactions=full', '/v1/blocks/stored?from=1']) {
    const clients = Array.from({ length: 20 }, () => {
      const client = new RawHttpConnection(tcpPort);
      client.socket.pause();
      return client.send(`GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);
    });
    const readsBefore = port.main.blockReads;
    await until(() => port.main.blockReads >= readsBefore + clients.length);
    for (const { socket } of clients) socket.resume();
    for (const client of clients) {
      const text = await client.waitForClose();
      const [head = '', body = ''] = text.split('\r\n\r\n', 2);
      const length = /content-length: (\d+)/.exec(head)?.[1];
      if (length !== undefined) t.equal(body.length, Number(length));
      t.ok(text.length > 8 * 400_000, path);
    }
  }
});

t.test('HTTP server: a waiting submission ends when its client disconnects', async (t) => {
  const { tcpPort, port, errors } = await startTestApi(t, { sealing: 'by hand' });
  const client = new RawHttpConnection(tcpPort).send(submitRequest('?wait=certified'));
  await until(() => port.main.waitingSubmissions === 1);
  client.socket.destroy();
  await until(() => port.main.waitingSubmissions === 0);
  t.same(errors, []);
});

t.test('HTTP server: connections above the limit get too-many-connections', async (t) => {
  const { tcpPort, app } = await startTestApi(t, {}, { connectionsMax: 1 });
  const first = new RawHttpConnection(tcpPort).send('GET /livez HTTP/1.1\r\nHost: x\r\n\r\n');
  await first.waitFor(/"pass"/);
  const second = new RawHttpConnection(tcpPort).send('GET /livez HTTP/1.1\r\nHost: x\r\n\r\n');
  t.match(await second.waitForClose(), /^HTTP\/1\.1 503 .*too-many-connections/s);
  first.socket.destroy();
  t.ok(app.server.listening);
});

t.test('HTTP server: on shutdown, waiting requests and streams get a final response', async (t) => {
  const { tcpPort, port, app } = await startTestApi(t, { sealing: 'by hand' });
  const waiter = new RawHttpConnection(tcpPort).send(submitRequest('?wait=certified'));
  await until(() => port.main.waitingSubmissions === 1);
  const stream = new RawHttpConnection(tcpPort);
  stream.send('GET /v1/blocks/stream HTTP/1.1\r\nHost: x\r\n\r\n');
  await stream.waitFor(/id: 0/);
  const idle = new RawHttpConnection(tcpPort).send('GET /livez HTTP/1.1\r\nHost: x\r\n\r\n');
  await idle.waitFor(/"pass"/);
  await app.close();
  t.match(await waiter.waitForClose(), /^HTTP\/1\.1 503 .*connection: close.*"outcome":"unknown"/s);
  t.match(await stream.waitForClose(), 'event: resume\ndata: {"from":"1","reason":"restart"}');
  await idle.waitForClose();
});
