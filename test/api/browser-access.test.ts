/**
 * Tests which web pages may use an orderer. The headers are those that Chromium 156 sends: none of
 * `Sec-Fetch-*` to a URL that is neither HTTPS nor loopback.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { BrowserAccess } from '../../api/http/browser-access.ts';
import { buildServer } from '../../api/rest/server.ts';
import { plainFetch, readBody } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { FakePort } from '../support/fake-port.ts';

type Headers = Record<string, string>;
type Test = { teardown(callback: () => unknown): void };

function createApi(t: Test, hosts: string[] = []) {
  const port = new FakePort();
  const browsers = { names: ['node2', 'ledger.corp.example'], hosts };
  const app = buildServer(port, { crypto: nodeCrypto, browsers });
  t.teardown(() => app.close());
  const get = async (headers: Headers, url = '/v1/chain') => app.inject({ url, headers });
  const post = async (headers: Headers) =>
    app.inject({
      method: 'POST',
      url: '/v1/transactions?wait=certified',
      headers: { 'content-type': 'text/plain', ...headers },
      payload: 'x',
    });
  return { port, app, get, post };
}

const language = { 'accept-language': 'en-US,en;q=0.9' };
const evil = 'http://evil.example';
const crossSite = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors', ...language };

t.test('browser access: pages of other sites can neither write nor read', async (t) => {
  const { port, get, post } = createApi(t);
  const writes: Record<string, Headers> = {
    'a page of another site': { host: 'localhost:8001', origin: evil, ...crossSite },
    'a page without an origin': { host: 'localhost:8001', origin: 'null', ...crossSite },
    'an older browser': { host: '127.0.0.1:8001', origin: evil },
    'another port of this machine': { host: 'localhost:8001', origin: 'http://localhost:3000' },
    'a rebound name': { host: 'evil.example:8001', origin: `${evil}:8001`, ...language },
  };
  for (const [name, headers] of Object.entries(writes)) {
    const { statusCode, json } = await post(headers);
    t.equal(statusCode, 403, name);
    t.match(json(), { code: 'foreign-site' });
  }
  t.equal(port.main.height, 1, 'nothing was ordered');
  const reads: Record<string, Headers> = {
    'fetch and EventSource': { host: 'localhost:8001', origin: evil, ...crossSite },
    'an image or a script': { host: 'localhost:8001', ...crossSite },
    'a rebound name': { host: 'evil.example:8001', ...language },
    'a rebound name with changed headers': { host: 'evil.example:8001', 'accept-language': '' },
    'a browser without a language': { host: 'evil.example', 'user-agent': 'Mozilla/5.0 (X11)' },
  };
  for (const [name, headers] of Object.entries(reads)) {
    for (const url of ['/v1/blocks/latest', '/v1/blocks/stream?until=0', '/', '/none']) {
      t.equal((await get(headers, url)).json().code, 'foreign-site', `${name}: ${url}`);
    }
  }
  t.match(
    (await get(reads['a rebound name'] ?? {})).json().detail,
    /"evil\.example".*`api\.hosts`/,
  );
});

t.test('browser access: other clients may use any host name', async (t) => {
  const { get, post } = createApi(t);
  const clients: Record<string, Headers> = {
    curl: { 'user-agent': 'curl/8.5.0', accept: '*/*' },
    Python: { 'user-agent': 'python-requests/2.31', 'accept-encoding': 'gzip, deflate' },
    'fetch of Node': { 'accept-language': '*', 'sec-fetch-mode': 'cors', 'user-agent': 'node' },
  };
  for (const [name, headers] of Object.entries(clients)) {
    for (const host of ['node7:8001', 'orderer.internal.example', 'localhost']) {
      t.equal((await get({ host, ...headers })).statusCode, 200, `${name}: ${host}`);
      t.equal((await post({ host, ...headers })).statusCode, 200, `${name}: ${host}`);
    }
  }
});

t.test('browser access: our client may use any host name without TLS', async (t) => {
  const access = new BrowserAccess({});
  const server = createServer(({ method, headers }, response) =>
    response.end(access.check({ method, headers: { ...headers, host: 'ledger.svc' } })?.code),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const url = `http://[::ffff:127.0.0.1]:${(server.address() as AddressInfo).port}`;
  t.equal((await readBody(await plainFetch(url, {}), Infinity)).length, 0);
});

t.test('browser access: pages of the orderer itself, under its known names', async (t) => {
  const { get, post } = createApi(t);
  for (const host of ['node2:8001', 'LEDGER.corp.example.', '10.0.0.2:8001', '[fd00::2]:8001']) {
    t.equal((await get({ host, ...language })).statusCode, 200, host);
    t.equal((await post({ host, origin: `http://${host}`, ...language })).statusCode, 200, host);
  }
  const typed = { 'sec-fetch-site': 'none', 'sec-fetch-mode': 'navigate', ...language };
  t.equal((await get({ host: 'localhost:8001', ...typed })).statusCode, 200);
  const link = { ...crossSite, 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
  t.equal((await get({ host: 'localhost:8001', ...link })).statusCode, 200, 'a link to the API');
  // A proxy with TLS: the browser knows its name by the certificate.
  const proxied = { origin: 'https://api.example', 'sec-fetch-site': 'same-origin', ...language };
  for (const host of ['api.example', '127.0.0.1:8001']) {
    t.equal((await post({ host, ...proxied })).statusCode, 200, host);
  }
});

t.test('browser access: `api.hosts` lists names of a proxy, and sites with CORS', async (t) => {
  const { app, get, post } = createApi(t, ['api.example', 'localhost:3000']);
  t.equal((await get({ host: 'api.example', ...language })).statusCode, 200);
  const origin = 'http://localhost:3000';
  const page = { host: 'localhost:8001', origin, 'sec-fetch-site': 'same-site', ...language };
  const response = await post(page);
  t.equal(response.statusCode, 200);
  t.match(response.headers, { 'access-control-allow-origin': origin, vary: 'origin' });
  t.equal((await get(page, '/v1/blocks/9')).headers['access-control-allow-origin'], origin);
  const preflight = await app.inject({
    method: 'OPTIONS',
    url: '/v1/transactions',
    headers: { ...page, 'access-control-request-method': 'POST' },
  });
  t.equal(preflight.statusCode, 204);
  t.match(preflight.headers, { 'access-control-allow-methods': /POST/ });
  const other = await post({ ...page, origin: 'http://localhost:3001' });
  t.same([other.statusCode, other.headers['access-control-allow-origin']], [403, undefined]);
  const { post: postAnywhere } = createApi(t, ['*']);
  t.equal((await postAnywhere({ host: 'localhost', origin: evil, ...crossSite })).statusCode, 200);
});
