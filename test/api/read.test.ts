import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { splitList } from '../../ledger/envelope.ts';
import { unknownIndex } from '../../ledger/types.ts';
import { verifyReceipt } from '../../ledger/verify/receipt.ts';
import { Auditor } from '../support/auditor.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { createTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const octets = { accept: 'application/octet-stream' };
const envelopes = ['a', 'b', 'c'].map((data) => writer.envelope(data));
const [a, b, c] = envelopes as [Uint8Array, Uint8Array, Uint8Array];

t.test('blocks: by number, hash and alias, as JSON and in stored form', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(a, b);
  port.main.extend(c);
  const one = await app.inject('/v1/blocks/1');
  t.equal(one.statusCode, 200);
  t.same(
    Object.keys(one.json()).join(),
    'number,hash,previousHash,dataHash,time,sequence,kind,writers,bytes,count,transactions,certificate',
  );
  t.match(one.json(), {
    number: '1',
    kind: 'transactions',
    count: 2,
    transactions: [transactionIdOf(a), transactionIdOf(b)],
    certificate: { lastConfig: '0', signatures: [{ consenter: 1 }, {}, {}] },
  });
  t.equal((await app.inject(`/v1/blocks/${one.json().hash}`)).body, one.body);
  t.equal((await app.inject('/v1/channels/main/blocks/1')).body, one.body);
  t.equal((await app.inject('/v1/blocks/latest')).json().previousHash, one.json().hash);
  t.match((await app.inject('/v1/blocks/oldest')).json(), {
    number: '0',
    kind: 'config',
    time: null,
  });

  const full = (await app.inject('/v1/blocks/1?transactions=full')).json();
  t.same(full.transactions[1], {
    id: transactionIdOf(b),
    envelope: Buffer.from(b).toString('base64'),
  });
  t.equal((await app.inject('/v1/blocks/1?transactions=none')).json().transactions, undefined);

  const genesis = await app.inject({ url: '/v1/blocks/0', headers: octets });
  const auditor = new Auditor(nodeCrypto, genesis.rawPayload);
  for (const number of [1, 2]) {
    const stored = await app.inject({ url: `/v1/blocks/${number}`, headers: octets });
    t.equal(auditor.check(stored.rawPayload), undefined, 'the stored bytes pass the audit');
  }
});

t.test('blocks: a header is the block without its transactions', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(a);
  const block = (await app.inject('/v1/blocks/1')).json();
  const { bytes, count, transactions, ...rest } = block;
  t.same((await app.inject('/v1/blocks/1/header')).json(), rest);
  t.same([bytes, count, transactions], [String(Number(bytes)), 1, [transactionIdOf(a)]]);
});

t.test('blocks: ranges in ascending and descending order link to the next range', async (t) => {
  const { app, port } = createTestApi(t);
  for (const envelope of envelopes) port.main.extend(envelope);
  const numbers = async (url: string) => {
    const response = await app.inject(url);
    const next = /<(.*)>; rel="next"/.exec(String(response.headers.link))?.[1];
    return {
      numbers: response
        .json()
        .map((block: { number: string }) => block.number)
        .join(''),
      next,
      caching: response.headers['cache-control'],
    };
  };
  t.match(await numbers('/v1/blocks'), { numbers: '0123', next: undefined, caching: 'no-cache' });
  const page = await numbers('/v1/blocks?from=1&limit=2&transactions=none');
  t.match(page, { numbers: '12', caching: 'no-cache' });
  t.match(await numbers(page.next ?? ''), { numbers: '3', next: undefined, caching: 'no-cache' });
  const down = await numbers('/v1/channels/main/blocks?order=desc&limit=3');
  t.match(down, { numbers: '321', next: /^\/v1\/channels\/main\/blocks\?/, caching: 'no-cache' });
  t.match(await numbers(down.next ?? ''), { numbers: '0', next: undefined, caching: 'no-cache' });
});

t.test('stored blocks: many blocks in one response', async (t) => {
  const { app, port } = createTestApi(t);
  for (const envelope of envelopes) port.main.extend(envelope);
  const stored = async (query: string) => {
    const response = await app.inject(`/v1/blocks/stored${query}`);
    return splitList(response.rawPayload)?.map((bytes) => parseBlock(bytes)?.header.number);
  };
  t.strictSame(await stored(''), [0, 1, 2, 3]);
  t.strictSame(await stored('?from=1&limit=2'), [1, 2]);
  port.main.blockOverrides.set(2, { kind: 'damaged', why: 'data hash' });
  t.strictSame(await stored(''), [0, 1], 'a range ends before a damaged block');
  t.match((await app.inject('/v1/blocks/stored?from=2')).json(), { code: 'damaged-block' });
  t.match((await app.inject('/v1/blocks/stored?from=4')).json(), { code: 'no-such-block' });
});

t.test('transactions: status, envelope and receipt', async (t) => {
  const { app, port } = createTestApi(t, { sealing: 'by hand' });
  const url = `/v1/transactions/${transactionIdOf(b)}`;
  const headers = { 'content-type': 'application/octet-stream' };
  await app.inject({
    method: 'POST',
    url: '/v1/transactions?wait=admitted',
    headers,
    payload: Buffer.from(b),
  });
  t.same((await app.inject(url)).json(), { id: transactionIdOf(b), status: 'admitted' });
  const early = await app.inject(`${url}/receipt`);
  t.equal(early.statusCode, 404);
  t.equal(early.headers['retry-after'], '1');

  port.main.extend(a);
  t.match((await app.inject(url)).json(), {
    status: 'certified',
    block: { number: '1', index: 0 },
  });
  const envelope = await app.inject({ url, headers: octets });
  t.ok(envelope.rawPayload.equals(b));
  const receipt = (await app.inject(`${url}/receipt`)).json();
  const genesis = (await app.inject({ url: '/v1/blocks/0', headers: octets })).rawPayload;
  t.match(verifyReceipt(nodeCrypto, receipt, genesis), {
    ok: true,
    signatures: 3,
    block: 1,
    index: 0,
  });
});

t.test('transaction: one that may be in a damaged block is neither found nor absent', async (t) => {
  const { app, port } = createTestApi(t);
  const place = { block: 1, index: unknownIndex };
  port.main.transaction = async () => ({ status: 'certified', place });
  for (const path of ['', '/receipt']) {
    const response = await app.inject(`/v1/transactions/${'ab'.repeat(32)}${path}`);
    t.match(response.json(), { status: 503, code: 'damaged-block' }, path);
  }
});

t.test('transaction: a 404 is qualified although the pool has the transaction', async (t) => {
  const { app, port } = createTestApi(t);
  const { main } = port;
  const digest = 'ab'.repeat(32);
  const read = async (path: string) => (await app.inject(path)).json();
  main.transaction = async () => ({ status: 'admitted', place: undefined });
  const chain = main.chain();
  main.chain = () => ({ ...chain, oldest: 7 });
  for (const path of [`/v1/transactions/${digest}/receipt`, `/v1/blocks/${digest}`])
    t.match(await read(path), { status: 404, oldest: '7' }, path);
  main.findUnsearchableBlock = async () => 8;
  t.match(await read(`/v1/transactions/${digest}/receipt`), { code: 'damaged-block' });
  t.match(await read(`/v1/transactions/${digest}`), { status: 'admitted' });
});

t.test('blocks: missing, damaged and pruned blocks are reported as problems', async (t) => {
  const { app, port } = createTestApi(t);
  for (const envelope of envelopes) port.main.extend(envelope);
  port.main.blockOverrides
    .set(1, { kind: 'missing' })
    .set(2, { kind: 'damaged', why: 'data hash' });
  t.match((await app.inject('/v1/blocks/1')).json(), { status: 503, code: 'catching-up' });
  t.match((await app.inject('/v1/blocks/2')).json(), { status: 503, code: 'damaged-block' });
  t.equal(
    (await app.inject('/v1/blocks?from=0')).json().length,
    1,
    'a range ends before the damaged block',
  );
  port.main.oldest = 2;
  t.match((await app.inject('/v1/blocks/1')).json(), { status: 410, code: 'pruned', oldest: '2' });
  port.main.blockOverrides.clear();
  t.equal((await app.inject('/v1/blocks/2')).statusCode, 200, 'a repaired block is served');
});

t.test('blocks: the JSON of a block does not change when orderers join', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(a);
  const before = await app.inject('/v1/blocks/1');
  port.main.clusterOverrides = { n: 7, f: 2, quorum: 5 };
  const restarted = createTestApi(t, port);
  t.equal((await restarted.app.inject('/v1/blocks/1')).body, before.body);
});

t.test('blocks: a range has the length that its header announces', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(a, b);
  port.main.extend(c);
  for (const detail of ['none', 'ids', 'full']) {
    for (const url of [
      `/v1/blocks?transactions=${detail}`,
      `/v1/blocks?limit=1&transactions=${detail}`,
    ]) {
      const { headers, rawPayload } = await app.inject(url);
      t.equal(headers['content-length'], String(rawPayload.length), url);
    }
  }
});

t.test('caching: only blocks named by their hash are immutable, others have an ETag', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(a);
  const { hash } = (await app.inject('/v1/blocks/1')).json();
  const tags = new Set<unknown>();
  for (const form of ['?transactions=ids', '?transactions=full', '/header']) {
    t.match((await app.inject(`/v1/blocks/${hash}${form}`)).headers['cache-control'], 'immutable');
    const { headers } = await app.inject(`/v1/blocks/1${form}`);
    t.equal(headers['cache-control'], 'no-cache');
    tags.add(headers.etag);
  }
  const stored = await app.inject({ url: '/v1/blocks/1', headers: octets });
  t.equal(tags.add(stored.headers.etag).size, 4, 'each representation has its own tag');
  for (const url of ['/v1/blocks/latest', '/v1/chain', '/v1/cluster']) {
    const { headers } = await app.inject(url);
    t.equal(headers['cache-control'], 'no-cache');
    const again = { url, headers: { 'if-none-match': `"other", W/${headers.etag}` } };
    const unchanged = await app.inject(again);
    t.same([unchanged.statusCode, unchanged.body], [304, '']);
    port.main.extend(writer.envelope('more'));
    t.equal((await app.inject(again)).statusCode, 200);
  }
});

t.test('caching: the blocks of a new network replace those of a deleted one', async (t) => {
  const old = createTestApi(t);
  const renewed = createTestApi(t);
  const id = transactionIdOf(a);
  for (const { port } of [old, renewed]) port.main.extend(a);
  for (const path of [
    'blocks/1',
    'blocks?from=0&limit=1',
    'blocks/0/header',
    `transactions/${id}`,
  ]) {
    const { headers } = await old.app.inject(`/v1/${path}`);
    const again = { url: `/v1/${path}`, headers: { 'if-none-match': String(headers.etag) } };
    t.equal((await old.app.inject(again)).statusCode, 304, path);
    t.equal((await renewed.app.inject(again)).statusCode, 200, path);
  }
});

t.test('links: begin with the path under which a proxy serves the orderer', async (t) => {
  const { app, port } = createTestApi(t);
  for (const envelope of envelopes) port.main.extend(envelope);
  const headers = { 'x-forwarded-prefix': '/ledger/' };
  const get = (url: string) => app.inject({ url, headers });
  t.match((await get('/v1/blocks?limit=1')).headers.link, /^<\/ledger\/v1\/blocks\?from=1&/);
  t.equal((await get('/')).json().links.latest, '/ledger/v1/blocks/latest');
  t.equal((await get('/v1/blocks/x')).json().type, '/ledger/problems/schema');
  t.same((await get('/openapi.json')).json().servers, [{ url: '/ledger' }]);
  const submitted = await app.inject({
    method: 'POST',
    url: '/v1/transactions',
    headers: { ...headers, 'content-type': 'text/plain' },
    payload: 'x',
  });
  t.match(submitted.headers.location, /^\/ledger\/v1\/transactions\//);
  headers['x-forwarded-prefix'] = '//evil.example';
  t.match((await get('/v1/blocks?limit=1')).headers.link, /^<\/v1\//);
});

t.test('newest block: an orderer that lags behind catches up first, or responds 503', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.isCatchingUp = true;
  t.equal((await app.inject('/v1/chain')).json().catchingUp, true);
  for (const path of [
    '/latest',
    '/latest/header',
    '?order=desc',
    '?from=latest',
    '/stored?from=latest',
  ]) {
    const url = `/v1/blocks${path}${path.includes('?') ? '&' : '?'}timeout=0`;
    t.match((await app.inject(url)).json(), { status: 503, code: 'catching-up' }, path);
  }
  t.equal((await app.inject('/v1/blocks/0?timeout=0')).statusCode, 200);
  const waiting = app.inject('/v1/blocks/latest');
  port.main.extend(a);
  port.main.isCatchingUp = false;
  t.equal((await waiting).json().number, '1');
});

t.test('block cache: concurrent requests read a block from the ledger once', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(a);
  await Promise.all(Array.from({ length: 10 }, () => app.inject('/v1/blocks/1')));
  await app.inject('/v1/blocks/latest');
  t.equal(port.main.blockReads, 1);
});

t.test('minHeight: waits for the height; the number of waiting reads is limited', async (t) => {
  const { app, port } = createTestApi(t, {}, { waitersMax: 1 });
  const waiting = app.inject('/v1/blocks/1?minHeight=2');
  await until(() => port.main.heightCallbacks.size === 1);
  t.equal((await app.inject('/v1/chain?minHeight=2')).json().code, 'too-many-waiters');
  port.main.extend(a);
  t.equal((await waiting).json().number, '1');
  t.equal((await waiting).headers['verbatim-height'], '2');
  t.equal(port.main.heightCallbacks.size, 0, 'no subscription is left');
});

t.test('minHeight: a quiet chain is no failure of the orderer', async (t) => {
  const { app, port } = createTestApi(t);
  const url = '/v1/blocks/0?minHeight=9007199254740993&timeout=0';
  t.match((await app.inject(url)).json(), {
    status: 404,
    code: 'no-such-block',
    detail: /height is 1,.* 9007199254740991/,
  });
  port.main.isCatchingUp = true;
  t.equal((await app.inject(url)).json().code, 'catching-up');
});

t.test('HEAD: the headers of GET without the body', async (t) => {
  const { app } = createTestApi(t);
  const get = await app.inject('/v1/blocks/0');
  // Node's server leaves out the body, so this needs a real connection.
  const { port } = new URL(await app.listen({ host: '127.0.0.1', port: 0 }));
  const request = 'HEAD /v1/blocks/0 HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n';
  const socket = connect(Number(port), '127.0.0.1');
  socket.write(request);
  const [head, body] = (await text(socket)).split('\r\n\r\n');
  t.equal(body, '');
  t.match(head, `content-length: ${get.headers['content-length']}`);
  t.match(head, `etag: ${get.headers.etag}`);
  const stream = await app.inject({ method: 'HEAD', url: '/v1/blocks/stream' });
  t.match(stream.headers['content-type'], 'text/event-stream');
});

t.test('readyz: lists each check, and responds 503 if one fails', async (t) => {
  const { app, port } = createTestApi(t);
  t.equal((await app.inject('/livez')).statusCode, 200);
  const good = {
    status: 'pass',
    checks: { quorum: { status: 'pass', observed: '4', limit: '3' } },
  };
  t.same((await app.inject('/readyz')).json(), good);
  port.failingChecks = [{ name: 'disk', pass: false, observed: '1 GiB', hint: 'free some' }];
  const response = await app.inject('/readyz');
  t.equal(response.statusCode, 503);
  t.match(response.json(), {
    status: 'fail',
    checks: { disk: { status: 'fail', hint: 'free some' } },
  });
  t.equal((await app.inject('/livez')).statusCode, 200, 'livez does not depend on readiness');
});
