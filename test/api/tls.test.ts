/** Tests TLS, client certificates and HTTP/2. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import {
  type ClientHttp2Session,
  connect as connectHttp2,
  constants,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import t, { type Test } from 'tap';
import type { Limits } from '../../api/http/limits.ts';
import { Client } from '../../client/client.ts';
import { type Credentials, createFetch } from '../../client/transport/credentials.ts';
import type { FakeOptions } from '../support/fake-port.ts';
import { TestAuthority } from '../support/test-certificates.ts';

import { until } from '../support/until.ts';
import { bearer, startGuardedApi } from './guarded-api.ts';

const authority = new TestAuthority();
const ca = authority.certificate;
const warnings: Error[] = [];
process.on('warning', (warning) => warnings.push(warning));

async function start(t: Test, limits: Partial<Limits> = {}, fake: FakeOptions = {}) {
  const tls = { current: { ...authority.issue('first'), clientCa: ca } };
  const api = await startGuardedApi(t, fake, { getTls: () => tls.current, limits });
  const openSession = (options: object = {}): ClientHttp2Session => {
    const session = connectHttp2(api.url, { ca, ...options }).on('error', () => {});
    t.teardown(() => session.destroy());
    return session;
  };
  return { ...api, tls, openSession };
}

async function send(
  session: ClientHttp2Session,
  headers: OutgoingHttpHeaders,
  body?: string | Uint8Array,
) {
  const stream = session.request({ ...bearer('writer'), ...headers });
  if (body !== undefined) stream.end(body);
  const [head] = await once(stream, 'response');
  return { status: head[':status'], headers: head, body: await text(stream) };
}

const postText = { ':method': 'POST', ':path': '/v1/transactions', 'content-type': 'text/plain' };

t.test('TLS: a renewed certificate serves new connections, and open ones go on', async (t) => {
  const { tcpPort, tls, openSession } = await start(t);
  const commonName = async () => {
    const socket = connectTls({ host: '127.0.0.1', port: tcpPort, ca });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return CN;
  };
  const session = openSession();
  t.match(await send(session, { ':path': '/v1/chain' }), { status: 200 });
  t.equal(await commonName(), 'first');
  tls.current = { ...authority.issue('second'), clientCa: ca };
  t.equal(await commonName(), 'second');
  t.match(await send(session, { ':path': '/v1/chain' }), { status: 200 });
});

t.test('TLS: plain HTTP gets a problem, and unfinished handshakes are closed', async (t) => {
  const response = await fetch((await start(t)).url.replace('https', 'http'));
  t.match([response.status, await response.json()], [400, { detail: /URL with https/ }]);
  // On a busy machine, the first `fetch` of a process would take longer than this timeout.
  const { tcpPort } = await start(t, { headersTimeoutMs: 200 });
  for (const bytes of [[], [0x16], [0x16, 3, 1, 0, 1, 255]]) {
    const socket = connect(tcpPort, '127.0.0.1').on('error', () => {});
    socket.resume().write(Buffer.from(bytes));
    await t.resolves(once(socket, 'close'));
  }
});

t.test('mutual TLS: the common name of a valid certificate names the client', async (t) => {
  const { url, openSession } = await start(t);
  const read = (credentials: Credentials) =>
    new Client({ orderers: [url], fetch: createFetch({ ca, ...credentials }) }).chain();
  const audit = authority.issue('audit.example.com');
  const forged = new TestAuthority().issue('audit.example.com');
  t.match(await read(audit), { channel: 'main' });
  await t.rejects(read({}), { code: 'no-credentials', message: /no token/ });
  await t.rejects(read(forged), { code: 'no-credentials', message: /certificate is not valid/ });
  await t.rejects(read(authority.issue('other')), {
    message: /common name "other"/,
  });
  t.match(await read({ ...forged, token: 'reader' }), { channel: 'main' });
  await t.rejects(read({ ...audit, token: 'wrong' }), { code: 'no-credentials' });
  const session = openSession({ cert: audit.certificate, key: audit.key });
  const anonymous = { authorization: undefined };
  t.match(await send(session, { ':path': '/v1/chain', ...anonymous }), { status: 200 });
  t.match(await send(session, { ...postText, ...anonymous }, 'a'), { status: 403 });
  t.capture(Date, 'now', () => Date.UTC(2200, 0));
  t.match(await send(session, { ':path': '/v1/chain', ...anonymous }), {
    status: 401,
    body: /has expired/,
  });
});

t.test('mutual TLS: a resumed session has the client of its first handshake', async (t) => {
  const { tcpPort } = await start(t);
  const statusAfterResumption = async (pair?: { certificate: string; key: string }) => {
    const options = { host: '127.0.0.1', port: tcpPort, ca };
    const first = connectTls({ ...options, cert: pair?.certificate, key: pair?.key }).resume();
    const [session] = await once(first, 'session');
    first.destroy();
    const second = connectTls({ ...options, session });
    await once(second, 'secureConnect');
    t.ok(second.isSessionReused());
    second.write('GET /v1/chain HTTP/1.0\r\n\r\n');
    return (await text(second)).split(' ')[1];
  };
  t.equal(await statusAfterResumption(), '401');
  t.equal(await statusAfterResumption(new TestAuthority().issue('audit.example.com')), '401');
  t.equal(await statusAfterResumption(authority.issue('audit.example.com')), '200');
});

t.test('HTTP/2: submissions, reads, problems and large responses', async (t) => {
  const { openSession, errors, port } = await start(t);
  const session = openSession();
  const large = 'x'.repeat(900_000);
  const submission = {
    ...postText,
    ':path': '/v1/transactions?wait=certified',
    expect: '100-continue',
  };
  for (let count = 0; count < 4; count++)
    t.match(await send(session, submission, large), { status: 200 });
  const ranges = Array.from({ length: 12 }, () =>
    send(session, { ':path': '/v1/blocks?transactions=full' }),
  );
  for (const { body } of await Promise.all(ranges))
    t.equal(JSON.parse(body).length, port.main.height);
  const { headers } = await send(session, { ':path': '/v1/blocks/1' });
  t.match(await send(session, { ':path': '/v1/blocks/1', 'if-none-match': headers.etag }), {
    status: 304,
  });
  t.match(await send(session, { ':path': '/v1/blocks/stream', ':method': 'HEAD' }), {
    status: 200,
  });
  t.match(await send(session, { ':path': '/v1/chain', ':method': 'OPTIONS' }, ''), { status: 204 });
  t.match(await send(session, { ':path': '/%' }), { status: 400, body: /malformed-request/ });
  t.match(await send(session, { ':path': '/none' }), { status: 404 });
  t.match(await send(session, { ...postText, ...bearer('reader') }, large), { status: 403 });
  t.match(await send(session, { ':path': '/v1/chain', origin: 'https://example.com' }), {
    body: /foreign-site/,
  });
  t.strictSame([errors, warnings], [[], []]);
});

t.test('HTTP/2: a hundred streams share one connection, and end with it', async (t) => {
  const { openSession, port } = await start(t);
  const session = openSession();
  const open = (query: string) =>
    session.request({ ':path': `/v1/blocks/stream?${query}`, ...bearer('reader') });
  const streams = Array.from({ length: 100 }, () => open('from=1&until=1'));
  await Promise.all(streams.map((stream) => once(stream, 'response')));
  t.match(await send(session, postText, 'a'), { status: 200 });
  const bodies = await Promise.all(streams.map((stream) => text(stream)));
  t.ok(bodies.every((body) => /event: block.*event: end/s.test(body)));
  for (const leave of ['cancel', 'disconnect']) {
    const stream = open('from=9').on('error', () => {});
    await until(() => port.main.heightCallbacks.size === 1);
    if (leave === 'cancel') stream.close(constants.NGHTTP2_CANCEL);
    else session.destroy();
    await t.resolves(
      until(() => port.main.heightCallbacks.size === 0),
      leave,
    );
  }
});

t.test('HTTP/2: a body that is cancelled or too slow is not submitted', async (t) => {
  const { openSession, port, errors } = await start(
    t,
    { headersTimeoutMs: 1_000, requestTimeoutMs: 1_000 },
    { sealing: 'by hand' },
  );
  const begin = async (session: ClientHttp2Session) => {
    const stream = session.request({ ...postText, ...bearer('writer') }).on('error', () => {});
    stream.write('a part');
    await send(session, { ':path': '/livez' });
    return stream;
  };
  const [session, lost] = [openSession(), openSession()];
  (await begin(session)).destroy();
  (await begin(session)).destroy(new Error('cancelled'));
  await begin(lost);
  lost.destroy();
  const slow = session.request({ ...postText, ...bearer('writer') });
  slow.write('a part');
  t.match((await once(slow, 'response'))[0], { ':status': 408 });
  slow.resume().end('the rest');
  await send(session, { ':path': '/livez' });
  port.main.seal();
  t.strictSame([port.main.height, errors], [1, []]);
});

t.test('HTTP/2: connections and requests are limited, and idle connections closed', async (t) => {
  const { openSession } = await start(t, { connectionsMax: 2, keepAliveTimeoutMs: 300 });
  const [first, second] = [openSession(), openSession()];
  const open = (session: ClientHttp2Session) =>
    session.request({ ':path': '/v1/blocks/stream', ...bearer('reader') }).resume();
  const streams = [open(first), open(second)];
  await Promise.all(streams.map((stream) => once(stream, 'response')));
  await t.rejects(send(first, { ':path': '/livez' }), { message: /REFUSED_STREAM/ });
  const idle = once(first, 'close');
  streams[1]?.close();
  await once(streams[1]!, 'close');
  const waiting = open(second);
  await once(waiting, 'response');
  streams[0]?.close();
  await t.resolves(idle);
});

t.test('HTTP/2: a shutdown ends streams with their position', async (t) => {
  const { openSession, app, tcpPort } = await start(t);
  const stream = openSession().request({
    ':path': '/v1/blocks/stream?from=1',
    ...bearer('reader'),
  });
  await once(stream, 'response');
  const silent = connect(tcpPort, '127.0.0.1').on('error', () => {});
  await once(silent, 'connect');
  const [body] = await Promise.all([text(stream), app.close()]);
  t.match(body, '"reason":"restart"');
  t.strictSame(warnings, []);
});

t.test('TLS: an orderer cannot borrow a client certificate by a redirect', async (t) => {
  const location = `${(await start(t)).url}/v1/chain`;
  const liar = createServer((_, response) => response.writeHead(307, { location }).end());
  await once(liar.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => liar.close().closeAllConnections());
  const send = createFetch({ ca, ...authority.issue('audit.example.com') });
  t.equal((await send(location, {})).status, 200);
  t.equal((await send(`http://127.0.0.1:${(liar.address() as AddressInfo).port}`, {})).status, 307);
});
