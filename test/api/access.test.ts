/** Tests the roles of clients, their rate limits, and the file that lists them. */

import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import t from 'tap';
import {
  ClientList,
  formatClients,
  hashToken,
  parseClients,
} from '../../api/access/client-list.ts';
import {
  createAddressList,
  findClientAddress,
  RequestCounter,
} from '../../api/access/rate-limits.ts';
import { type Role, roles } from '../../api/access/roles.ts';
import type { OpenApiDocument } from '../../api/pages/reference/document.ts';
import { Client } from '../../client/client.ts';
import { createOperationsServer } from '../../orderer/host/operations/operations-server.ts';
import { damage } from '../support/damage.ts';
import { Writer } from '../support/fake-port.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { bearer, policyOf, startGuardedApi, testClients } from './guarded-api.ts';

const writer = new Writer();

/** The status and the code of the problem, if there is one. */
async function outcome(url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(url, init);
  if (!response.ok)
    return `${response.status} ${((await response.json()) as { code: string }).code}`;
  await response.body?.cancel();
  return String(response.status);
}

/** With the few headers that bypass Node's HTTP server, unless `headers` has others. */
async function post(
  url: string,
  type: string,
  body: string | Uint8Array,
  headers: object,
  agent?: Agent,
) {
  const options = { method: 'POST', headers: { 'content-type': type, ...headers }, agent };
  const sent = request(`${url}/v1/transactions?wait=admitted`, options).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const { code } = JSON.parse(await text(response));
  return {
    result: [response.statusCode, code].filter(Boolean).join(' '),
    headers: response.headers,
  };
}

t.test('access: every read of a channel needs a role', async (t) => {
  const { url } = await startGuardedApi(t);
  const { paths } = (await (await fetch(`${url}/openapi.json`)).json()) as OpenApiDocument;
  const reads = Object.keys(paths).filter((path) => path.startsWith('/v1') && paths[path]?.['get']);
  t.ok(reads.length > 30);
  for (const path of reads) {
    const isForOperators = /\/(installation|restart\/blocks)$/.test(path);
    const other = path === '/v1/deletion-challenge' ? 'not-an-administrator' : 'not-a-reader';
    const target = url + path.replace('{channel}', 'main').replaceAll(/\{\w+\}/g, '0');
    const results = [undefined, 'wrong', 'suspended'].map((token) =>
      outcome(target, { headers: bearer(token) }),
    );
    t.strictSame(
      await Promise.all(results),
      [
        '401 no-credentials',
        '401 no-credentials',
        isForOperators ? '403 not-an-operator' : `403 ${other}`,
      ],
      path,
    );
  }
  for (const token of ['reader', 'writer', 'operator'])
    t.equal(await outcome(`${url}/v1/chain`, { headers: bearer(token) }), '200');
  t.equal(await outcome(`${url}/v1/channels/other/chain`), '401 no-credentials');
  const { headers } = await fetch(`${url}/v1/chain`, { method: 'HEAD' });
  t.equal(headers.get('www-authenticate'), 'Bearer realm="verbatim"');
  t.equal(headers.get('verbatim-height'), null);
  const wrong = await fetch(`${url}/v1/chain`, { headers: { authorization: 'bearer  secret' } });
  t.match(wrong.headers.get('www-authenticate'), 'error="invalid_token"');
  t.notMatch(await wrong.text(), 'secret');
});

t.test('access: an auditor reads the log and the configs, and nothing else', async (t) => {
  const { url, state } = await startGuardedApi(t);
  state.policy = policyOf({ audit: { roles: ['auditor'], tokenSha256: hashToken('audit') } });
  const isAllowed = async (path: string) =>
    !/^40[13]/.test(await outcome(url + path, { headers: bearer('audit') }));
  const { paths } = (await (await fetch(`${url}/openapi.json`)).json()) as OpenApiDocument;
  const allowed = new Set<string>();
  for (const path of Object.keys(paths).filter((path) => path.startsWith('/v1'))) {
    const target = path.replace('{channel}', 'main').replaceAll(/\{[^}]+\}/g, '1');
    if (paths[path]?.['get'] && (await isAllowed(target)))
      allowed.add(target.replace(/^\/v1(\/channels\/main(?=\/))?/, ''));
  }
  t.strictSame([...allowed].sort(), [
    '/chain',
    '/claim',
    '/configs',
    '/log/checkpoint',
    '/log/policy',
    '/log/tile/1',
  ]);
  t.equal(await outcome(`${url}/v1/blocks/0`, { headers: bearer('audit') }), '200');
  for (const block of ['latest', 'oldest', '00', '0'.repeat(64), '1?block=0', '0/transactions'])
    t.notOk(await isAllowed(`/v1/blocks/${block}`), block);
  t.equal((await post(url, 'text/plain', 'a', bearer('audit'))).result, '403 not-a-writer');
});

t.test('access: probes and documents need no role, and only readers see the checks', async (t) => {
  const { url, port } = await startGuardedApi(t);
  for (const path of ['/', '/livez', '/readyz', '/openapi.json', '/problems/schema'])
    t.equal(await outcome(url + path, { headers: bearer('wrong') }), '200', path);
  port.checks = () => [{ name: 'quorum', pass: false, observed: '1' }];
  const anonymous = await fetch(`${url}/readyz`);
  t.strictSame([anonymous.status, await anonymous.json()], [503, { status: 'fail', checks: {} }]);
  const known = await fetch(`${url}/readyz`, { headers: bearer('reader') });
  t.match(await known.json(), { checks: { quorum: { observed: '1' } } });
});

for (const [way, extra] of [
  ['own parser', {}],
  ["Node's parser", { 'x-request-id': 'a' }],
] as const) {
  t.test(`access: data needs the role writer, and a signed envelope none (${way})`, async (t) => {
    const { url, port } = await startGuardedApi(t, {
      writers: [writer.creator],
      sealing: 'by hand',
    });
    const send = async (type: string, body: string | Uint8Array, token?: string) =>
      (await post(url, type, body, { ...extra, ...bearer(token) })).result;
    for (const [type, body] of [
      ['text/plain', 'a'],
      ['application/json', '{"data":"YQ=="}'],
      ['application/json', '[{"data":"YQ=="}]'],
    ] as const) {
      t.equal(await send(type, body), '401 no-credentials');
      t.equal(await send(type, body, 'reader'), '403 not-a-writer');
      t.equal(await send(type, body, 'operator'), '403 not-a-writer');
    }
    t.equal(
      await send('application/octet-stream', writer.envelope('a'), 'wrong'),
      '401 no-credentials',
    );
    port.main.seal();
    t.equal(port.main.height, 1, 'nothing was ordered');
    t.equal(await send('application/octet-stream', writer.envelope('a')), '202');
  });

  t.test(`access: with writers=anyone, an envelope needs the role writer (${way})`, async (t) => {
    const { url } = await startGuardedApi(t);
    const send = async (token?: string) =>
      (
        await post(url, 'application/octet-stream', writer.envelope('a'), {
          ...extra,
          ...bearer(token),
        })
      ).result;
    t.equal(await send(), '401 no-credentials');
    t.equal(await send('reader'), '403 not-a-writer');
    t.equal(await send('writer'), '202');
  });
}

t.test(
  'access: a removed client is rejected on its open connection, and its stream ends',
  async (t) => {
    const { url, port, state } = await startGuardedApi(t);
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    t.teardown(() => agent.destroy());
    const send = async () => (await post(url, 'text/plain', 'a', bearer('writer'), agent)).result;
    t.equal(await send(), '202');
    const stream = await fetch(`${url}/v1/blocks/stream?from=2&until=2`, {
      headers: bearer('writer'),
    });
    state.policy = policyOf({});
    t.equal(await send(), '401 no-credentials');
    port.main.extend(writer.envelope('secret'));
    port.main.extend(writer.envelope('secret'));
    t.notMatch(await stream.text(), 'event: block');
  },
);

t.test('access: the fast path refuses a browser under an unknown host name', async (t) => {
  const { url } = await startGuardedApi(t);
  const send = async (host: string) => {
    const headers = { host, 'user-agent': 'Mozilla/5.0 (X11)', ...bearer('writer') };
    return (await post(url, 'text/plain', 'a', headers)).result;
  };
  t.equal(await send('evil.example'), '403 foreign-site');
  t.equal(await send('localhost'), '202');
});

t.test('access: all clients have the roles of the entry anyone', async (t) => {
  const { url, state } = await startGuardedApi(t);
  state.policy = policyOf({ ...testClients, anyone: { roles: ['reader'] } });
  t.equal(await outcome(`${url}/v1/chain`), '200');
  t.equal(await outcome(`${url}/v1/chain`, { headers: { authorization: 'Basic YTpi' } }), '200');
  t.equal(await outcome(`${url}/v1/chain`, { headers: bearer('suspended') }), '200');
  t.equal((await post(url, 'text/plain', 'a', {})).result, '401 no-credentials');
});

t.test('access: the rule owner rejects other users, and requests through a proxy', async (t) => {
  const { url, state } = await startGuardedApi(t, { writers: [writer.creator] });
  state.policy = policyOf({}, { rule: { kind: 'owner', isOwner: () => false } });
  const agent = new Agent();
  t.equal(
    (await post(url, 'application/octet-stream', writer.envelope('a'), {}, agent)).result,
    '403 foreign-user',
  );
  state.policy = policyOf({}, { rule: { kind: 'owner', isOwner: () => true } });
  t.equal(await outcome(`${url}/v1/chain`, { headers: bearer('ignored') }), '200');
  t.equal(
    await outcome(`${url}/v1/chain`, { headers: { 'x-forwarded-for': '192.0.2.1' } }),
    '403 foreign-user',
  );
});

t.test('access: the operations port needs the role operator', async (t) => {
  const { access } = await startGuardedApi(t);
  const server = createOperationsServer({
    routes: { '/metrics': { serve: (_request, response) => response.end() } },
    notFoundText: '',
    access,
    log: () => {},
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/metrics`;
  const results = [undefined, 'writer', 'operator'].map((token) =>
    outcome(url, { headers: bearer(token) }),
  );
  t.strictSame(await Promise.all(results), ['401 no-credentials', '403 not-an-operator', '200']);
  t.match(Object.fromEntries(access.deniedCounts), { 'no-credentials': 1, 'not-an-operator': 1 });
});

t.test('CORS: a preflight needs no token, and our headers are listed by name', async (t) => {
  const { url } = await startGuardedApi(t, {}, { browsers: { hosts: ['app.example.com'] } });
  const origin = 'https://app.example.com';
  const asked = { origin, 'access-control-request-headers': 'authorization,traceparent' };
  const preflight = await fetch(`${url}/v1/transactions`, { method: 'OPTIONS', headers: asked });
  t.equal(preflight.status, 204);
  t.match(
    preflight.headers.get('access-control-allow-headers'),
    /^Authorization, .*Idempotency-Key.*, traceparent$/,
  );
  const { status, headers } = await fetch(`${url}/v1/chain`, { headers: { origin } });
  t.strictSame([status, headers.get('access-control-allow-origin')], [401, origin]);
  t.match(headers.get('access-control-expose-headers'), /RateLimit-Limit.*Verbatim-Height/);
});

t.test('rate limit: each client has its own, with the usual headers', async (t) => {
  const { url, state } = await startGuardedApi(t);
  let nowMs = 0;
  t.capture(process, 'uptime', () => nowMs / 1000);
  const unlimited = { ...testClients['operator']!, requestsPerSecond: 0 };
  state.policy = policyOf({ ...testClients, operator: unlimited }, { requestsPerSecond: 2 });
  const send = () => post(url, 'text/plain', 'a', bearer('writer'));
  const limit = { 'ratelimit-limit': '2', 'ratelimit-reset': '1' };
  t.match(await send(), { result: '202', headers: { ...limit, 'ratelimit-remaining': '1' } });
  t.equal(await outcome(`${url}/v1/chain`, { headers: bearer('writer') }), '200');
  const headers = { ...limit, 'ratelimit-remaining': '0', 'retry-after': '1' };
  t.match(await send(), { result: '429 rate-limited', headers });
  const three = async (path: string, token?: string) => {
    const results = [1, 2, 3].map(() => outcome(url + path, { headers: bearer(token) }));
    return (await Promise.all(results))
      .map((result) => result.slice(0, 3))
      .sort()
      .join();
  };
  t.equal(await three('/v1/chain', 'reader'), '200,200,429');
  t.equal(await three('/v1/chain', 'operator'), '200,200,200');
  t.equal(await three('/v1/chain', 'wrong'), '401,401,429', 'guesses count for the address');
  t.equal(await three('/readyz'), '200,200,200');
  nowMs = 1_000;
  t.match(await send(), { result: '202' });
});

t.test('rate limit: the counter begins a new window after a second', async (t) => {
  const counter = new RequestCounter();
  const counts = [counter.add('a', 0), counter.add('b', 500), counter.add('a', 999)];
  t.strictSame([...counts, counter.add('a', 1_000), counter.add('b', 1_400)], [1, 1, 2, 1, 2]);
});

t.test('rate limit: only trusted proxies name the address of a client', async (t) => {
  const proxies = createAddressList(['10.0.0.0/24', '2001:db8::1']);
  const find = (remote: string, forwarded?: string) =>
    findClientAddress(remote, forwarded ? { 'x-forwarded-for': forwarded } : {}, proxies);
  t.equal(find('192.0.2.1', '192.0.2.9'), '192.0.2.1');
  t.equal(find('::ffff:10.0.0.5', '192.0.2.66, 192.0.2.9'), '192.0.2.9');
  t.equal(find('2001:db8::1', '192.0.2.9, 10.0.0.7'), '192.0.2.9');
  t.equal(find('10.0.0.5', 'unknown'), '10.0.0.5');
  t.equal(find('2001:db8:0:7::9'), find('2001:0db8::7:1:2:3:4'));
  t.not(find('2001:db8:0:7::9'), find('2001:db8:0:8::9'));
  t.equal(find('10.0.0.5', '1:2:3:4:5:6:7::'), '1:2:3:4::/64');
});

t.test(
  'client library: sends its token, waits at its limit, and reports a missing role',
  async (t) => {
    const { url, state } = await startGuardedApi(t);
    state.policy = policyOf(testClients, { requestsPerSecond: 3 });
    const client = new Client({ orderers: [url], token: 'writer' });
    const { id } = await client.submitData(Buffer.from('a'));
    await client.submit(writer.envelope('b'));
    t.match(await client.transaction(id), { status: 'certified' });
    t.equal((await client.storedBlocks(0)).length, 3);
    t.match((await client.blocks({ from: 1, until: 1 }).next()).value, { number: '1' });
    await t.rejects(new Client({ orderers: [url] }).chain(), { code: 'no-credentials' });
    const reader = new Client({ orderers: [url], token: 'reader' });
    await t.rejects(reader.submitData(Buffer.from('a')), { code: 'not-a-writer' });
  },
);

t.test('clients.json: it names the role auditor only if a client has no other', async (t) => {
  const rolesOf = (listed: readonly Role[]) =>
    JSON.parse(formatClients(new Map([['anyone', { roles: listed }]]))).anyone.roles;
  t.strictSame(rolesOf(roles), ['reader', 'writer', 'operator', 'administrator']);
  t.strictSame(rolesOf(['auditor']), ['auditor']);
});

t.test('clients.json: a mistake is named', async (t) => {
  const hash = testClients['reader']?.tokenSha256;
  for (const [content, reason] of [
    ['vbt_secret', /^[\w ]*not valid JSON$/],
    [[], /must be an object/],
    [{ a: { role: 'reader' } }, /"a": .* field roles/],
    [{ a: { roles: ['admin'], tokenSha256: hash } }, /roles .*list of reader/],
    [{ a: { roles: [], token: 'x' } }, /unknown field "token"/],
    [{ a: { roles: [] } }, /needs tokenSha256 or commonName/],
    [{ a: { roles: [], tokenSha256: 'x' } }, /64 lowercase hex/],
    [{ 'a\nb': { roles: [], commonName: 'x' } }, /"a\\nb": a name has/],
    [{ anyone: { roles: [], commonName: 'x' } }, /without credentials/],
    [{ a: testClients['reader'], b: testClients['reader'] }, /"a" and "b" have the same/],
  ] as const) {
    t.match(parseClients(typeof content === 'string' ? content : JSON.stringify(content)), reason);
  }
});

t.test(
  'clients.json: a damaged file is rejected, or gives no role to clients without credentials',
  async (t) => {
    const original = Buffer.from(formatClients(new Map(Object.entries(testClients))));
    const random = new SeededRandom(1n, 'clients');
    let acceptedCount = 0;
    for (let round = 0; round < 5_000; round++) {
      const entries = parseClients(Buffer.from(damage(random, original)).toString());
      if (typeof entries === 'string') continue;
      acceptedCount++;
      if (new ClientList(entries).anonymous.roles.size > 0) t.fail(formatClients(entries));
    }
    t.ok(acceptedCount > 0);
  },
);
