/**
 * Tests that each kind of invalid input gets its documented problem and leaves the chain unchanged.
 */

import t from 'tap';
import { type ProblemCode, problem, problems } from '../../api/http/errors.ts';
import { problemResponse } from '../../api/http/responses.ts';
import { encodeEnvelope, encodeList, parseEnvelope } from '../../ledger/envelope.ts';
import { concat } from '../../ledger/protobuf.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { createTestApi } from '../support/test-api.ts';

const writer = new Writer();
const unlistedWriter = new Writer();
const bytesMax = 2000;
const itemsMax = 100;

const good = writer.envelope('hello');
const { payload, signature } = parseEnvelope(good)!;
const nonce = new Uint8Array(24).fill(7);
const first = writer.envelope('first', { nonce });
const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

/** The payload's length as a varint of one byte more than needed. */
const paddedLength = concat([
  good.subarray(0, 2),
  bytes((good[2] ?? 0) | 0x80, 0),
  good.subarray(3),
]);

const envelopes: Record<string, readonly [Uint8Array, string]> = {
  'not protobuf': [Buffer.from('hello, world'), 'bad-envelope'],
  'an unknown field': [concat([good, bytes(0x18, 1)]), 'bad-envelope'],
  'a varint that is not minimal': [paddedLength, 'bad-envelope'],
  'trailing bytes': [concat([good, bytes(0)]), 'bad-envelope'],
  'an empty payload': [encodeEnvelope(bytes(), signature), 'bad-envelope'],
  'an empty signature': [encodeEnvelope(payload, bytes()), 'bad-envelope'],
  'a malformed payload': [encodeEnvelope(bytes(1, 2, 3), signature), 'bad-envelope'],
  'another channel': [writer.envelope('hello', { channel: 'elsewhere' }), 'no-such-channel'],
  'a type that clients may not submit': [writer.envelope('hello', { type: 1 }), 'wrong-type'],
  'an invalid signature': [
    encodeEnvelope(
      payload,
      signature.map((byte) => byte ^ 1),
    ),
    'bad-signature',
  ],
  'an unlisted writer': [unlistedWriter.envelope('hello'), 'not-a-writer'],
  'the same nonce with other content': [writer.envelope('other', { nonce }), 'identity-conflict'],
  'an envelope above the size limit': [writer.envelope('x'.repeat(bytesMax)), 'too-large'],
};

t.test('invalid input: envelopes', async (t) => {
  const { app, port, errors } = createTestApi(t, {
    writers: [writer.creator],
    envelopeBytesMax: bytesMax,
  });
  const headers = { 'content-type': 'application/octet-stream' };
  const url = '/v1/transactions?wait=certified';
  await app.inject({ method: 'POST', url, headers, payload: Buffer.from(first) });
  const { height } = port.main;
  for (const [name, [envelope, code]] of Object.entries(envelopes)) {
    const response = await app.inject({
      method: 'POST',
      url,
      headers,
      payload: Buffer.from(envelope),
    });
    t.equal(response.json().code, code, name);
    t.equal(response.statusCode, problems[code as keyof typeof problems].status, name);
  }
  const conflict = await app.inject({
    method: 'POST',
    url,
    headers,
    payload: Buffer.from(writer.envelope('other', { nonce })),
  });
  t.match(conflict.json(), { id: transactionIdOf(first), block: { number: '1', index: 0 } });
  t.equal(port.main.height, height, 'no block was added');
  t.same(errors, []);
});

const json = 'application/json';
const octets = 'application/octet-stream';
const packed = 'application/vnd.verbatim.envelopes';
const repeat = <T>(count: number, item: T): T[] => Array.from({ length: count }, () => item);

const bodies: Record<string, readonly [string, string | Uint8Array, string]> = {
  'an empty envelope': [octets, '', 'malformed-body'],
  'an empty list': [packed, '', 'malformed-body'],
  'an empty array': [json, '[]', 'malformed-body'],
  'malformed JSON': [json, '{"envelope":', 'malformed-body'],
  'JSON in Latin-1': [json, Buffer.from('{"dätä":""}', 'latin1'), 'malformed-body'],
  'a list that cannot be split': [packed, concat([encodeList([good]), bytes(9)]), 'malformed-body'],
  'a list with a padded length': [packed, bytes(0x81, 0, 1), 'malformed-body'],
  'an unknown member': [json, '{"envelope":"","key":""}', 'schema'],
  'a misspelt member among items': [json, '[{"data":""},{"envelop":""}]', 'schema'],
  'a member with a capital': [json, '{"Data":"YQ=="}', 'schema'],
  'two members': [json, '{"envelope":"","data":""}', 'schema'],
  'only a key': [json, '{"idempotencyKey":"k"}', 'schema'],
  'a key for an envelope': [json, '{"envelope":"","idempotencyKey":"k"}', 'schema'],
  'a number for bytes': [json, '{"data":1}', 'schema'],
  'base64 without padding': [json, '{"data":"YQ"}', 'schema'],
  'base64 for URLs': [json, '{"data":"_-8="}', 'schema'],
  'base64 with non-zero spare bits': [json, '{"data":"YR=="}', 'schema'],
  'base64 with a line break': [json, '{"data":"YWJj\\nYWJj"}', 'schema'],
  'a lone surrogate': [json, '{"data":"\\ud800"}', 'schema'],
  'a member named __proto__': [json, '{"data":"","__proto__":"YQ=="}', 'schema'],
  'deep JSON': [json, '['.repeat(100_000), 'malformed-body'],
  'very many members': [json, `{${repeat(1000, '"data":""')}}`, 'schema'],
  'too many items in JSON': [json, JSON.stringify(repeat(itemsMax + 1, { data: '' })), 'too-large'],
  'too many items in a list': [packed, encodeList(repeat(itemsMax + 1, bytes(1))), 'too-large'],
  'too many bytes': [octets, Buffer.alloc(100_001), 'too-large'],
  'a form': ['application/x-www-form-urlencoded', 'hello', 'unsupported-media-type'],
  'no content type': ['', 'hello', 'unsupported-media-type'],
  'a malformed content type': ['json', '{}', 'unsupported-media-type'],
};

t.test('invalid input: bodies', async (t) => {
  const { app, port, errors } = createTestApi(t, {}, { itemsMax, bodyBytesMax: 100_000 });
  for (const [name, [type, body, code]] of Object.entries(bodies)) {
    const response = await app.inject({
      method: 'POST',
      url: '/v1/transactions',
      headers: type === '' ? {} : { 'content-type': type },
      payload: typeof body === 'string' ? body : Buffer.from(body),
    });
    t.equal(response.json().code, code, name);
  }
  port.main.seal();
  t.equal(port.main.height, 1, 'no transaction was accepted');
  t.same(errors, []);
});

const someId = 'ab'.repeat(32);
const urls: Record<string, string> = {
  '/v1/blocks/1': 'no-such-block',
  '/v1/blocks/18446744073709551615': 'no-such-block',
  '/v1/blocks/18446744073709551616': 'schema',
  '/v1/blocks/1e3': 'schema',
  '/v1/blocks/-0': 'schema',
  '/v1/blocks/00': 'schema',
  '/v1/blocks/0x0': 'schema',
  '/v1/blocks/%20': 'schema',
  [`/v1/blocks/${someId}`]: 'no-such-block',
  [`/v1/blocks/${someId.toUpperCase()}`]: 'schema',
  '/v1/blocks/1/header': 'no-such-block',
  '/v1/blocks?from=1': 'no-such-block',
  '/v1/blocks?from=1e3': 'schema',
  '/v1/blocks?limit=0': 'schema',
  '/v1/blocks?limit=1001': 'schema',
  '/v1/blocks?order=up': 'schema',
  '/v1/blocks?form=1': 'schema',
  '/v1/blocks?from=0&from=1': 'schema',
  '/v1/blocks?toString=1': 'schema',
  '/v1/blocks/0?transactions=all': 'schema',
  '/v1/blocks/stream?from=first': 'schema',
  '/v1/chain?minHeight=2&timeout=0': 'no-such-block',
  '/v1/chain?timeout=121': 'schema',
  '/v1/transactions/abc': 'schema',
  [`/v1/transactions/${someId}`]: 'no-such-transaction',
  [`/v1/transactions/${someId}/receipt`]: 'no-such-transaction',
  '/v1/channels/other/chain': 'no-such-channel',
  '/v1/channels/%00/chain': 'no-such-channel',
  '/v1/channels/%zz/chain': 'malformed-request',
  '/v1/chains': 'not-found',
  '/v1/chain/': 'not-found',
  '/problems/toString': 'not-found',
  '/readyz?verbose': 'schema',
};

t.test('invalid input: URLs', async (t) => {
  const { app, errors } = createTestApi(t);
  for (const [url, code] of Object.entries(urls)) {
    const response = await app.inject(url);
    t.equal(response.json().code, code, url);
    t.match(response.headers['content-type'], 'application/problem+json');
  }
  t.same(errors, []);
});

t.test('problem document: has the reason, the location and the request id', async (t) => {
  const { app } = createTestApi(t);
  const headers = { 'x-request-id': 'mine-1' };
  const response = await app.inject({ url: '/v1/blocks?limit=x', headers });
  t.equal(response.headers['x-request-id'], 'mine-1');
  t.match(response.json(), {
    type: '/problems/schema',
    title: /./,
    status: 400,
    code: 'schema',
    detail: /limit/,
    instance: 'mine-1',
    errors: [{ pointer: 'limit' }],
  });
  const replaced = await app.inject({ url: '/', headers: { 'x-request-id': 'a b\u00e4' } });
  t.match(replaced.headers['x-request-id'], /^[0-9a-f]{8}-\w+$/, 'an invalid id is replaced');
});

t.test('submit: a malformed content type is the first fault that is reported', async (t) => {
  const headers = { 'content-type': 'json', accept: 'image/png' };
  const request = { method: 'POST', url: '/v1/transactions', payload: '{}', headers } as const;
  t.equal((await createTestApi(t).app.inject(request)).statusCode, 415);
});

t.test('submit: rejects other encodings than gzip', async (t) => {
  const { app, port } = createTestApi(t);
  const headers = { 'content-type': 'text/plain', 'content-encoding': 'gzip, br' };
  const packed = { method: 'POST', url: '/v1/transactions', payload: 'hello', headers } as const;
  t.match((await app.inject(packed)).json(), { status: 415, detail: /gzip, br/ });
  headers['content-encoding'] = '';
  const transferEncoding = { ...headers, 'transfer-encoding': 'gzip, chunked' };
  const chunked = await app.inject({ ...packed, headers: transferEncoding });
  t.match(chunked.json(), { status: 415, detail: /gzip/ });
  port.main.seal();
  t.equal(port.main.height, 1);
  headers['content-encoding'] = 'Identity';
  t.equal((await app.inject(packed)).statusCode, 200);
});

t.test('routes: unsupported methods and media types get 405 and 406', async (t) => {
  const { app } = createTestApi(t);
  const wrongMethod = await app.inject({ method: 'DELETE', url: '/v1/blocks/0' });
  t.equal(wrongMethod.statusCode, 405);
  t.equal(wrongMethod.headers.allow, 'GET, HEAD, OPTIONS');
  const read = await app.inject({ method: 'PUT', url: '/v1/transactions' });
  t.equal(read.headers.allow, 'POST, GET, HEAD, OPTIONS');
  const options = await app.inject({ method: 'OPTIONS', url: '/v1/transactions' });
  t.equal(options.statusCode, 204);
  t.equal(options.headers.allow, 'POST, GET, HEAD, OPTIONS');
  const accept = { accept: 'image/png, application/json;q=0' };
  const unacceptable = await app.inject({ url: '/v1/blocks/0', headers: accept });
  t.equal(unacceptable.statusCode, 406);
  t.same(unacceptable.json().available, ['application/json', 'application/octet-stream']);
});

t.test('internal error: logged with the request id, without details in the response', async (t) => {
  const { app, port, errors } = createTestApi(t);
  port.main.chain = () => {
    throw new Error('secret');
  };
  const response = await app.inject('/v1/chain');
  t.equal(response.statusCode, 500);
  t.notMatch(response.body, 'secret');
  t.match(errors, [{ requestId: response.json().instance, reason: /secret/ }]);
});

t.test('problems: a quoted text cannot act on a terminal, or disguise itself', async (t) => {
  const { app } = createTestApi(t);
  const [text, escaped] = ['é\u009b2J\u202e', 'é\\xc2\\x9b2J\\xe2\\x80\\xae'];
  const { detail, errors } = (await app.inject(`/v1/chain?${encodeURIComponent(text)}=1`)).json();
  t.ok(detail.startsWith(escaped), detail);
  t.equal(errors[0].pointer, escaped);
  const list = await app.inject({
    method: 'POST',
    url: '/v1/transactions',
    body: [{ data: '', [text]: 1 }],
  });
  t.ok(list.json().detail.startsWith(`/0/${escaped}`), list.body);
});

t.test('problems: extensions that a sidecar passes on write nothing into a header', async (t) => {
  const text = '1", x="\r\nset-cookie: a';
  const extensions = { retryAfter: text, allow: text, error: text };
  const headersOf = (code: ProblemCode) =>
    problemResponse(problem(code, '', extensions), 'id').headers;
  t.equal(headersOf('pool-full')['retry-after'], '1');
  t.equal(headersOf('method-not-allowed')['allow'], undefined);
  t.equal(headersOf('no-credentials')['www-authenticate'], 'Bearer realm="verbatim"');
});
