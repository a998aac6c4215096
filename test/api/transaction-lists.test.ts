import { createHash, createPublicKey } from 'node:crypto';
import t from 'tap';
import { unrestrictedClient } from '../../api/access/roles.ts';
import { defaultLimits } from '../../api/http/limits.ts';
import {
  createBlockCache,
  createSharedCache,
  type ParsedBlock,
} from '../../api/rest/block-cache.ts';
import type { BlockHead } from '../../api/rest/block-head.ts';
import { streamChain } from '../../api/rest/chain-stream.ts';
import { HeightWaiters } from '../../api/rest/channel-contexts.ts';
import { blockHeaders } from '../../api/rest/routes/blocks.ts';
import { schemas } from '../../api/rest/schemas.ts';
import { TransactionScan } from '../../api/rest/transaction-scan.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { FakeChannel, transactionIdOf, Writer } from '../support/fake-port.ts';
import { isValid } from '../support/json-schema.ts';
import { createTestApi, type TestApi } from '../support/test-api.ts';

const [ann, bob] = [new Writer(), new Writer()];
const fingerprintOf = ({ signer }: Writer): string =>
  createHash('sha256')
    .update(createPublicKey(signer.publicKeyPem).export({ format: 'der', type: 'spki' }))
    .digest('hex');

/** Follows `Link`; returns the data of the transactions of each page. */
async function readPages({ app }: TestApi, first: string): Promise<unknown[][]> {
  const pages: unknown[][] = [];
  for (let url: string | undefined = first; url !== undefined;) {
    const response: Awaited<ReturnType<typeof app.inject>> = await app.inject(url);
    pages.push(response.json<{ data: unknown }[]>().map(({ data }) => data));
    url = /^<(.*)>; rel="next"$/.exec(String(response.headers['link']))?.[1];
  }
  return pages;
}

const eventsOf = (body: string) =>
  [...body.matchAll(/^id: (.*)\nevent: \w+\ndata: (.*)$/gm)].map(([, id, json = '']) => ({
    id,
    value: JSON.parse(json),
  }));

t.test('transaction: decode adds the content, and keeps the digits of numbers', async (t) => {
  const { app, port } = createTestApi(t);
  const json = '{"n": 12345678901234567890123,\r\n"s": "ü\\n[\\"["}';
  const envelope = ann.envelope(json);
  port.main.extend(envelope);
  const read = (decode: string) =>
    app.inject(`/v1/transactions/${transactionIdOf(envelope)}?decode=${decode}`);
  t.match((await read('text')).json(), {
    status: 'certified',
    block: { number: '1', index: 0 },
    type: 'MESSAGE',
    creator: { mspId: 'Clients', fingerprint: fingerprintOf(ann) },
    time: '2026-01-05T10:00:00.000Z',
    size: envelope.length,
  });
  t.equal((await read('text')).json().data, json);
  t.equal((await read('base64')).json().data, Buffer.from(json).toString('base64'));
  t.ok((await read('json')).body.endsWith(`"data":${json.replace('\r\n', '')}}`));
  t.ok(isValid(schemas, schemas.Transaction, (await read('json')).json()));
  t.equal((await read('xml')).json().code, 'schema');
});

t.test('transaction: one that is not certified has a status and no content', async (t) => {
  const { app } = createTestApi(t, { sealing: 'by hand' });
  const headers = { 'content-type': 'text/plain' };
  const post = await app.inject({
    method: 'POST',
    url: '/v1/transactions?wait=admitted',
    headers,
    payload: 'a',
  });
  const { id } = post.json();
  const response = await app.inject(`/v1/transactions/${id}?decode=text`);
  t.strictSame(response.json(), { id, status: 'admitted' });
});

t.test('transactions: data in another form does not affect its neighbours', async (t) => {
  const { app, port } = createTestApi(t);
  const deep = `${'['.repeat(65)}${']'.repeat(65)}`;
  const all = [Uint8Array.of(0xff), '1,"id":"x"', deep, '', '\ufeffnull'].map((data) =>
    ann.envelope(data, { timestampMs: 2 ** 52 }),
  );
  port.main.extend(...all);
  const list = (await app.inject('/v1/blocks/1/transactions?decode=json')).json();
  t.match(list, [
    { dataError: /not UTF-8/, time: null },
    { dataError: /not JSON/ },
    { dataError: /nested/ },
    { dataError: /not JSON/ },
    { data: null },
  ]);
  for (const item of list) t.ok(isValid(schemas, schemas.ListedTransaction, item));
  const single = await app.inject(`/v1/transactions/${list[0].id}?decode=text`);
  t.match(single.json(), { status: 422, code: 'undecodable-data' });
});

t.test('block transactions: pages link to the same block', async (t) => {
  const api = createTestApi(t);
  api.port.main.extend(...['a', 'b', 'c'].map((data) => ann.envelope(data)));
  const url = '/v1/blocks/latest/transactions?limit=2&decode=text';
  t.strictSame(await readPages(api, url), [['a', 'b'], ['c']]);
  t.match((await api.app.inject(url)).headers['link'], '/v1/blocks/1/transactions?from=2&');
  t.strictSame((await api.app.inject('/v1/blocks/1/transactions?from=3')).json(), []);
  const [config] = (await api.app.inject('/v1/blocks/0/transactions')).json();
  t.equal(config.type, 'CONFIG');
  t.notOk('data' in config);
});

t.test('caching: a block that was read with credentials is private', async (t) => {
  const block = { etagPrefix: 'a' } as BlockHead;
  const cacheControl = (name: string | undefined) =>
    blockHeaders({ ...unrestrictedClient, name }, { block: '0'.repeat(64) }, block, 'ids');
  t.match(cacheControl(undefined), { 'cache-control': /^public, / });
  t.match(cacheControl('shop'), { 'cache-control': /^private, / });
});

t.test('transactions: are filtered by creator and type, across blocks and pages', async (t) => {
  const api = createTestApi(t);
  const { main } = api.port;
  const impostor = serializedIdentity(fingerprintOf(ann), bob.signer.publicKeyPem);
  main.extend(ann.envelope('a1'), bob.envelope('b1'), ann.envelope('a2'), ann.envelope('a3'));
  main.extend(bob.envelope('b2', { type: 3 }), bob.envelope('b3', { creator: impostor }));
  main.extend(ann.envelope('a4'));
  const pages = (query: string) => readPages(api, `/v1/transactions?decode=text&${query}`);
  t.strictSame(await pages(`creator=${fingerprintOf(ann).toUpperCase()}&limit=2`), [
    ['a1', 'a2'],
    ['a3', 'a4'],
  ]);
  t.strictSame(await pages('creator=Clients&from=2'), [['b2', 'a4']]);
  t.strictSame(await pages('type=ENDORSER_TRANSACTION'), [['b2']]);
  t.strictSame(await pages('from=1&index=3&creator=Clients&type=MESSAGE'), [['a3', 'a4']]);
  t.strictSame(await pages('from=9'), [[]]);
  for (const query of ['creator=', 'type=message', 'limit=0', 'index=-1']) {
    t.equal((await api.app.inject(`/v1/transactions?${query}`)).statusCode, 400, query);
  }
});

t.test('transactions: the work of a request is bounded, also without a match', async (t) => {
  const api = createTestApi(t);
  const large = new Uint8Array(1_000_000);
  for (let count = 0; count < 18; count++) api.port.main.extend(ann.envelope(large));
  api.port.main.extend(bob.envelope('b', { type: 3 }));
  const url = '/v1/transactions?decode=text&type=ENDORSER_TRANSACTION';
  t.strictSame(await readPages(api, url), [[], ['b']]);
  const sizes = (await readPages(api, '/v1/transactions?from=1&decode=base64')).map(
    ({ length }) => length,
  );
  t.strictSame(sizes, [4, 4, 4, 4, 3]);
});

t.test('transactions: a page ends before a damaged block, and the next one names it', async (t) => {
  const { app, port } = createTestApi(t);
  for (const data of ['a', 'b']) port.main.extend(ann.envelope(data));
  port.main.blockOverrides.set(2, { kind: 'damaged', why: 'test' });
  t.match((await app.inject('/v1/transactions?from=1')).headers['link'], 'from=2&');
  t.equal((await app.inject('/v1/transactions?from=2')).json().code, 'damaged-block');
});

t.test('transaction scan: lets the event loop run within a large block', async (t) => {
  const port = new FakeChannel({});
  port.extend(...Array.from({ length: 4 }, () => ann.envelope(new Uint8Array(200_000))));
  const block = (await createBlockCache(port, nodeCrypto.sha256, createSharedCache(0)).read(
    1,
  )) as ParsedBlock;
  const scan = new TransactionScan(nodeCrypto.sha256, { decode: undefined, hasPlace: false });
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  t.match(await scan.nextSlice(block, 0, 9), { next: 2 });
  t.match(await scan.nextSlice(block, 2, 9), { next: 4 });
  t.ok(hasRun);
});

t.test('transaction stream: resumes after each id, also within a block', async (t) => {
  const { app, port } = createTestApi(t);
  const long = `"${'x'.repeat(300_000)}"`;
  port.main.extend(ann.envelope('[1,\n2]'), bob.envelope(long), ann.envelope('3'));
  port.main.extend(bob.envelope('4'));
  port.main.extend(ann.envelope('5'));
  const url = `/v1/transactions/stream?positions=plain&from=0&until=3&decode=json&creator=${fingerprintOf(ann)}`;
  const after = (id: string) => app.inject({ url, headers: { 'last-event-id': id } });
  const { body } = await after('');
  t.strictSame(body.match(/(?<=^id: ).*/gm), ['0', '1:0', '1:2', '1', '2', '3:0', '3']);
  t.match(eventsOf(body)[0]?.value, { data: [1, 2], block: { number: '1', index: 0 } });
  const rest = { '1:0': ['1:2', '3:0'], '1:2': ['3:0'], '2': ['3:0'], '3:0': [] };
  for (const [id, expected] of Object.entries(rest)) {
    const ids = eventsOf((await after(id)).body).map((event) => event.id);
    t.strictSame(ids, expected, id);
  }
  t.equal((await after('3')).statusCode, 204);
  t.equal((await after('1:')).statusCode, 400);
  const blocks = { url: '/v1/blocks/stream', headers: { 'last-event-id': '1:0' } };
  t.equal((await app.inject(blocks)).statusCode, 400);
});

t.test('transaction stream: a slow client gets the position within the block', async (t) => {
  const port = new FakeChannel({});
  const blockCache = createBlockCache(port, nodeCrypto.sha256, createSharedCache(0));
  const channel = { port, blockCache, heightWaiters: new HeightWaiters(port) };
  const format = {
    hasIndexes: true,
    read: async () => ({}),
    events: () => ({ chunk: 'events', next: 5 }),
  };
  const range = { from: 0, index: 0, until: undefined };
  const chunks = streamChain(channel, range, format, defaultLimits, new AbortController().signal);
  await chunks.next();
  await chunks.next(true);
  t.match((await chunks.next(false)).value, '{"from":"0","index":5,"reason":"slow"}');
});

t.test('header stream: has certificates, and config blocks in stored form', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(ann.envelope('a'));
  const events = eventsOf((await app.inject('/v1/headers/stream?from=0&until=1')).body);
  const [genesis] = await port.main.blocks(0, 1, 1);
  t.equal(events[0]?.value.configBlock, Buffer.from(genesis!).toString('base64'));
  const header = (await app.inject('/v1/blocks/1/header')).json();
  t.strictSame(events[1], { id: `1@${header.hash}`, value: header });
  for (const { value } of events) t.ok(isValid(schemas, schemas.HeaderEvent, value));
});
