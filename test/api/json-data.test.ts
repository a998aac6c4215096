/** JSON documents and lines of JSON as the data of transactions. */
import t from 'tap';
import { splitJson, splitLines } from '../../api/rest/json-data.ts';
import { schemas } from '../../api/rest/schemas.ts';
import { attempt } from '../../base/attempt.ts';
import { isValid } from '../support/json-schema.ts';
import { createTestApi, startTestApi, type TestApi } from '../support/test-api.ts';

const [json, ndjson] = ['application/json', 'application/x-ndjson'];

async function post({ app }: TestApi, type: string, payload: string | Buffer, key?: string) {
  const headers = { 'content-type': type, ...(key && { 'idempotency-key': key }) };
  const url = `/v1/transactions?wait=certified${type === json ? '&sign=orderer' : ''}`;
  return (await app.inject({ method: 'POST', url, headers, payload })).json();
}

async function storedData({ app }: TestApi): Promise<string[]> {
  const items: { data: string }[] = (
    await app.inject('/v1/transactions?from=1&decode=text')
  ).json();
  return items.map(({ data }) => data);
}

t.test('JSON data: a document is stored as it came, and read back as JSON', async (t) => {
  const api = createTestApi(t);
  const documents = ['\ufeff{\r\n "data": 12345678901234567890, "é": 1.0 }\r\n', '[[1],[2]]', '0'];
  const ids: string[] = [];
  for (const document of documents) ids.push((await post(api, json, document)).id);
  t.strictSame(await storedData(api), documents);
  const { body } = await api.app.inject(`/v1/transactions/${ids[0]}?decode=json`);
  t.match(body, '"data":{ "data": 12345678901234567890, "é": 1.0 }}');
});

t.test('JSON data: each line is a transaction, with or without fastify', async (t) => {
  const api = await startTestApi(t);
  const body = '\ufeff{"a": 1}\r\n\r\n \t\n{"a": 1}\n "x"';
  const response = await fetch(`${api.url}/v1/transactions?wait=certified`, {
    method: 'POST',
    headers: { 'content-type': ndjson },
    body,
  });
  const expected = [1, 4, 5].map((line, index) => ({ index, line, status: 200, block: { index } }));
  for (const items of [await response.json(), await post(api, 'application/jsonl', body)]) {
    t.match(items, expected);
    t.ok(isValid(schemas, { items: schemas.Item }, items));
  }
  const lines = ['{"a": 1}', '{"a": 1}', ' "x"'];
  t.strictSame(await storedData(api), [...lines, ...lines]);
});

t.test('JSON data: a bad line is named by its number, and nothing is submitted', async (t) => {
  const api = createTestApi(t, { envelopeBytesMax: 1000 }, { itemsMax: 5 });
  const malformed = (detail: RegExp, line?: number) => ({
    status: 400,
    code: 'malformed-body',
    detail,
    ...(line && { line }),
  });
  const cases: [string, string | Buffer, object][] = [
    [ndjson, '1\n\n{"a":\n2', malformed(/^Line 3 is not JSON: /, 3)],
    [ndjson, '{\n"a": 1\n}', malformed(/^Line 1 is not JSON/, 1)],
    [ndjson, Buffer.from('1\n"é"', 'latin1'), malformed(/^Line 2 is not UTF-8/, 2)],
    [ndjson, Buffer.from('\ufeff1\n', 'utf16le'), malformed(/^Line 1 is not UTF-8/, 1)],
    [ndjson, `1\n${'['.repeat(65)}${']'.repeat(65)}`, malformed(/^Line 2 is nested/, 2)],
    [ndjson, `1\n"${'x'.repeat(999)}"`, { status: 413, line: 2, detail: /^Line 2: .* 1001 bytes/ }],
    [ndjson, `1\n"${'x'.repeat(990)}"`, { status: 413, line: 2, limit: 1000 }],
    [ndjson, '1\n'.repeat(6), { status: 413, limit: 5 }],
    [ndjson, '\r\n \n', malformed(/only blank lines/)],
    [json, '1\n2', malformed(/data is not JSON/)],
    [json, '['.repeat(1001), { status: 413, size: 1001 }],
  ];
  for (const [type, body, problem] of cases) t.match(await post(api, type, body), problem);
  api.port.main.seal();
  t.equal(api.port.main.height, 1);
  const unsigned = createTestApi(t, { signsForClients: false });
  for (const type of [json, ndjson])
    t.equal((await post(unsigned, type, '1')).code, 'not-a-writer');
});

t.test('JSON data: with an idempotency key, a repeat adds only the new lines', async (t) => {
  const api = createTestApi(t);
  const { id } = await post(api, json, '{"a":1}', 'document');
  t.match(await post(api, json, '{"a":1}', 'document'), { id, duplicate: true });
  t.match(await post(api, json, '{"a":2}', 'document'), { code: 'idempotency-conflict' });
  await post(api, ndjson, '1\n1\n2', 'lines');
  t.match(await post(api, ndjson, '1\r\n1\r\n\r\n2\r\n3\r\n', 'lines'), [
    { line: 1, duplicate: true },
    { line: 2, duplicate: true },
    { line: 4, duplicate: true },
    { line: 5, duplicate: false },
  ]);
  t.strictSame(await storedData(api), ['{"a":1}', '1', '1', '2', '3']);
});

const postJson = async ({ app }: TestApi, payload: string) => {
  const headers = { 'content-type': json };
  return app.inject({ method: 'POST', url: '/v1/transactions', headers, payload });
};

t.test('JSON data: needs no parameter, and an array is a list', async (t) => {
  const api = createTestApi(t);
  const documents = [' {"a": 1.0}\n', '{}', 'null', '"data"', '{"id":1,"data":{"a":"b"}}'];
  for (const document of documents)
    t.equal((await postJson(api, document)).json().status, 'certified', document);
  const elements = ['{"log": "a, ]\\"}\\\\"}', '[1,\n[2]]', '12345678901234567890', '"é"'];
  const list = await postJson(api, `\ufeff [ ${elements.join(' ,\r\n')}\t]\n`);
  t.equal(list.headers['verbatim-accepted'], '4');
  t.strictSame(await storedData(api), [...documents, ...elements]);
});

t.test(
  'JSON data: what resembles an item is not ordered, and the refusal names the way',
  async (t) => {
    const api = createTestApi(t);
    const bodies = [
      ...['{"envelope":"!"}', '{"data":"hello"}', '{"data":null}', '{"data":{"type":"Buffer"}}'],
      ...['{"data":"YQ==","idempotency_key":"k"}', '{"idempotencyKey":"k","order":17}'],
      ...['[{"a":1},{"data":"YQ=="}]', '{}\n{}', '[1]\n[2]', '[1,]', '[1', '[1}', '[,]'],
    ];
    for (const body of bodies) {
      const { status, detail } = (await postJson(api, body)).json();
      t.equal(status, 400, body);
      t.match(detail, /application\/x-ndjson.*\?sign=orderer/, body);
    }
    t.equal(api.port.main.signedCount, 0);
    for (const url of ['/openapi.json', '/docs'])
      t.match((await api.app.inject(url)).body, /any JSON document.*application\/x-ndjson/s, url);
  },
);

t.test('JSON data: an array is split as the parser splits it', async (t) => {
  const alphabet = ['[', ']', ',', ',', '1', '1', '"', '"a"', '\\', ' ', '{}', '{"a":', '}', '[]'];
  let seed = 7;
  const random = (bound: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % bound;
  };
  const parseAll = (text: string) => attempt(() => JSON.parse(text));
  const parseEach = (text: string) => {
    const split = splitJson(Buffer.from(text), 99);
    if (split.kind !== 'array') return undefined;
    return attempt(() => split.values.map(({ data }) => JSON.parse(String(data))));
  };
  const texts = Array.from({ length: 20_000 }, () => {
    const parts = Array.from({ length: random(7) }, () => alphabet[random(alphabet.length)]);
    return `[${parts.join('')}]`;
  });
  t.ok(texts.filter(parseAll).length > 2_000);
  t.strictSame(
    texts.filter((text) => JSON.stringify(parseEach(text)) !== JSON.stringify(parseAll(text))),
    [],
  );
});

t.test('JSON data: lines are split as a regular expression splits them', async (t) => {
  const alphabet = ['\n', '\n', '\r', ' ', '\t', 'a', 'é'];
  let seed = 55;
  const random = (bound: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % bound;
  };
  const differing = Array.from({ length: 3_000 }, () =>
    Array.from({ length: random(14) }, () => alphabet[random(alphabet.length)]).join(''),
  ).filter((text) => {
    const expected = text
      .split('\n')
      .map((line, index) => [index + 1, line.replace(/\r$/, '')] as const)
      .filter(([, line]) => line.trim() !== '');
    const found = splitLines(Buffer.from(text), 99)?.map(({ number, data }) => [
      number,
      String(data),
    ]);
    return JSON.stringify(found) !== JSON.stringify(expected);
  });
  t.strictSame(differing, []);
});

t.test('JSON submission: a repeated member drops no transaction silently', async (t) => {
  const { app } = createTestApi(t);
  const headers = { 'content-type': json };
  const send = async (payload: string) =>
    (await app.inject({ method: 'POST', url: '/v1/transactions', headers, payload })).json();
  const twice = '{"data":"YQ==","data":"Yg=="}';
  for (const body of [twice, `[{"data":"YQ=="},${twice}]`])
    t.match(await send(body), { status: 400, detail: /a field is repeated/ });
  t.equal((await send('{"data":"YQ==","idempotencyKey":"a:b,{["}')).status, 'certified');
});
