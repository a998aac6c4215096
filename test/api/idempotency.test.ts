import t from 'tap';
import type { Client } from '../../api/access/roles.ts';
import type { ItemJson } from '../../api/formats/json-types.ts';
import { readSubmission } from '../../api/rest/submission.ts';
import { toHex } from '../../base/text.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { parseEnvelope, parseHeaders } from '../../ledger/envelope.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi, type TestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';
import { bearer, startGuardedApi } from './guarded-api.ts';

const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString('base64');

function post({ app }: TestApi, key: string, payload: string | object, query = '?wait=admitted') {
  const type = typeof payload === 'string' ? 'text/plain' : 'application/json';
  const headers = { 'idempotency-key': key, 'content-type': type };
  return app.inject({ method: 'POST', url: `/v1/transactions${query}`, headers, payload });
}

t.test(
  'idempotency: a repeat has the first ID at every stage, other data is a conflict',
  async (t) => {
    const api = createTestApi(t, { sealing: 'by hand' });
    const { main } = api.port;
    const { id } = (await post(api, 'k"1', 'a')).json();
    const duplicate = { id, duplicate: true };
    const conflict = { status: 409, code: 'idempotency-conflict', id };
    t.match((await post(api, '"k\\"1"', 'a')).json(), { id, duplicate: false, status: 'admitted' });
    t.match((await post(api, 'k"1', 'b')).json(), conflict);
    const joined = post(api, 'k"1', { data: base64('a') }, '?wait=certified').then((r) => r.json());
    await until(() => main.waitingSubmissions === 1);
    main.decide();
    t.equal((await post(api, 'k"1', 'a', '?timeout=0')).json().code, 'catching-up');
    const decided = post(api, 'k"1', 'a').then((response) => response.json());
    await until(() => main.heightCallbacks.size === 1);
    main.seal();
    const certified = { ...duplicate, status: 'certified', block: { number: '1', index: 0 } };
    t.match([await joined, await decided], [certified, certified]);
    t.match((await post(api, 'k"1', 'b')).json(), { ...conflict, block: { number: '1' } });
    t.equal(main.signedCount, 1);
  },
);

t.test('idempotency: the nonce of a key is the same in every version', async (t) => {
  const api = createTestApi(t);
  const { id } = (await post(api, 'order-17', 'a', '?wait=certified')).json();
  const headers = { accept: 'application/octet-stream' };
  const { rawPayload } = await api.app.inject({ url: `/v1/transactions/${id}`, headers });
  const { nonce } = parseHeaders(parseEnvelope(rawPayload)!.payload)!;
  t.equal(toHex(nonce), '3f3d1dba8cc12e5f81260a07fb854710d869c41686e83c8d');
});

t.test('idempotency: requests that both find nothing result in one transaction', async (t) => {
  const api = createTestApi(t);
  const { main } = api.port;
  const find = main.findSignedForClient.bind(main);
  const send = async (data: string) => {
    // The first lookup of each request is too early.
    main.findSignedForClient = async () => {
      main.findSignedForClient = find;
      return undefined;
    };
    return (await post(api, 'k', data, '?wait=certified')).json();
  };
  const [first, same, other] = [await send('a'), await send('a'), await send('b')];
  t.match(first, { duplicate: false, status: 'certified' });
  t.match(same, { id: first.id, duplicate: true, status: 'certified' });
  t.match(other, { id: first.id, code: 'idempotency-conflict' });
});

t.test('idempotency: a rejected request does not use up its key', async (t) => {
  const api = createTestApi(t);
  api.port.main.rejectWith = 'pool-full';
  t.equal((await post(api, 'k', 'a')).json().code, 'pool-full');
  api.port.main.rejectWith = undefined;
  api.port.main.isCatchingUp = true;
  t.equal((await post(api, 'k', 'a')).json().code, 'catching-up');
  api.port.main.isCatchingUp = false;
  t.match((await post(api, 'k', 'b')).json(), { duplicate: false });
});

t.test('idempotency: each position of an array has an identity of its own', async (t) => {
  const api = createTestApi(t);
  const item = (data: string) => ({ data: base64(data) });
  const send = async (...items: object[]) =>
    (await post(api, 'k', items, '?wait=certified')).json();
  const first: ItemJson[] = await send(item('a'), item(''), item('a'));
  t.equal(new Set(first.map(({ id }) => id)).size, 3);
  const longer: ItemJson[] = await send(item('a'), item(''), item('a'), item('b'));
  t.strictSame(
    longer.slice(0, 3),
    first.map((each) => ({ ...each, duplicate: true })),
  );
  t.equal(longer[3]!.duplicate, false);
});

t.test('idempotency: invalid keys, and keys for signed envelopes, are rejected', async (t) => {
  const api = createTestApi(t);
  for (const key of ['', '""', 'a b', 'a, b', 'ü', 'k'.repeat(257)]) {
    t.match((await post(api, key, 'a')).json(), { code: 'schema' }, key);
  }
  const envelope = new Writer().envelope('a');
  const mixed = [{ data: 'YQ==' }, { envelope: base64(envelope) }];
  t.match((await post(api, 'k', mixed)).json(), { status: 400, detail: /same bytes/ });
  const headers = { 'idempotency-key': 'k', 'content-type': 'application/octet-stream' };
  const payload = Buffer.from(envelope);
  const plain = await api.app.inject({ method: 'POST', url: '/v1/transactions', headers, payload });
  t.equal(plain.statusCode, 400);
  t.equal(api.port.main.signedCount, 0);
  const unsigned = createTestApi(t, { signsForClients: false });
  t.equal((await post(unsigned, 'k', 'a')).json().code, 'not-a-writer');
});

t.test('look-up: finds the data that an orderer has signed for a client and key', async (t) => {
  const { app, port } = await startGuardedApi(t);
  const headers = { ...bearer('writer'), 'idempotency-key': 'a/b+1' };
  const payload = [{ data: base64('x') }, { data: base64('y') }];
  const url = '/v1/transactions?wait=certified';
  const [first, second] = (await app.inject({ method: 'POST', url, headers, payload })).json();
  const find = async (query: string, token = 'writer') =>
    (await app.inject({ url: `/v1/transactions/by-key?${query}`, headers: bearer(token) })).json();
  const key = 'key=a/b%2B1';
  t.has(await find(`${key}&decode=text`), { id: first.id, client: 'writer', data: 'x' });
  t.has(await find(`${key}&index=1&client=writer`, 'reader'), {
    id: second.id,
    status: 'certified',
  });
  t.has(await find(key, 'reader'), { code: 'no-such-transaction' });
  t.has(await find(`${key}&client=`), { code: 'no-such-transaction' });
  for (const query of ['', 'key=', 'key=a/b+1', `${key}&line=1`, `${key}&identity=x`])
    t.has(await find(query), { code: 'schema' }, query);
  port.main.oldest = 1;
  t.has(await find('key=other'), { code: 'no-such-transaction', oldest: '1' });
  port.main.hasNewestBlocks = false;
  t.has(await find('key=other'), { code: 'catching-up' });
});

t.test('look-up: finds the data that a writer has signed, by its public key', async (t) => {
  const { app, port } = createTestApi(t);
  const [{ signer }, other] = [new Writer(), new Writer()];
  const key = 'order 17, ü';
  port.main.extend(createEnvelope({ channel: 'main', signer, data: 'x', idempotencyKey: key }));
  const find = async (identity: string, query = {}) =>
    (
      await app.inject({
        url: '/v1/transactions/by-key',
        query: { key, identity, decode: 'text', ...query },
      })
    ).json();
  for (const pem of [signer.publicKeyPem, signer.publicKeyPem.trim().replaceAll('\n', '\r\n')])
    t.has(await find(pem), { data: 'x' });
  t.has(await find(signer.publicKeyPem, { mspId: 'Other' }), { code: 'no-such-transaction' });
  t.has(await find(other.signer.publicKeyPem), { code: 'no-such-transaction' });
});

t.test('submission: data needs the role writer, and an envelope needs none', async (t) => {
  const client: Client = { name: 'viewer', roles: new Set(['reader']) };
  const read = (contentType: string, body: string) =>
    readSubmission(Buffer.from(body), {
      client,
      contentType,
      isData: contentType === 'text/plain',
      key: undefined,
      keyField: undefined,
      dataBytesMax: 100,
      itemsMax: 9,
      decodingBytesMax: 1 << 20,
    });
  const refusal = { code: 'not-a-writer', extensions: { role: 'writer' } };
  t.match(await read('text/plain', 'a'), refusal);
  for (const body of ['{"a":1}', '[[1,2,3,4,5,6,7,8]]'])
    t.match(await read('application/json', body), refusal);
  t.match(await read('application/json', '[{"envelope":"YQ=="},{"data":"YQ=="}]'), refusal);
  t.match(await read('application/json', '{"envelope":"YQ=="}'), { isSingle: true });
});

t.test('idempotency: a remembered key of a pruned block gets its place', async (t) => {
  const api = createTestApi(t);
  const { id } = (await post(api, 'k', 'a', '?wait=certified')).json();
  api.port.main.oldest = 2;
  api.port.main.blockOverrides.set(1, { kind: 'pruned' });
  const pruned = { status: 410, code: 'pruned', outcome: 'unknown', id, block: { number: '1' } };
  t.match((await post(api, 'k', 'a')).json(), pruned);
});

t.test('idempotency: the loser of a race learns that its data may be ordered', async (t) => {
  const api = createTestApi(t);
  const { port } = api;
  const send = async (body: string) => (await post(api, 'race', body, '?wait=certified')).json();
  await send('first');
  t.notMatch(await send('second'), { outcome: 'unknown' });
  const find = port.main.findSignedForClient.bind(port.main);
  port.main.findSignedForClient = async (nonce) =>
    Object.assign((await find(nonce))!, { hasRivals: true });
  t.match(await send('second'), { code: 'idempotency-conflict', outcome: 'unknown' });
});
