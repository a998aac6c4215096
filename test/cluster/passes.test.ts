/** An application reads from all members of a real consortium, with one file from its own member. */

import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readAttachment } from '../../api/formats/key-certificate.ts';
import { Client } from '../../client/client.ts';
import { parsePass, readPass } from '../../client/pass.ts';
import { createKeyFetch, createKeyIdentity } from '../../client/transport/key-connection.ts';
import { generateSigner, signerFromPem } from '../../ledger/crypto/node.ts';
import { verbatim } from '../networks/command-line.ts';
import { addressOf, foundConsortium, type Server } from '../networks/consortium.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startLoggingSidecar, startSidecar } from '../networks/sidecar.ts';
import { until } from '../support/until.ts';

const { folder, servers, agree, addServer } = await foundConsortium(t);
const [alpha, beta, ...others] = servers as [Server, Server, Server, Server];
const [file, key] = [join(folder, 'shop.pass'), join(folder, 'shop.pem')];
writeFileSync(file, await beta.require(['get', 'pass']));
writeFileSync(`${key}.pub`, await beta.require(['keygen', key]));
await alpha.require([
  'apply',
  await agree(['writers', 'add', `${key}.pub`, '--msp', 'beta'], servers.slice(0, 3)),
]);
const environment = { VERBATIM_HOME: join(folder, 'none'), VERBATIM_PASS: file };
const { orderers, credentials } = parsePass(readFileSync(file));

const statusesAt = (path: string) =>
  Promise.all(
    [...orderers].map(async ([url, each]) => (await createKeyFetch(each)(url + path, {})).status),
  );

t.test('pass: reads at all members, and what they are shown is useless to them', async (t) => {
  t.equal([...orderers.keys()][0], beta.url);
  t.same(await statusesAt('/v1/blocks/1'), [200, 200, 200, 200]);
  const shown = readAttachment(new X509Certificate(credentials.identity.certificate).raw);
  const identity = createKeyIdentity(generateSigner('ed25519').privateKeyPem, shown);
  t.equal((await createKeyFetch({ identity })(`${alpha.url}/v1/blocks/1`, {})).status, 401);
  await t.rejects(createKeyFetch(orderers.get(beta.url)!)(`${alpha.url}/v1/blocks/1`, {}), {
    cause: { code: 'OTHER_KEY' },
  });
  const bare = {
    method: 'POST',
    headers: { 'content-type': 'text/plain' },
    body: Uint8Array.of(1),
  };
  t.equal((await createKeyFetch(credentials)(`${beta.url}/v1/transactions`, bare)).status, 403);
  t.match(await beta.run(['get', 'pass', '--key', key]), { code: 7, stdout: /^$/ });
});

t.test('pass: the sidecar finds an orderer at the address of a renewed pass', async (t) => {
  const renewed = join(folder, 'renewed.pass');
  writeFileSync(renewed, readFileSync(file));
  const own = { ...environment, VERBATIM_PASS: renewed };
  const { url, readLog } = await startLoggingSidecar(
    t,
    own,
    await reserveBasePort(t),
    '--read-only',
  );
  const moved = await addServer('moved');
  await beta.require(['move', ...addressOf(moved)]);
  writeFileSync(renewed, await alpha.require(['get', 'pass']));
  const findUrls = () =>
    readLog().find(({ orderers }) => orderers)?.['orderers'] as string[] | undefined;
  await until(findUrls);
  t.strictSame(
    new Set(findUrls()!.map((each) => new URL(each).origin)),
    new Set([alpha, moved, ...others].map((server) => server.url)),
  );
  await until(async () => (await fetch(`${url}/readyz`)).ok);
});

t.test('pass: library, commands and sidecar work while their own member is down', async (t) => {
  await beta.kill();
  const signer = signerFromPem(readFileSync(key, 'utf8'));
  const order = { signer, idempotencyKey: 'order-17', data: 'paid' };
  const client = new Client(readPass(readFileSync(file)));
  const { id, creator } = await client.submitAndProve(order);
  t.equal(creator.mspId, 'beta', 'the pass supplies the MSP id');
  for (const query of [order, { ...order, msp: 'beta' }])
    t.equal((await client.findByKey(query)).id, id);
  t.match(await verbatim(['get', 'tx', id], environment), { code: 0, stdout: id, stderr: /^$/ });
  const writer = ['--key', key, '--msp', 'beta'];
  t.match(await verbatim(['submit', ...writer], environment, 'hello'), {
    code: 0,
    stdout: 'block',
    stderr: /^$/,
  });
  const sidecar = await startSidecar(t, environment, await reserveBasePort(t), ...writer);
  const headers = { 'content-type': 'text/plain', 'idempotency-key': 'order-17' };
  const repeat = await fetch(`${sidecar}/v1/transactions`, {
    method: 'POST',
    headers,
    body: 'paid',
  });
  t.match(await repeat.json(), { id, status: 'certified', duplicate: true });
});

t.test("pass: ends with its member's key", async (t) => {
  const writer = ['--key', key, '--msp', 'beta'];
  const sidecar = await startLoggingSidecar(t, environment, await reserveBasePort(t), ...writer);
  const next = join(folder, 'next.pem');
  writeFileSync(`${next}.pub`, await alpha.require(['keygen', next]));
  const approvers = [alpha, ...others, { ...alpha, key: next }];
  await alpha.require(['apply', await agree(['key', 'beta', `${next}.pub`], approvers)]);
  orderers.delete(beta.url);
  await until(async () => (await statusesAt('/v1/blocks/1')).every((status) => status === 401));
  t.match(await verbatim(['get', 'block', '1'], environment), { code: 7 });

  const write = async () => {
    const init = { method: 'POST', headers: { 'content-type': 'text/plain' }, body: 'paid' };
    const response = await fetch(`${sidecar.url}/v1/transactions`, init);
    return [response.status, JSON.parse(await response.text()).code];
  };
  await t.test('the sidecar answers 503, and goes on with a renewed pass', async (t) => {
    await until(() => sidecar.readLog().some(({ code }) => code === 'sidecar-refused'));
    t.equal((await fetch(`${sidecar.url}/readyz`)).status, 503);
    t.strictSame(await write(), [503, 'sidecar-refused']);
    writeFileSync(file, await alpha.require(['get', 'pass']));
    await until(async () => (await fetch(`${sidecar.url}/readyz`)).ok);
    t.strictSame(await write(), [200, undefined]);
  });
});
