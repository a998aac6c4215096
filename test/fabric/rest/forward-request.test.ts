/** The server of the REST interface in front of fake channels. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createRestServer, type RestServerOptions } from '../../../fabric/rest/rest-server.ts';
import { type FakePort, transactionIdOf, Writer } from '../../support/fake-port.ts';
import { RawHttpConnection } from '../../support/raw-http-connection.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { createTestApi, until } from '../../support/test-api.ts';
import { serverTls, TestAuthority } from '../support/certificates.ts';
import { credentialsOf } from '../support/host.ts';
import { createHttpClient, listen } from '../support/http.ts';

type Options = Partial<RestServerOptions> & {
  /** The socket of every channel, instead of its own. */
  readonly socket?: () => string | undefined;
};

async function start(t: Test, names: readonly string[], { socket, ...options }: Options = {}) {
  const folder = await makeTempFolder(t);
  const channels = new Map<string, { readonly port: FakePort; readonly socket: string }>();
  for (const name of names) {
    const { app, port } = createTestApi(t, { sealing: 'by hand' });
    const path = join(folder, name);
    await app.listen({ path });
    channels.set(name, { port, socket: path });
  }
  const server = createRestServer({
    registrar: {
      get channels() {
        return [...channels.keys()].map((name) => ({ name }));
      },
      openRest: async (name) => (socket ? socket() : channels.get(name)?.socket),
      onChange: () => () => {},
    },
    version: '1.2.3',
    browsers: {},
    hasExpirationChecks: true,
    getTls: undefined,
    log: () => {},
    ...options,
  });
  const tcpPort = await listen(t, server);
  return { channels, tcpPort, ask: createHttpClient(tcpPort) };
}

t.test('REST: each channel has a base URL, and the only one needs none', async (t) => {
  const { channels, ask } = await start(t, ['a', 'b']);
  const linksAt = async (path: string, headers = {}) => {
    const { status, text } = await ask('GET', path, { headers });
    return [status, JSON.parse(text).links?.blocks];
  };
  t.strictSame(await linksAt('/channels/a'), [200, '/channels/a/v1/blocks']);
  t.strictSame(await linksAt('/channels/b/', { 'x-forwarded-prefix': '/orderer' }), [
    200,
    '/orderer/channels/b/v1/blocks',
  ]);
  t.match(await ask('HEAD', '/channels/a/v1/chain'), { status: 200, text: '' });
  for (const path of [
    '/v1/chain',
    '/',
    '/readyz',
    '/channels/c/v1/chain',
    '/channels/',
    '/v1/channels/c/chain',
  ]) {
    const { status, headers, text } = await ask('GET', path);
    t.match([status, headers['content-type']], [404, 'application/problem+json'], path);
    t.match(JSON.parse(text), { code: 'no-such-channel', detail: /\/channels\/a, \/channels\/b/ });
  }
  for (const path of ['/problems/no-such-channel', '/docs'])
    t.equal((await ask('GET', path)).status, 200, path);
  channels.delete('b');
  t.strictSame(await linksAt('/'), [200, '/v1/blocks']);
  t.equal((await ask('GET', '/v1/chain')).status, 200);
  channels.delete('a');
  t.match(JSON.parse((await ask('GET', '/v1/chain')).text), { detail: /joined no channel/ });
});

t.test('REST: a channel that does not run has a response that clients retry', async (t) => {
  const stopped = await start(t, ['a'], { socket: () => undefined });
  const retried = { status: 503, headers: { 'retry-after': '1' } };
  t.match(await stopped.ask('GET', '/v1/chain'), { ...retried, text: /catching-up/ });
  const failed = await start(t, ['a'], { socket: () => '/nowhere/socket' });
  t.match(await failed.ask('GET', '/v1/chain'), { ...retried, text: /shutting-down/ });
  const connection = new RawHttpConnection(failed.tcpPort);
  connection.send('POST /v1/transactions HTTP/1.1\r\nHost: a\r\nContent-Length: 5000000\r\n\r\n');
  connection.socket.write(Buffer.alloc(5_000_000));
  connection.send('GET /v1/chain HTTP/1.1\r\nHost: a\r\n\r\n');
  await connection.waitFor(/ 503 [\s\S]* 503 /);
  connection.socket.destroy();
});

t.test('REST: bodies, waits and streams pass at the speed of both sides', async (t) => {
  const { channels, tcpPort, ask } = await start(t, ['a']);
  const { port } = channels.get('a')!;
  const envelope = Buffer.from(new Writer().envelope('x'.repeat(300_000)));
  const type = { 'content-type': 'application/octet-stream' };
  const submitted = ask('POST', '/v1/transactions?wait=certified', {
    headers: { ...type, 'transfer-encoding': 'chunked' },
    body: envelope,
  });
  const stream = new RawHttpConnection(tcpPort);
  stream.send('GET /channels/a/v1/blocks/stream?from=0 HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await stream.waitFor(/event: block/);
  await until(async () => (await port.main.transaction(transactionIdOf(envelope))) !== undefined);
  port.main.seal();
  t.match(await submitted, { status: 200, headers: { 'verbatim-height': '2' } });
  await stream.waitFor(/\nid: 1\n/);
  stream.socket.destroy();

  const expecting = new RawHttpConnection(tcpPort);
  const head = `POST /v1/transactions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\n`;
  expecting.send(`${head}Expect: 100-continue\r\nContent-Length: ${envelope.length}\r\n\r\n`);
  await expecting.waitFor(/^HTTP\/1.1 100 Continue\r\n\r\n/);
  expecting.socket.write(envelope);
  await expecting.waitFor(/HTTP\/1.1 200 [\s\S]*"duplicate":true/);
  expecting.send(`${head}Expect: 100-continue\r\nContent-Length: 99999999\r\n\r\n`);
  await expecting.waitFor(/HTTP\/1.1 413 /);
  expecting.socket.destroy();
});

t.test('REST: malformed requests and pages of other sites are refused', async (t) => {
  const { tcpPort, ask } = await start(t, ['a']);
  const raw = new RawHttpConnection(tcpPort).send('GET /v1/chain HTTP/1.1\r\n\r\n');
  await raw.waitFor(/^HTTP\/1.1 400 [\s\S]*has no header `Host`/);
  raw.socket.destroy();
  t.match(await new RawHttpConnection(tcpPort).send('junk\r\n\r\n').waitForClose(), / 400 /);
  const headers = { origin: 'http://elsewhere.example' };
  for (const path of ['/v1/chain', '/channels/c'])
    t.match(await ask('GET', path, { headers }), { status: 403, text: /foreign-site/ }, path);
});

t.test('REST: with TLS, client certificates can be required', async (t) => {
  const authority = new TestAuthority('root');
  const tls = serverTls(authority);
  const { certificate, privateKeyPem } = authority.issue({ name: 'client' });
  const client = { ca: authority.certificate };
  const own = { ...client, cert: certificate, key: privateKeyPem };
  const strict = await start(t, ['a'], { getTls: credentialsOf(tls, 'rest') });
  t.match(await strict.ask('GET', '/v1/chain', { tls: own }), { status: 200 });
  await t.rejects(strict.ask('GET', '/v1/chain', { tls: client }));
  const open = await start(t, ['a'], {
    getTls: credentialsOf({ ...tls, clientAuthRequired: false, clientRoots: [] }, 'rest'),
  });
  t.match(await open.ask('GET', '/v1/chain', { tls: client }), { status: 200 });
});
