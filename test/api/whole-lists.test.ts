/** A list with data succeeds or fails as a whole, and each of its events may have an idempotency key of its own. */
import t from 'tap';
import type { ItemJson } from '../../api/formats/json-types.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi, type TestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString('base64');
const item = (data: string, idempotencyKey?: unknown) => ({ data: base64(data), idempotencyKey });

/** A text is sent as lines of JSON. */
function post({ app }: TestApi, payload: string | object, query = '', key?: string) {
  const type = typeof payload === 'string' ? 'application/x-ndjson' : 'application/json';
  const headers = { 'content-type': type, ...(key && { 'idempotency-key': key }) };
  return app.inject({ method: 'POST', url: `/v1/transactions?${query}`, headers, payload });
}

async function problemOf(...request: Parameters<typeof post>) {
  const { status, code, index, line, outcome } = (await post(...request)).json();
  return [status, code, index, line, outcome].filter((each) => each !== undefined);
}

const duplicatesOf = async (...request: Parameters<typeof post>) =>
  (await post(...request)).json<ItemJson[]>().map(({ duplicate }) => duplicate);

async function storedData({ app, port }: TestApi): Promise<string[]> {
  port.main.seal();
  const response = await app.inject('/v1/transactions?type=MESSAGE&decode=text');
  return response.json<{ data: string }[]>().map(({ data }) => data);
}

t.test('list: one bad item rejects it, and nothing is ordered', async (t) => {
  const api = createTestApi(t, { envelopeBytesMax: 1000 });
  const writer = new Writer();
  const nonce = new Uint8Array(24);
  const signed = (data: string, changes = {}) => ({
    envelope: base64(writer.envelope(data, changes)),
  });
  await post(api, [item('first', 'used'), signed('second', { nonce })]);
  const cases = [
    [{ data: '!!' }, 400, 'schema'],
    [7, 400, 'schema'],
    [item('a', 'two words'), 400, 'schema'],
    [item('a', null), 400, 'schema'],
    [item('x'.repeat(1001)), 413, 'too-large'],
    [item('x'.repeat(990)), 413, 'too-large'],
    [item('other', 'used'), 409, 'idempotency-conflict'],
    [item('other', 'new'), 409, 'idempotency-conflict'],
    [{ envelope: base64('no envelope') }, 400, 'bad-envelope'],
    [signed('a', { channel: 'elsewhere' }), 404, 'no-such-channel'],
    [signed('other', { nonce }), 409, 'identity-conflict'],
  ] as const;
  for (const [bad, status, code] of cases)
    t.strictSame(await problemOf(api, [item('a', 'new'), bad, item('b')]), [status, code, 1]);
  t.strictSame(await storedData(api), ['first', 'second']);
});

t.test('list: a regrouped one under the same key orders nothing, at any stage', async (t) => {
  const api = createTestApi(t, { sealing: 'by hand' });
  t.equal((await post(api, '"a"\n"b"', 'wait=admitted', 'k')).statusCode, 202);
  for (const stage of ['pending', 'certified']) {
    const answer = await problemOf(api, '"b"\n"c"\n"a"', '', 'k');
    t.strictSame(answer, [409, 'idempotency-conflict', 0, 1], stage);
    t.strictSame(await storedData(api), ['"a"', '"b"']);
  }
});

t.test('list: of two that disagree and come at once, only one is sent', async (t) => {
  const api = createTestApi(t, { sealing: 'by hand' });
  const { main } = api.port;
  const find = main.findSignedForClient.bind(main);
  main.findSignedForClient = async () => undefined;
  const first = post(api, '"a"\n"b"', '', 'k').then(({ statusCode }) => statusCode);
  await until(() => main.waitingSubmissions === 1);
  t.strictSame(await problemOf(api, '"b"\n"c"\n"a"', '', 'k'), [503, 'key-in-use', 0, 1]);
  t.strictSame(await storedData(api), ['"a"', '"b"']);
  t.equal(await first, 200);
  main.findSignedForClient = find;
  t.strictSame(await duplicatesOf(api, '"a"\n"b"', '', 'k'), [true, true]);
});

t.test('list: events with keys of their own may be regrouped, and sent alone', async (t) => {
  const api = createTestApi(t);
  t.strictSame(await duplicatesOf(api, [item('a', 'A'), item('b', 2)]), [false, false]);
  const regrouped = [item('b', '2'), item('c', 'C'), item('a', 'A'), item('c', 'C')];
  t.strictSame(await duplicatesOf(api, regrouped, '', 'ignored'), [true, false, true, false]);
  const alone = (await post(api, { data: base64('c') }, '', 'C')).json();
  const found = (await api.app.inject('/v1/transactions/by-key?key=C')).json();
  t.strictSame([alone.duplicate, alone.id], [true, found.id]);
  t.strictSame(await storedData(api), ['a', 'b', 'c']);
});

t.test('list: `keyField` names the key of each line and of each element', async (t) => {
  const api = createTestApi(t);
  // JavaScript rounds both to the same number.
  const lines = ['{"id":9007199254740992}', '{"id":9007199254740993}', '{"id":"x","data":"y"}'];
  t.strictSame(await duplicatesOf(api, lines.join('\n'), 'keyField=id'), [false, false, false]);
  const elements = [{ id: 'z' }, { id: 'x', data: 'y' }];
  t.strictSame(await duplicatesOf(api, elements, 'keyField=id'), [false, true]);
  t.equal((await post(api, { id: 'z' }, 'keyField=id')).json().duplicate, true);
  const byKey = '/v1/transactions/by-key?key=9007199254740993&decode=text';
  t.equal((await api.app.inject(byKey)).json().data, lines[1]);
  for (const bad of ['{}', '{"a":{"id":1}}', '{"id":""}', '{"id":[1]}', '"id"'])
    t.strictSame(await problemOf(api, `{"id":5}\n\n${bad}`, 'keyField=id'), [400, 'schema', 1, 3]);
  t.strictSame(await problemOf(api, '{}', 'keyField=toString'), [400, 'schema', 0, 1]);
  const headers = { 'content-type': 'text/plain' };
  const text = { method: 'POST', url: '/v1/transactions?keyField=id', headers, body: 'a' } as const;
  t.equal((await api.app.inject(text)).statusCode, 400);
  t.strictSame(await storedData(api), [...lines, '{"id":"z"}']);
});

t.test(
  'list: it waits for a pool that takes it in parts, and says if a part is left',
  async (t) => {
    const api = createTestApi(t);
    const { main } = api.port;
    main.rejectWith = 'pool-full';
    t.strictSame(await problemOf(api, '1\n2\n3'), [503, 'pool-full', 0, 1]);
    main.rejectWith = undefined;
    const submit = main.submit.bind(main);
    main.submit = async (list, options) => {
      const envelopes = splitList(list)!;
      const first = (await submit(encodeList(envelopes.slice(0, 1)), options))!;
      const refusal = { kind: 'rejected', id: undefined, code: 'pool-full', detail: '' } as const;
      return { ...first, item: (row) => (row === 0 ? first.item(0) : refusal) };
    };
    t.strictSame(await duplicatesOf(api, '1\n2\n3'), [false, false, false]);
    const late = await problemOf(api, '4\n5', 'timeout=0&wait=admitted');
    t.strictSame(late, [503, 'catching-up', 1, 2, 'unknown']);
    t.strictSame(await storedData(api), ['1', '2', '3', '4']);
  },
);
