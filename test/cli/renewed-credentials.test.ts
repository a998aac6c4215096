/** A running command uses renewed files for its token, its CAs, its certificate and its pass. */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import t, { type Test } from 'tap';
import { findPass } from '../../cli/client/anchors.ts';
import { credentialsAt, useCredentials } from '../../cli/client/credentials.ts';
import { writeSecret } from '../../cli/machine/durable-files.ts';
import { tokenFile } from '../../cli/network/home.ts';
import { formatPass } from '../../client/pass.ts';
import { defaultFetch } from '../../client/transport/request.ts';
import { connectToNode } from '../../coordination/connection/node-connection.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { ConfigChain, four } from '../ledger/consortium/config-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';

const tokenOf = (letter: string): string => `vbt_${letter.repeat(43)}`;

/** A home, and a server that accepts one token or common name. */
async function start(t: Test) {
  const home = await makeTempFolder(t);
  const authority = new TestAuthority();
  const { certificate: cert, key } = authority.issue('orderer');
  const state = { accepted: '', refusals: 0 };
  const options = { cert, key, requestCert: true, rejectUnauthorized: false };
  const server = createServer(options, ({ headers, socket }, response) => {
    const name = (socket as TLSSocket).getPeerCertificate().subject?.CN;
    const isAccepted = (headers.authorization?.slice(7) ?? name) === state.accepted;
    if (!isAccepted) state.refusals++;
    response.writeHead(isAccepted ? 200 : 401, { 'content-length': 0 }).end();
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  Object.assign(process.env, { VERBATIM_HOME: home, VERBATIM_API: url });
  const save = (name: string, text: string): string => {
    writeFileSync(join(home, name), text);
    return join(home, name);
  };
  save('ca.pem', authority.certificate);
  const printed: string[] = [];
  t.capture(console, 'error', (text: string) => printed.push(text.replaceAll(`${home}/`, '')));
  const ask = async (): Promise<number | 'failed'> => {
    const response = await defaultFetch(`${url}/v1/chain`, {}).catch(() => undefined);
    await response?.body?.cancel();
    return response?.status ?? 'failed';
  };
  return { home, url, server, authority, state, save, printed, ask };
}

t.test('credentials: a request waits for the token that replaces a refused one', async (t) => {
  const { home, state, save, printed, ask } = await start(t);
  await writeSecret(tokenFile(home), tokenOf('a'));
  state.accepted = tokenOf('a');
  useCredentials();
  t.equal(await ask(), 200);
  for (const text of ['vbt_bbb', '']) {
    save('client/token', text);
    await until(async () => (await ask()) === 200 && printed.length > 0);
  }
  state.accepted = tokenOf('b');
  const asking = Promise.all([ask(), ask()]);
  await until(() => state.refusals === 2);
  save('client/token', tokenOf('b'));
  t.strictSame(await asking, [200, 200]);
  rmSync(tokenFile(home));
  state.accepted = 'none';
  t.equal(await ask(), 401, 'a client that is removed');
  t.strictSame(printed, [
    'Not used: client/token has only the beginning of a token. The previous one stays in use.',
    'Now used: client/token.',
  ]);
});

t.test('credentials: commands and gateways use a new CA and a new certificate', async (t) => {
  const { url, server, authority, state, save, printed, ask } = await start(t);
  const [first, second] = [authority.issue('first'), authority.issue('second')];
  process.env['VERBATIM_CERTIFICATE'] = save('crt', first.certificate);
  process.env['VERBATIM_CERTIFICATE_KEY'] = save('key', first.key);
  t.teardown(() => void delete process.env['VERBATIM_CERTIFICATE']);
  state.accepted = 'first';
  useCredentials();
  const node = connectToNode(url, 'main', () => credentialsAt(url)[0]!);
  t.teardown(node.close);
  const isSubmitted = () =>
    node.submit(new Uint8Array(1)).then(
      () => true,
      () => false,
    );
  save('crt', second.certificate);
  await until(async () => (await ask()) === 200 && printed.length > 0);
  t.equal(await isSubmitted(), true);
  save('key', second.key);
  state.accepted = 'second';
  t.equal(await ask(), 200);
  await until(isSubmitted);

  const next = new TestAuthority();
  const { certificate: cert, key } = next.issue('orderer');
  server.setSecureContext({ cert, key });
  server.closeAllConnections();
  t.strictSame([await ask(), await isSubmitted()], ['failed', false]);
  save('ca.pem', next.certificate);
  await until(async () => (await ask()) === 200 && (await isSubmitted()));
  t.strictSame(printed, [
    'Not used: the key in key does not belong to the first certificate in crt. The previous one stays in use.',
    'Now used: crt and key.',
  ]);
});

t.test('credentials: only a valid pass of the same chain replaces the pass', async (t) => {
  const { url, save, printed } = await start(t);
  const [own, other] = [ConfigChain.found(), ConfigChain.found(four, 1)];
  const passOf = ({ block }: ConfigChain, expires = '9999-01-01T00:00:00Z') => {
    const privateKey = generateSigner('ed25519').privateKeyPem;
    const signed = new Uint8Array(1);
    return formatPass({ member: 'alpha', expires, privateKey, signed, anchor: block });
  };
  process.env['VERBATIM_PASS'] = save('pass', passOf(own));
  const [invalid, causes] = [
    [passOf(own).slice(0, 300), passOf(other), passOf(own, '2001-01-01T00:00:00Z')],
    [/cut off/, /another channel or network/, /has expired/],
  ];
  for (const [at, text] of invalid.entries()) {
    const before = findPass();
    save('pass', text);
    await until(() => findPass() === before && printed.length > 2 * at);
    t.match(printed.at(-1), causes[at]);
    save('pass', passOf(own));
    await until(() => findPass() !== before);
    t.equal(credentialsAt(url)[0], findPass()!.credentials);
  }
  t.equal(printed.length, 6);
});
