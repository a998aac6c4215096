/** Request bodies in gzip. */
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi, startTestApi, type TestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

async function post({ app }: TestApi, payload: Buffer, query = '?wait=admitted') {
  const headers = { 'content-type': 'text/plain', 'content-encoding': 'gzip' };
  const url = `/v1/transactions${query}`;
  return (await app.inject({ method: 'POST', url, headers, payload })).json();
}

t.test('gzip: a body gives the transactions of its plain form, between plain ones', async (t) => {
  const { app, url } = await startTestApi(t);
  const send = async (type: string, body: Uint8Array, encoding?: string) => {
    const headers = { 'content-type': type, ...(encoding && { 'content-encoding': encoding }) };
    const target = `${url}/v1/transactions?wait=certified`;
    const response = await fetch(target, { method: 'POST', headers, body });
    t.equal(response.status, 200, await response.text());
  };
  await send('text/plain', Buffer.from('a'));
  await send('text/plain', gzipSync('b'), 'GZIP');
  await send('application/x-ndjson', Buffer.concat([gzipSync('1\n2'), gzipSync('3\n')]), 'x-gzip');
  const list = encodeList([new Writer().envelope('c')]);
  await send('application/vnd.verbatim.envelopes', gzipSync(list), 'gzip');
  await send('text/plain', Buffer.from('d'));
  const stored = (await app.inject('/v1/transactions?from=1&decode=text')).json();
  t.equal(stored.map(({ data }: { data: string }) => data).join(), 'a,b,1,23,c,d');
});

t.test('gzip: a damaged or too large body is rejected whole', async (t) => {
  const api = createTestApi(t, {}, { bodyBytesMax: 100_000 });
  const whole = gzipSync('hello');
  const flipped = Buffer.from(whole.map((byte, at) => (at === 12 ? byte ^ 1 : byte)));
  const followed = ['more', '\0more'].map((text) => Buffer.concat([whole, Buffer.from(text)]));
  for (const body of [
    Buffer.alloc(0),
    Buffer.from('hello'),
    whole.subarray(0, -1),
    flipped,
    ...followed,
  ])
    t.match(await post(api, body), { status: 400, code: 'malformed-body' });
  const tooLarge = { status: 413, code: 'too-large', limit: 100_000 };
  t.has(await post(api, gzipSync(Buffer.alloc(100_001))), tooLarge);
  const damagedLate = gzipSync(Buffer.alloc(50 << 20)).subarray(0, -100);
  t.has(await post(api, damagedLate), tooLarge, 'inflating stops long before the damage');
  t.equal(api.port.main.signedCount, 0);
  t.has(await post(api, gzipSync(Buffer.alloc(100_000))), { status: 'admitted' });
});

t.test('gzip: inflated bodies count until they are answered, and few may wait', async (t) => {
  const api = createTestApi(
    t,
    { sealing: 'by hand' },
    { inflatedBytesMax: 10_000, inflationsMax: 2 },
  );
  const waiting = post(api, gzipSync(Buffer.alloc(10_000)), '?wait=certified');
  await until(() => api.port.main.waitingSubmissions === 1);
  t.has(await post(api, gzipSync('a')), { code: 'pool-full' });
  api.port.main.seal();
  t.has(await waiting, { status: 'certified' });
  const results = await Promise.all(Array.from({ length: 20 }, () => post(api, gzipSync('a'))));
  t.same(new Set(results.map(({ status }) => status)), new Set(['admitted', 503]));
  t.has(await post(api, gzipSync('a')), { status: 'admitted' });
});
