/**
 * Invalid requests over HTTP to one of four running orderers. Each gets its documented error, and
 * changes nothing at any orderer. `test/api/bad-input.test.ts` has more requests that the API
 * rejects by itself.
 */
import t from 'tap';
import { problems } from '../../api/http/errors.ts';
import type { Limits } from '../../api/http/limits.ts';
import type { ChannelPort } from '../../api/port.ts';
import { buildServer } from '../../api/rest/server.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  encodeEnvelope,
  encodeList,
  encodePayload,
  parseEnvelope,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { concat } from '../../ledger/protobuf.ts';
import { portOf } from '../support/orderer-port.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { TestCluster, type TestOrderer } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const utf8 = (value: string): Uint8Array => new TextEncoder().encode(value);

/** A writer's key of small order. A lax verifier accepts this signature of it for any message. */
const weakKey = Buffer.from(bytes(1, ...new Uint8Array(31))).toString('base64');
const weakPem = `-----BEGIN PUBLIC KEY-----\n${btoa(`${atob('MCowBQYDK2VwAyEA')}${atob(weakKey)}`)}\n-----END PUBLIC KEY-----\n`;
const weak = serializedIdentity('ClientMSP', weakPem);
const weakSignature = bytes(0x58, ...new Uint8Array(31).fill(0x66), 1, ...new Uint8Array(31));

const { signer: p256 } = generateSigner('p256');
const other = serializedIdentity('ClientMSP', p256.publicKeyPem);
const unlistedWriter = serializedIdentity(
  'ClientMSP',
  generateSigner('ed25519').signer.publicKeyPem,
);

/** Replaces s by n − s in a valid signature, in strict DER. */
function highS(der: Uint8Array): Uint8Array {
  const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
  const r = der.subarray(0, 4 + (der[3] as number));
  const s = BigInt(`0x${Buffer.from(der.subarray(r.length + 2)).toString('hex')}`);
  const high = Buffer.from((order - s).toString(16).padStart(64, '0'), 'hex');
  const signature = concat([r, bytes(2, 33, 0), high]);
  signature[1] = signature.length - 2;
  return signature;
}

const cluster = new TestCluster(4, {
  writers: [other, weak],
  settings: { envelopeBytesMax: 2000 },
});
const payloadOf = (creator: Uint8Array, channel = 'main'): Uint8Array => {
  const headers = { type: 0, channel, timestampMs: 0, nonce: new Uint8Array(24).fill(3) };
  return encodePayload({ ...headers, creator, data: utf8('hello') });
};

const nonce = new Uint8Array(24).fill(7);
const first = cluster.envelope('first', nonce);
const good = cluster.envelope('never sent');
const { payload, signature } = parseEnvelope(good)!;
const [fromOther, fromWeak] = [payloadOf(other), payloadOf(weak)];
const fromUnlisted = encodeEnvelope(payloadOf(unlistedWriter), signature);
const forOthers = encodeEnvelope(payloadOf(cluster.client.creator, 'elsewhere'), signature);
/** The payload's length as a varint that is one byte too long. */
const padded = concat([good.subarray(0, 3), bytes((good[3] ?? 0) | 0x80, 0), good.subarray(4)]);

type Row = readonly [path: string, code: keyof typeof problems, body?: Uint8Array, type?: string];
const octets = 'application/octet-stream';
const packed = 'application/vnd.verbatim.envelopes';
const json = 'application/json';
const submit = '/v1/transactions?wait=certified';
const itemsMax = 100;

const rows: Readonly<Record<string, Row>> = {
  'not protobuf': [submit, 'bad-envelope', utf8('hello, world')],
  nothing: [submit, 'malformed-body', bytes()],
  'an unknown field': [submit, 'bad-envelope', concat([good, bytes(0x18, 1)])],
  'a varint that is not minimal': [submit, 'bad-envelope', padded],
  'trailing bytes': [submit, 'bad-envelope', concat([good, bytes(0)])],
  'an empty payload': [submit, 'bad-envelope', encodeEnvelope(bytes(), signature)],
  'an empty signature': [submit, 'bad-envelope', encodeEnvelope(payload, bytes())],
  'another channel': [submit, 'no-such-channel', forOthers],
  'a bad signature': [submit, 'bad-signature', encodeEnvelope(payload, signature.toReversed())],
  'a writer who is not listed': [submit, 'not-a-writer', fromUnlisted],
  'a high s': [submit, 'bad-signature', encodeEnvelope(fromOther, highS(p256.sign(fromOther)))],
  'a key of small order': [submit, 'bad-signature', encodeEnvelope(fromWeak, weakSignature)],
  'the same nonce with other content': [
    submit,
    'identity-conflict',
    cluster.envelope('other', nonce),
  ],
  'too large an envelope': [submit, 'too-large', cluster.envelope('x'.repeat(2000))],
  'too large a body': [submit, 'too-large', new Uint8Array(100_001)],
  'too many envelopes': [submit, 'too-large', encodeList(Array(itemsMax + 1).fill(good)), packed],
  'an unknown parameter': ['/v1/transactions?wiat=certified', 'schema', good],
  'deep JSON': [submit, 'malformed-body', utf8('['.repeat(50_000)), json],
  'a lone surrogate': [submit, 'schema', utf8('{"data":"\\ud800"}'), json],
  'a block beyond the height': ['/v1/blocks/2', 'no-such-block'],
  'a block beyond 2^64': ['/v1/blocks/18446744073709551616', 'schema'],
  'a range from beyond the end': ['/v1/blocks?from=2', 'no-such-block'],
};

async function serve(self: number, limits: Partial<Limits> = {}): Promise<string> {
  const logger = { error: (details: object) => t.fail('internal error', details) };
  const server = buildServer(portOf(cluster.orderers[self] as TestOrderer), {
    crypto: nodeCrypto,
    logger,
    limits,
  });
  t.teardown(() => server.close());
  return server.listen({ host: '127.0.0.1', port: 0 });
}

/** All state that a client's request could change. */
const snapshot = () =>
  cluster.orderers.map((orderer) => {
    const { pool, admission, consensus } = (orderer as TestOrderer).channel;
    const { bytes, envelopes } = pool;
    const { waiters } = admission;
    return { height: orderer?.store.height, decided: consensus.decided, bytes, envelopes, waiters };
  });

const post = (url: string, body: Uint8Array, type = octets): Promise<Response> =>
  fetch(url, { method: 'POST', headers: { 'content-type': type }, body: Buffer.from(body) });

t.teardown(() => cluster.close());
for (let self = 0; self < 4; self++) await cluster.start(self);
const [url, otherUrl] = [await serve(0, { itemsMax, bodyBytesMax: 100_000 }), await serve(1)];
t.match(await (await post(url + submit, first)).json(), { status: 'certified', duplicate: false });
await until(() => cluster.orderers.every((orderer) => orderer?.store.height === 2));
await until(() => snapshot().every(({ bytes }) => bytes === 0));
const before = snapshot();

t.test('bad input: every request gets its documented error, without effects (R55)', async (t) => {
  for (const [title, [path, code, body, type]] of Object.entries(rows)) {
    const response = await (body ? post(url + path, body, type) : fetch(url + path));
    t.match(await response.json(), { code, status: problems[code].status }, title);
    t.equal(response.status, problems[code].status, title);
    t.strictSame(snapshot(), before, title);
  }
});

t.test('duplicates: a repeated envelope gets its position, at any orderer', async (t) => {
  for (const baseUrl of [url, otherUrl]) {
    const response = await post(baseUrl + submit, first);
    t.match(await response.json(), {
      status: 'certified',
      duplicate: true,
      block: { number: '1' },
    });
    t.strictSame(snapshot(), before);
  }
});

const request = (path: string, length: number, body: Uint8Array): string =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: ${octets}\r\nContent-Length: ${length}\r\n\r\n${Buffer.from(body).toString('latin1')}`;

t.test('bad input: a wrong content length or an incomplete body is rejected', async (t) => {
  const port = Number(new URL(url).port);
  const short = new RawHttpConnection(port).send(
    request(submit, good.length - 1, good.slice(0, -1)),
  );
  await short.waitFor(/"code":"bad-envelope"/);
  t.match(await short.send('x\r\n\r\n').waitForClose(), '"code":"malformed-request"');
  const long = new RawHttpConnection(port).send(request(submit, good.length + 1, good));
  long.socket.end();
  t.match(await long.waitForClose(), '"code":"malformed-request"');
  const times = { headersTimeoutMs: 20, requestTimeoutMs: 20, timeoutCheckMs: 5 };
  const shortTimeoutUrl = await serve(2, times);
  const slow = new RawHttpConnection(Number(new URL(shortTimeoutUrl).port));
  t.match(
    await slow.send(request(submit, good.length + 1, good)).waitForClose(),
    '"code":"slow-request"',
  );
  t.strictSame(snapshot(), before);
});

t.test('duplicates: a pending envelope is found, even if its client has left', async (t) => {
  const { channel } = cluster.orderers[1] as TestOrderer;
  for (const peer of [0, 2, 3]) cluster.network.disconnect(1, peer);
  const pending = cluster.envelope('pending', new Uint8Array(24).fill(8));
  const client = new RawHttpConnection(Number(new URL(otherUrl).port));
  client.send(request(submit, pending.length, pending));
  await until(() => channel.admission.waiters === 1);
  const { bytes } = channel.pool;
  const again = await post(`${otherUrl}/v1/transactions?wait=admitted`, pending);
  t.match(await again.json(), { status: 'admitted', duplicate: false });
  const conflict = await post(otherUrl + submit, cluster.envelope('x', new Uint8Array(24).fill(8)));
  t.match(await conflict.json(), { code: 'identity-conflict' });
  t.equal(channel.pool.bytes, bytes);
  client.socket.destroy();
  await until(() => channel.admission.waiters === 0);
  cluster.heal(1);
  await until(() => cluster.orderers.every((orderer) => orderer?.store.height === 3));
});

t.test('signatures: an envelope rejected for its high s is accepted with the low s', async (t) => {
  const response = await post(url + submit, encodeEnvelope(fromOther, p256.sign(fromOther)));
  t.match(await response.json(), { status: 'certified', duplicate: false });
});

t.test('pool: submissions that are not validated yet count towards its limit', async (t) => {
  const channelApi = portOf(cluster.orderers[1] as TestOrderer).channel('main') as ChannelPort;
  const submissions = Array.from({ length: 16 }, () =>
    channelApi.submit(encodeList(Array(500).fill(bytes(1))), { wait: 'admitted', timeoutMs: 0 }),
  );
  t.ok(channelApi.isPoolFull);
  for (const result of await Promise.all(submissions)) t.equal(result?.rejectedCount, 500);
  t.notOk(channelApi.isPoolFull);
});
