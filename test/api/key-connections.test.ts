/** Key connections at the port of the API: who is let in, and what a server learns from a client. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import t from 'tap';
import { hashToken, keyNamePrefix } from '../../api/access/client-list.ts';
import { attachmentBytesMax } from '../../api/formats/key-certificate.ts';
import { AddressGuard } from '../../base/address-guard.ts';
import { Client } from '../../client/client.ts';
import { createFetch } from '../../client/transport/credentials.ts';
import type { Fetch, FetchInit } from '../../client/transport/fetch.ts';
import {
  createKeyFetch,
  createKeyIdentity,
  createRandomIdentity,
  firstAccepted,
  identityOfToken,
  keyTokenPrefix,
} from '../../client/transport/key-connection.ts';
import { readBody } from '../../client/transport/request.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { policyOf, startGuardedApi, testClients } from './guarded-api.ts';

const keys = [createRandomIdentity(), createKeyIdentity(generateSigner('p256').privateKeyPem)];
const getKeys = () => keys;
const authority = new TestAuthority();
const ca = authority.certificate;
const tls = { ...authority.issue('server', ['localhost']), clientCa: ca };
const data = { method: 'POST', headers: { 'content-type': 'text/plain' }, body: Buffer.from('a') };

/** The status, or the code of the error. */
const ask = (send: Fetch, url: string, path = '/v1/chain', init: FetchInit = {}) =>
  send(url + path, init).then(
    (response) => readBody(response, Infinity).then(() => response.status),
    (error) => error.cause.code,
  );

for (const getTls of [undefined, () => tls]) {
  t.test(
    `key connection, port ${getTls ? 'with' : 'without'} TLS: an orderer only reads, and only while it is listed`,
    async (t) => {
      const { url, port } = await startGuardedApi(t, {}, { getKeys, getTls });
      const identity = createKeyIdentity(generateSigner(getTls ? 'p256' : 'ed25519').privateKeyPem);
      const send = createKeyFetch({ identity });
      port.main.ordererKeys = [identity.id];
      t.equal(await ask(send, url), 200);
      t.equal(await ask(send, url, '/v1/channels/missing/chain'), 404);
      t.equal(await ask(send, url, '/v1/transactions', data), 403);
      t.equal(await ask(send, url, '/v1/channels/other', { method: 'DELETE' }), 403);
      const stranger = createKeyFetch({ identity: createRandomIdentity() });
      t.equal(await ask(stranger, url), 401);
      t.equal(await ask(firstAccepted([stranger, send]), url), 200);
      for (const { id } of keys)
        t.equal(await ask(createKeyFetch({ identity, serverKey: id }), url), 200);
      t.equal(await ask(createKeyFetch({ identity, serverKey: identity.id }), url), 'OTHER_KEY');
      port.main.ordererKeys = [];
      t.equal(await ask(send, url), 401, 'also on the open connection');
    },
  );
}

t.test('key connection: an orderer reads blocks although anyone is only an auditor', async (t) => {
  const { url, port, state } = await startGuardedApi(t, {}, { getKeys });
  state.policy = policyOf({ anyone: { roles: ['auditor'] } });
  const [identity, stranger] = [createRandomIdentity(), createRandomIdentity()];
  port.main.ordererKeys = [identity.id];
  t.equal(await ask(createKeyFetch({ identity }), url, '/v1/blocks'), 200);
  t.equal(await ask(createKeyFetch({ identity: stranger }), url, '/v1/blocks'), 401);
});

t.test('key connection: the proposal of a newcomer counts until the config changes', async (t) => {
  const { url, port } = await startGuardedApi(t, {}, { getKeys });
  const { privateKeyPem, signer } = generateSigner('ed25519');
  let approved = randomBytes(attachmentBytesMax);
  port.main.administration!.admitsNewcomer = async (key, shown) =>
    key === signer.publicKeyPem && approved.equals(shown);
  const showing = (key: string, shown: Uint8Array) =>
    createKeyFetch({ identity: createKeyIdentity(key, shown) });
  const send = showing(privateKeyPem, approved);
  t.equal(await ask(send, url), 200);
  t.equal(await ask(send, url, '/v1/transactions', data), 403);
  t.equal(await ask(showing(privateKeyPem, randomBytes(9)), url), 401);
  t.equal(await ask(showing(keys[0]!.key, approved), url), 401);
  approved = randomBytes(1);
  const chain = port.main.chain();
  port.main.chain = () => ({ ...chain, lastConfigBlock: chain.lastConfigBlock + 1 });
  t.equal(await ask(send, url), 401);
});

t.test(
  'key token: has its roles as a key and with curl, and no certificate can pose as it',
  async (t) => {
    const api = await startGuardedApi(t, {}, { getKeys, getTls: () => tls });
    const url = `https://localhost:${api.tcpPort}`;
    const token = keyTokenPrefix + randomBytes(32).toString('base64url');
    const identity = identityOfToken(token)!;
    const entry = { tokenSha256: hashToken(token), commonName: keyNamePrefix + identity.id };
    const short = { roles: ['reader'], commonName: 'key:00' } as const;
    api.state.policy = policyOf({ commands: { roles: ['writer'], ...entry }, short });
    const credentials = { identity, certified: { ca } };
    t.match(String(await ask(createKeyFetch(credentials), url, '/v1/transactions', data)), /^20/);
    t.equal(await ask(createFetch({ token, ca }), url), 200);
    t.match(await ask(createKeyFetch({ identity, certified: {} }), url), /VERIFY|CERT/);
    t.equal(await ask(createFetch({ ca, ...authority.issue('key:00', []) }), url), 401);
    api.state.policy = policyOf(testClients);
    t.equal(await ask(createKeyFetch(credentials), url), 401);
  },
);

t.test(
  'key connection: passes a relay that splits its hello, and a guard opens none',
  async (t) => {
    const { port, tcpPort } = await startGuardedApi(t, {}, { getKeys });
    const identity = createRandomIdentity();
    port.main.ordererKeys = [identity.id];
    const seen: Buffer[] = [];
    const relay = createServer(async (client) => {
      const server = connect({ host: '127.0.0.1', port: tcpPort, noDelay: true }).on(
        'error',
        () => {},
      );
      const [hello] = await once(
        client.on('error', () => {}),
        'data',
      );
      for (const byte of hello)
        await new Promise((resolve) =>
          server.write(Uint8Array.of(byte), () => setImmediate(resolve)),
        );
      client
        .on('data', (bytes: Buffer) => seen.push(bytes))
        .pipe(server)
        .pipe(client);
    }).listen(0, '127.0.0.1');
    t.teardown(() => void relay.close());
    await once(relay, 'listening');
    const at = (host: string) => `http://${host}:${(relay.address() as AddressInfo).port}`;
    const guarded = (own: string) =>
      createKeyFetch({
        identity,
        guard: new AddressGuard(own, async () => [{ address: '127.0.0.1', family: 4 }]),
      });
    for (const host of ['127.0.0.1', 'localhost'])
      t.equal(await ask(guarded('a.example'), at(host)), 'ADDRESS_REFUSED');
    t.equal(seen.length, 0);
    t.equal(await ask(guarded('127.0.0.2'), at('localhost')), 200);
    t.notOk(Buffer.concat(seen).includes('/v1/chain'));
  },
);

t.test('client: an orderer gets only the credentials of its URL', async (t) => {
  const sent = new Map<string, string | undefined>();
  const fetch: Fetch = async (url, { headers }) => {
    sent.set(new URL(url).port, headers?.['authorization']);
    throw new Error('down');
  };
  const orderers = ['http://a.invalid:800', 'http://a.invalid:8001/', 'http://a.invalid:8002'];
  const credentials = {
    'http://a.invalid:800': { token: 'a', fetch },
    'http://a.invalid:8001': { fetch },
  };
  await t.rejects(new Client({ orderers, credentials, token: 'c', fetch, retryMs: 0 }).chain());
  t.strictSame(Object.fromEntries(sent), { 800: 'Bearer a', 8001: undefined, 8002: 'Bearer c' });
  t.throws(() => new Client({ orderers: orderers.slice(1), credentials }), /not one of orderers/);
});

t.test(
  "client: a key token is sent as text only through the application's own fetch",
  async (t) => {
    const { url, app, state } = await startGuardedApi(t, {}, { getKeys });
    const token = keyTokenPrefix + randomBytes(32).toString('base64url');
    const commonName = keyNamePrefix + identityOfToken(token)!.id;
    state.policy = policyOf({
      shop: { roles: ['writer'], tokenSha256: hashToken(token), commonName },
    });
    const seen = new Set<string | undefined>();
    app.server.on('request', ({ headers }) => seen.add(headers.authorization));
    const own: Fetch = (target, init) => fetch(target, init as RequestInit);
    for (const [options, header] of [
      [{ token }, undefined],
      [{ token, fetch: createFetch({}) }, undefined],
      [{ fetch: createFetch({ token }) }, undefined],
      [{ credentials: { [url]: { token } } }, undefined],
      [{ token, fetch: own }, `Bearer ${token}`],
    ] as const) {
      t.equal(
        (await new Client({ orderers: [url], ...options }).submitData('a')).status,
        'certified',
      );
      t.strictSame([...seen], [header]);
      seen.clear();
    }
  },
);
