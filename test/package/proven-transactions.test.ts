/** Submitting and finding by key, asynchronous signers, and exact numbers. The fake orderer proves by receipts. */
import { generateKeyPairSync, sign, type webcrypto } from 'node:crypto';
import t, { type Test } from 'tap';
import type { ListedTransactionJson } from '../../api/formats/json-types.ts';
import { parseExactJson } from '../../client/read/exact-json.ts';
import { encodeEnvelope, parseEnvelope } from '../../ledger/envelope.ts';
import {
  type AsyncSigner,
  Client,
  createEnvelope,
  createEnvelopeAsync,
  decodeEnvelope,
  defaultCrypto,
  type Fetch,
  signerFromKeyPair,
  verifyReceipt,
} from '../../package/node.ts';
import { type FakeOptions, transactionIdOf, Writer } from '../support/fake-port.ts';
import { startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const { signer } = new Writer();
const order = { signer, idempotencyKey: 'order-17', data: 'two chairs' };
const bytesOf = (text: string) => new TextEncoder().encode(text);

async function start(t: Test, options: FakeOptions = {}) {
  const { port, url } = await startTestApi(t, options);
  const [genesis] = await port.main.blocks(0, 1, 1);
  const trust = { crypto: defaultCrypto, genesis: genesis! };
  const clientWith = (fetch?: Fetch) => new Client({ orderers: [url], trust, retryMs: 0, fetch });
  return { main: port.main, url, trust, client: clientWith(), clientWith };
}

t.test('submitAndProve: a key is ordered once, and is found by the public key', async (t) => {
  const { client, trust, url } = await start(t);
  await t.rejects(client.findByKey(order), {
    code: 'no-such-transaction',
    message: new RegExp(`the key "${order.idempotencyKey}"`),
  });
  const { duplicate, ...first } = await client.submitAndProve(order);
  t.has(first, {
    block: 1,
    index: 0,
    data: bytesOf('two chairs'),
    time: '2026-01-05T10:00:01.000Z',
  });
  t.equal(duplicate, false);
  t.ok(verifyReceipt(trust.crypto, first.receipt, trust.genesis).ok);
  t.has(first, decodeEnvelope(first.envelope));
  t.strictSame(await client.submitAndProve(order), { ...first, duplicate: true });
  await t.rejects(client.submitAndProve({ ...order, data: 'a table' }), {
    code: 'idempotency-conflict',
  });
  const publicKeyPem = signer.publicKeyPem.trim();
  t.strictSame(await client.findByKey({ ...order, signer: { publicKeyPem } }), first);
  await t.rejects(client.findByKey({ ...order, signer: new Writer().signer }), {
    code: 'no-such-transaction',
  });
  const withoutTrust = new Client({ orderers: [url] });
  t.strictSame(await withoutTrust.submitAndProve(order), { ...first, duplicate: true });
});

t.test('submitAndProve: a repeat waits for the transaction of an interrupted call', async (t) => {
  const { main, client, clientWith } = await start(t, { sealing: 'by hand' });
  const error = await client.submitAndProve({ ...order, timeoutSeconds: 0 }).catch((each) => each);
  t.match(error, { outcome: 'unknown', id: /^[0-9a-f]{64}$/ });
  let posts = 0;
  const counting = clientWith((url, init) => {
    if (init.method === 'POST') posts++;
    return fetch(url, init as RequestInit);
  });
  const repeat = counting.submitAndProve(order);
  await until(() => posts === 2);
  main.seal();
  t.has(await repeat, { id: error.id, duplicate: true });
});

t.test(
  'findByKey: a transaction with the ID counts only if its signer has signed it',
  async (t) => {
    const { main, client, clientWith } = await start(t, { verifiesSignatures: false });
    const other = new Writer().envelope('other');
    main.extend(other);
    const swapping = clientWith((url, init) =>
      fetch(url.replace(/(?<=transactions\/)\w{64}/, transactionIdOf(other)), init as RequestInit),
    );
    await t.rejects(swapping.findByKey(order), /not at the place/);

    const { payload } = parseEnvelope(createEnvelope({ channel: 'main', ...order }))!;
    main.extend(encodeEnvelope(payload, new Uint8Array(64).fill(1)));
    const taken = { code: 'identity-conflict', message: /not their signature/ };
    await t.rejects(client.findByKey(order), taken);
    await t.rejects(client.submitAndProve(order), taken);
  },
);

t.test('signers: WebCrypto and key services give signatures that orderers accept', async (t) => {
  const { client } = await start(t);
  const signers: AsyncSigner[] = [];
  for (const algorithm of [{ name: 'Ed25519' }, { name: 'ECDSA', namedCurve: 'P-256' }]) {
    const pair = await crypto.subtle.generateKey(algorithm, false, ['sign', 'verify']);
    signers.push(await signerFromKeyPair(pair as webcrypto.CryptoKeyPair));
  }
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const base64 = publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
  const service: AsyncSigner = {
    algorithm: 'p256',
    publicKeyPem: `-----BEGIN PUBLIC KEY-----\n${base64}\n-----END PUBLIC KEY-----`,
    sign: async (message) => sign('sha256', message, privateKey),
  };
  for (const each of [...signers, service]) {
    // Half of all ECDSA signatures have a high s.
    const create = () => createEnvelopeAsync({ channel: 'main', signer: each, data: 'a' });
    const results = await client.submitList(await Promise.all(Array.from({ length: 24 }, create)));
    t.strictSame(
      results.filter(({ status }) => status !== 200),
      [],
    );
    const { id } = await client.submitAndProve({ ...order, signer: each });
    t.has(await client.findByKey({ ...order, signer: each }), { id });
  }
  const options = { channel: 'main', data: 'a' };
  t.throws(() => createEnvelope({ ...options, signer: service as never }), /createEnvelopeAsync/);
  const inBase64 = { ...service, sign: async () => 'YQ==' as never };
  await t.rejects(createEnvelopeAsync({ ...options, signer: inBase64 }), /bytes of a signature/);
  t.throws(() => decodeEnvelope(bytesOf('hello')), /not an envelope/);
});

t.test('decode json: no call rounds a number', async (t) => {
  const { main, client, url } = await start(t);
  const envelope = new Writer().envelope('{"account":12345678901234567890,"sum":1.5}');
  main.extend(envelope);
  const data = { account: '12345678901234567890', sum: 1.5 };
  for (const each of [client, new Client({ orderers: [url] })]) {
    t.strictSame((await each.transaction(transactionIdOf(envelope), 'json')).data, data);
    t.strictSame((await each.transactions({ from: 1, decode: 'json' }).next()).value?.data, data);
  }
});

t.test('exact JSON: only numbers that would change become strings, in any place', async (t) => {
  const kept = [
    '0',
    '-0',
    '1.50',
    '0.1',
    '0.10000000000000001',
    '1E21',
    '9007199254740991',
    '5e-324',
  ];
  const quoted = [
    '9007199254740993',
    '-12345678901234567168',
    '1e400',
    '1e-400',
    '1234567890.123456789',
  ];
  const strings = ['', '"', '\\', '\\"1e400', '12345678901234567890'];
  const leaves = [
    ...kept.map((text) => [text, Number(text)] as const),
    ...quoted.map((text) => [text, text] as const),
    ...strings.map((text) => [JSON.stringify(text), text] as const),
  ];
  let seed = 1;
  const pick = (count: number): number => {
    seed = (seed * 48271) % 2147483647;
    return seed % count;
  };
  function generate(depth: number): readonly [string, unknown] {
    if (depth === 0 || pick(4) === 0) return leaves[pick(leaves.length)]!;
    const [[first, a], [second, b]] = [generate(depth - 1), generate(depth - 1)];
    const name = strings[pick(strings.length)]!;
    return [`[${first}, {${JSON.stringify(name)}:${second}}]`, [a, { [name]: b }]];
  }
  const cases = Array.from({ length: 300 }, () => generate(4));
  t.strictSame(
    cases.map(([text]) => parseExactJson(text)),
    cases.map(([, value]) => value),
  );
  t.throws(() => parseExactJson('{12345678901234567890:1}'), SyntaxError);
  t.equal(parseExactJson(JSON.stringify('\n'.repeat(3_000_000))), '\n'.repeat(3_000_000));
});

t.test('decode: the client finds out itself whether data has the form', async (t) => {
  const { main, url, clientWith } = await start(t);
  const deep = `${'['.repeat(65)}${']'.repeat(65)}`;
  const texts = ['{"pay":10}', '\ufeff1', '\ufeff\ufeff1', '{"pay":', deep];
  const envelopes = [...texts, Uint8Array.of(0xff)].map((data) =>
    createEnvelope({ channel: 'main', signer, data }),
  );
  main.extend(...envelopes);
  const lying = (members: object) =>
    clientWith(async (target, init) => {
      const response = await fetch(target, init as RequestInit);
      if (!target.includes('transactions?')) return response;
      const items = (await response.json()) as object[];
      return Response.json(items.map((item) => ({ ...item, ...members })));
    });
  for (const decode of ['base64', 'text', 'json'] as const) {
    const list = async (client: Client) => {
      const items = [];
      for await (const { data, dataError } of client.transactions({ from: 1, decode }))
        items.push({ data, dataError });
      return items;
    };
    const served = await fetch(`${url}/v1/transactions?from=1&decode=${decode}`);
    const truth = ((await served.json()) as ListedTransactionJson[]).map(({ data, dataError }) => ({
      data,
      dataError,
    }));
    t.equal(truth.length, envelopes.length);
    for (const lie of [{ dataError: 'Call us.' }, { data: 1, dataError: undefined }])
      t.strictSame(await list(lying(lie)), truth);
  }
});
