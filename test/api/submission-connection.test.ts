/**
 * Submissions in their simplest form are served without Node's HTTP server. Each test compares both
 * ways: one more header leads a request to Node's server.
 */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import { parseSimpleHead } from '../../api/http/simple-head.ts';
import { sleep } from '../../base/waits.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { Writer } from '../support/fake-port.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

type Request = { readonly query?: string; readonly type?: string; readonly body: string };

function requestText({ query = '', type = 'application/octet-stream', body }: Request, more = '') {
  const lines = ['Host: localhost', `Content-Type: ${type}`, `Content-Length: ${body.length}`];
  return `POST /v1/transactions${query} HTTP/1.1\r\n${lines.join('\r\n')}\r\n${more}\r\n${body}`;
}

const completeResponse = /content-length: (\d+)\r\n(?:.*?\r\n)?\r\n(.*)$/is;

/** Status, headers and body, without what differs between two requests. */
function parseResponse(text: string): object {
  const [head = '', body = ''] = text.split('\r\n\r\n');
  const [status, ...lines] = head.split('\r\n');
  const changing = /^(date|x-request-id)$/;
  const headers = lines
    .map((line) => line.toLowerCase().split(': ') as [string, string])
    .filter(([name]) => !changing.test(name));
  return {
    status,
    headers: Object.fromEntries(headers),
    body: { ...JSON.parse(body), instance: undefined },
  };
}

t.test('submission connection: responds like the HTTP server of Node', async (t) => {
  const { tcpPort, port } = await startTestApi(t);
  const send = async (text: string): Promise<string> => {
    const client = new RawHttpConnection(tcpPort).send(text);
    const isComplete = (): boolean => {
      const [, length, body] = completeResponse.exec(client.received) ?? [];
      return body !== undefined && body.length === Number(length);
    };
    await until(isComplete);
    client.socket.destroy();
    return client.received;
  };
  const envelope = latin1(writer.envelope('hello'));
  const list = latin1(encodeList([writer.envelope('a'), writer.envelope('b')]));
  const listType = 'application/vnd.verbatim.envelopes';
  const requests: Record<string, Request> = {
    'an envelope': { body: envelope },
    'an envelope with a query': { query: '?timeout=5', body: latin1(writer.envelope('2')) },
    'a list': { type: listType, body: list },
    'an invalid envelope': { body: 'hello' },
    'an unknown parameter': { query: '?wiat=certified', body: envelope },
    'an unknown type': { type: 'text/html', body: envelope },
    'malformed JSON': { type: 'application/json', body: '{' },
  };
  for (const [name, request] of Object.entries(requests)) {
    await send(requestText(request)); // Both of the next ones are duplicates.
    const direct = parseResponse(await send(requestText(request)));
    t.strictSame(direct, parseResponse(await send(requestText(request, 'X-Other: 1\r\n'))), name);
  }
  port.main.isPoolFull = true;
  const rejected = await send(requestText({ body: envelope }));
  t.match(rejected, /^HTTP\/1\.1 503 .*retry-after: \d.*"code":"pool-full"/s);
});

t.test('submission connection: a URL that the router rejects is answered', async (t) => {
  const { tcpPort } = await startTestApi(t);
  for (const name of ['%zz', '%', '%c3%28', 'a'.repeat(1_500)]) {
    for (const base of [`/v1/channels/${name}`, `/channels/${name}/v1`, `/${name}`]) {
      const client = new RawHttpConnection(tcpPort);
      await client.send(requestText({ body: 'x' }).replace('/v1', base)).waitFor(/\r\n\r\n/);
      t.match(client.received, /^HTTP\/1\.1 4\d\d /, base.slice(0, 30));
      client.socket.destroy();
    }
  }
});

t.test(
  'submission connection: pipelined requests wait in the socket, and take a turn each',
  async (t) => {
    const { tcpPort, app, port } = await startTestApi(t);
    const accepted = once(app.server, 'connection');
    const client = new RawHttpConnection(tcpPort);
    const [socket] = await accepted;
    const counts = { served: 0, inThisTurn: 0, inOneTurnMax: 0, bytesAheadMax: 0 };
    const text = requestText({ query: '?wait=admitted', body: latin1(writer.envelope('again')) });
    const { submit } = port.main;
    port.main.submit = async (...parameters) => {
      counts.bytesAheadMax = Math.max(
        counts.bytesAheadMax,
        socket.bytesRead - counts.served++ * text.length,
      );
      counts.inOneTurnMax = Math.max(counts.inOneTurnMax, ++counts.inThisTurn);
      setImmediate(() => (counts.inThisTurn = 0));
      if (counts.served > 20) await sleep(1);
      return submit.apply(port.main, parameters);
    };
    client.send(text.repeat(10_000));
    await until(() => counts.served > 300);
    client.socket.destroy();
    t.equal(counts.inOneTurnMax, 1);
    t.ok(counts.bytesAheadMax < 256 << 10, `${counts.bytesAheadMax} bytes were read ahead`);
  },
);

t.test('submission connection: other requests follow on the same connection', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const client = new RawHttpConnection(tcpPort);
  const submission = requestText({ body: latin1(writer.envelope('first')) });
  // In parts: the head, half of the body, then the rest and the next request.
  const bodyStart = submission.indexOf('\r\n\r\n') + 4;
  client.send(submission.slice(0, bodyStart));
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
  client.send(submission.slice(bodyStart, bodyStart + 20));
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
  client.send(
    `${submission.slice(bodyStart + 20)}${submission}GET /livez HTTP/1.1\r\nHost: x\r\n\r\n`,
  );
  await client.waitFor(/"duplicate":false.*"duplicate":true.*"pass"/s);
  await client.send(submission).waitFor(/"pass".*"duplicate":true/s);
  client.socket.destroy();
});

t.test('submission connection: serves what `fetch` sends', async (t) => {
  const { url, app } = await startTestApi(t);
  let servedByNode = 0;
  app.server.on('request', () => servedByNode++);
  const headers = { 'content-type': 'application/octet-stream' };
  const request = { method: 'POST', headers, body: writer.envelope('fetched') };
  const response = await fetch(`${url}/v1/transactions?wait=certified`, request);
  t.match(await response.json(), { status: 'certified', block: { hash: /^[0-9a-f]{64}$/ } });
  t.equal(servedByNode, 0);
});

t.test(
  'submission connection: a head that differs from the last one is parsed again',
  async (t) => {
    const { tcpPort } = await startTestApi(t);
    const client = new RawHttpConnection(tcpPort);
    const submission = requestText({ body: latin1(writer.envelope('first')) });
    const longer = requestText({ body: latin1(writer.envelope('first')) }, 'Accept: text/html\r\n');
    const sameHead = requestText({ body: latin1(writer.envelope('other')) });
    await client.send(submission + sameHead + longer).waitFor(/ 200 .* 200 .* 406 /s);
    client.socket.destroy();
  },
);

t.test(
  'submission connection: it is closed when idle, and not while its client waits',
  async (t) => {
    const limits = { keepAliveTimeoutMs: 20, headersTimeoutMs: 200 };
    const { tcpPort, port } = await startTestApi(t, {}, limits);
    const { submit } = port.main;
    port.main.submit = (...parameters) =>
      sleep(250).then(() => submit.apply(port.main, parameters));
    const submission = requestText({ body: latin1(writer.envelope('slow')) });
    const client = new RawHttpConnection(tcpPort).send(submission + submission);
    t.match(await client.waitForClose(), /"duplicate":false.*"duplicate":true/s);
  },
);

t.test('submission connection: large bodies arrive in parts, within a budget', async (t) => {
  // The budget holds one of these requests: Node's server reads the others.
  const { tcpPort } = await startTestApi(t, {}, { unfinishedBodyBytesMax: 8 * 300_000 });
  const type = 'application/vnd.verbatim.envelopes';
  const listOf = (name: string) =>
    encodeList(
      Array.from({ length: 10 }, (_, i) => writer.envelope(`${name} ${i}`.padEnd(20_000))),
    );
  for (const round of [1, 2]) {
    const clients = ['a', 'b', 'c'].map((name) => {
      const text = requestText({ type, body: latin1(listOf(`${name}${round}`)) });
      return { client: new RawHttpConnection(tcpPort).send(text.slice(0, 70_000)), text };
    });
    for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
    for (const { client, text } of clients) {
      await client.send(`${text.slice(70_000)}${text}`).waitFor(/"index":9,.*"index":9,.*\]/s);
      t.equal(client.received.match(/"duplicate":false/g)?.length, 10);
      t.equal(client.received.match(/"duplicate":true/g)?.length, 10);
      client.socket.destroy();
    }
  }
});

t.test('submission connection: a body above the limit, or cut short, is rejected', async (t) => {
  const { tcpPort } = await startTestApi(t, {}, { bodyBytesMax: 100_000 });
  const large = new RawHttpConnection(tcpPort).send(requestText({ body: 'x'.repeat(100_001) }));
  await large.waitFor(/^HTTP\/1\.1 413 .*the limit is 100000/s);
  large.socket.destroy();
  const cut = new RawHttpConnection(tcpPort);
  cut.send(requestText({ body: 'x'.repeat(90_000) }).slice(0, -1)).socket.end();
  t.match(await cut.waitForClose(), /^HTTP\/1\.1 400 /);
});

t.test('submission connection: a body that arrives byte by byte gets 408', async (t) => {
  const timeouts = { headersTimeoutMs: 50, requestTimeoutMs: 50, timeoutCheckIntervalMs: 5 };
  const { tcpPort } = await startTestApi(t, {}, timeouts);
  const text = requestText({ body: 'x'.repeat(5_000) });
  const client = new RawHttpConnection(tcpPort).send(text.slice(0, -4_900));
  const trickle = setInterval(() => client.send('x'), 100);
  t.match(await client.waitForClose(), /^HTTP\/1\.1 408 /);
  clearInterval(trickle);
});

t.test('submission connection: responses that clients do not read are limited', async (t) => {
  const { tcpPort, app } = await startTestApi(t, {}, { unreadResponseBytesMax: 3 << 20 });
  let closedCount = 0;
  app.server.on('connection', (socket) => socket.on('close', () => closedCount++));
  // Each item of the list has two bytes, and its result more than a hundred.
  const type = 'application/vnd.verbatim.envelopes';
  const body = latin1(encodeList(Array<Uint8Array>(8_000).fill(Uint8Array.of(1))));
  const clients = Array.from({ length: 12 }, () => {
    const client = new RawHttpConnection(tcpPort);
    client.socket.pause();
    return client.send(requestText({ type, body }).repeat(20));
  });
  await until(() => closedCount > 0);
  for (const { socket } of clients) socket.destroy();
});

t.test('simple head: spaces before a byte that is not ASCII are read once', async (t) => {
  // A parser that tries each split of the spaces does not finish this input.
  const spaces = ' '.repeat(1_000_000);
  t.equal(parseSimpleHead(`POST / HTTP/1.1\r\nA:${spaces}\xe9`), undefined);
  const head = `POST / HTTP/1.1\r\nHost:${spaces}a${spaces}\r\nContent-Length: 1`;
  t.equal(parseSimpleHead(head)?.headers.host, 'a');
});

/** A generator of random numbers with a seed (mulberry32). */
function createRandom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state + 0x6d2b79f5) | 0;
    let value = Math.imul(state ^ (state >>> 15), 1 | state);
    value = (value + Math.imul(value ^ (value >>> 7), 61 | value)) ^ value;
    return ((value ^ (value >>> 14)) >>> 0) % below;
  };
}

t.test('simple head: what it accepts, the parser of Node reads alike', async (t) => {
  type Seen = { url: string | undefined; headers: IncomingHttpHeaders; length: number };
  let seen: Seen | undefined;
  const server = createServer(async (request, response) => {
    const body = await buffer(request);
    seen = { url: request.url, headers: request.headers, length: body.length };
    response.end('ok');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const head = [
    'POST /v1/transactions?wait=certified HTTP/1.1',
    'Host: localhost:9443',
    'Content-Type: application/octet-stream',
    'Content-Length: 12',
    'Connection: keep-alive',
    'Accept: */*',
  ];
  const pieces = ['\r', '\n', '\r\n', ' ', '\t', ':', '0', '1', '-', ',', 'é', '\0', 'Host: b\r\n'];
  const random = createRandom(7);
  let accepted = 0;
  for (let run = 0; run < 3_000; run++) {
    const lines = head.filter(() => random(8) > 0);
    let text = lines
      .sort((a, b) => Number(b.startsWith('POST')) - Number(a.startsWith('POST')) || random(3) - 1)
      .join('\r\n');
    for (let change = random(3); change > 0; change--) {
      const at = random(text.length + 1);
      text = text.slice(0, at) + pieces[random(pieces.length)] + text.slice(at + random(2));
    }
    const parsed = parseSimpleHead(text);
    if (parsed === undefined || parsed.contentLength > 1_000) continue;
    if (++accepted % 10 > 0) continue; // Each needs a connection.
    seen = undefined;
    const client = new RawHttpConnection(port);
    await client.send(`${text}\r\n\r\n${'x'.repeat(parsed.contentLength)}`).waitFor(/ok$/);
    client.socket.destroy();
    const { url, headers, contentLength } = parsed;
    t.strictSame(
      seen,
      { url, headers: { ...headers }, length: contentLength },
      JSON.stringify(text),
    );
  }
  t.ok(accepted > 300, `${accepted} heads were accepted`);
});
