import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { createTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const octets = { 'content-type': 'application/octet-stream' };
const envelopes = { 'content-type': 'application/vnd.verbatim.envelopes' };

t.test(
  'submit: an envelope is certified by default, and admitted with wait=admitted',
  async (t) => {
    const { app } = createTestApi(t);
    const envelope = writer.envelope('hello');
    const id = transactionIdOf(envelope);
    const url = '/v1/transactions';

    const admitted = await app.inject({
      method: 'POST',
      url: `${url}?wait=admitted`,
      payload: { envelope: base64(envelope) },
    });
    t.equal(admitted.statusCode, 202);
    t.same(admitted.json(), { id, status: 'admitted', duplicate: false });
    t.equal(admitted.headers.location, `/v1/transactions/${id}`);

    const payload = Buffer.from(envelope);
    const certified = await app.inject({
      method: 'POST',
      url,
      headers: octets,
      payload,
    });
    t.equal(certified.statusCode, 200);
    t.match(certified.json(), {
      id,
      status: 'certified',
      duplicate: true,
      block: { number: '1', index: 0, hash: /^[0-9a-f]{64}$/, time: '2026-01-05T10:00:01.000Z' },
    });
    t.equal(certified.headers.link, `</v1/transactions/${id}/receipt>; rel="receipt"`);
    t.equal(certified.headers['verbatim-height'], '2');
  },
);

t.test('submit: a decided transaction has a position, but no block hash yet', async (t) => {
  const { app, port } = createTestApi(t, { sealing: 'by hand' });
  const response = app.inject({
    method: 'POST',
    url: '/v1/channels/main/transactions?wait=decided',
    headers: octets,
    payload: Buffer.from(writer.envelope('hello')),
  });
  await until(() => port.main.waitingSubmissions > 0);
  port.main.decide();
  const { statusCode, headers } = await response;
  t.equal(statusCode, 200);
  t.match((await response).json(), { status: 'decided', block: { number: '1', index: 0 } });
  t.equal((await response).json().block.hash, undefined);
  t.match(headers.location, /^\/v1\/channels\/main\/transactions\//);
});

t.test('submit: after a timeout, the outcome of every form is unknown', async (t) => {
  const { app } = createTestApi(t, { sealing: 'by hand' });
  const envelope = writer.envelope('a');
  const rejected = writer.envelope('c', { channel: 'elsewhere' });
  const requests = [
    [octets, envelope, transactionIdOf(envelope)],
    [envelopes, encodeList([writer.envelope('b'), rejected]), undefined],
    [{ 'content-type': 'application/x-ndjson' }, Buffer.from('1\n2'), undefined],
  ] as const;
  for (const query of ['', '&wait=decided', '&results=refused']) {
    for (const [headers, body, expectedId] of requests) {
      const url = `/v1/transactions?timeout=0${query}`;
      const response = await app.inject({ method: 'POST', url, headers, body: Buffer.from(body) });
      const { code, outcome, id } = response.json();
      t.strictSame(
        [response.statusCode, response.headers['retry-after'], code, outcome, id],
        [503, '1', 'catching-up', 'unknown', expectedId],
      );
    }
  }
});

t.test('submit: a list of envelopes has one result per item, also for rejected ones', async (t) => {
  const { app } = createTestApi(t);
  const good = [writer.envelope('a'), writer.envelope('b')] as const;
  const bad = writer.envelope('c', { channel: 'elsewhere' });
  const list = [good[0], bad, good[1]];
  const results = [
    { index: 0, status: 202, id: transactionIdOf(good[0]), duplicate: false },
    {
      index: 1,
      status: 404,
      id: transactionIdOf(bad),
      problem: { code: 'no-such-channel', detail: /./ },
    },
    { index: 2, status: 202, id: transactionIdOf(good[1]), duplicate: false },
  ];
  const url = '/v1/transactions';

  const packed = await app.inject({
    method: 'POST',
    url: `${url}?wait=admitted`,
    headers: envelopes,
    payload: Buffer.from(encodeList(list)),
  });
  t.equal(packed.statusCode, 200);
  t.match(packed.json(), results);
  t.equal(packed.headers['verbatim-accepted'], '2');
  t.equal(packed.headers['verbatim-rejected'], '1');

  const payload = list.map((envelope) => ({ envelope: base64(envelope) }));
  const again = await app.inject({ method: 'POST', url: `${url}?wait=certified`, payload });
  t.match(again.json(), [
    { status: 200, duplicate: true, block: { number: '1', index: 0 } },
    {},
    {},
  ]);

  const rejectedOnly = await app.inject({
    method: 'POST',
    url: `${url}?results=refused`,
    headers: envelopes,
    payload: Buffer.from(encodeList(list)),
  });
  t.match(rejectedOnly.json(), [results[1]]);
  t.equal(rejectedOnly.json().length, 1, 'results=refused returns rejected items only');
});

t.test('submit: an envelope is no duplicate because its own list has it twice', async (t) => {
  const { app } = createTestApi(t);
  const [a, b] = [writer.envelope('a'), writer.envelope('b')];
  const send = async (...list: Uint8Array[]) => {
    const [url, payload] = ['/v1/transactions', Buffer.from(encodeList(list))];
    const response = await app.inject({ method: 'POST', url, headers: envelopes, payload });
    return response.json<{ duplicate: boolean }[]>().map(({ duplicate }) => duplicate);
  };
  t.strictSame(await send(a, a), [false, false]);
  t.strictSame(await send(a, b, a, b), [true, false, true, false]);
});

t.test('submit: JSON may begin with a byte order mark', async (t) => {
  const { app } = createTestApi(t);
  const headers = { 'content-type': 'application/json' };
  const payload = '\ufeff{"data":"aGk="}';
  const response = await app.inject({ method: 'POST', url: '/v1/transactions', headers, payload });
  t.equal(response.statusCode, 200);
});

t.test('submit: the orderer signs plain data, if configured to', async (t) => {
  const { app } = createTestApi(t);
  const ways = [
    { headers: { 'content-type': 'text/plain; charset=utf-8' }, payload: 'hello' },
    {
      headers: { 'content-type': 'application/json' },
      payload: { data: base64(Buffer.from('hello')) },
    },
    { headers: octets, payload: Buffer.from('hello'), query: { sign: 'orderer' } },
  ];
  for (const way of ways) {
    const query = { wait: 'certified', ...way.query };
    const response = await app.inject({ method: 'POST', url: '/v1/transactions', ...way, query });
    t.equal(response.statusCode, 200);
    const url = `/v1/transactions/${response.json().id}`;
    const envelope = await app.inject({ url, headers: { accept: octets['content-type'] } });
    t.ok(envelope.rawPayload.includes('hello'));
  }
  const { app: strict } = createTestApi(t, { signsForClients: false });
  const response = await strict.inject({ method: 'POST', url: '/v1/transactions', ...ways[0] });
  t.equal(response.statusCode, 403);
  t.equal(response.json().code, 'not-a-writer');
});
