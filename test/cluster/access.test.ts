/** An operator turns on access control and TLS for four orderers, renews, replaces and drains. */

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect } from 'node:tls';
import t from 'tap';
import { findRunningPid } from '../../cli/machine/processes.ts';
import { apiPort, apiUrl, clientsFile, openNetwork, ordererHome } from '../../cli/network/home.ts';
import { readSettings, settingsFile, writeJson } from '../../cli/network/orderer-settings.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { type Credentials, createFetch, fetchWith } from '../../client/transport/credentials.ts';
import { readBody } from '../../client/transport/request.ts';
import { advised } from '../networks/advice.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { operationsPort } from '../networks/operations-port.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';

const network = await startNetwork(t);
const { home } = network;
const run = (line: string, environment: object = {}) =>
  verbatim(line.split(' '), { VERBATIM_HOME: home, ...environment }, 'hello');
const authority = new TestAuthority();
const ca = authority.certificate;
const urlOf = (id: number): string => apiUrl(openNetwork(home), id);
const statusOf = async (url: string, credentials: Credentials = {}): Promise<number> =>
  (await createFetch({ ca, ...credentials })(url, { method: 'HEAD' })).status;
const save = (name: string, content: string): string => {
  writeFileSync(join(home, name), content);
  return join(home, name);
};
const logOf = (id: number): string => readFileSync(supervise(network).logFile(id), 'utf8');

const skipReason = () => process.geteuid?.() !== 0 && 'needs root';
t.test(
  'local network: another user of the machine is rejected at both ports',
  { skip: skipReason() },
  async (t) => {
    for (const [port, path] of [
      [apiPort(network, 1), '/v1/chain'],
      [operationsPort(network, 1), '/metrics'],
    ]) {
      const script = `exec 3<>/dev/tcp/127.0.0.1/${port}; printf 'GET ${path} HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
      const request = (uid: number) =>
        String(spawnSync('bash', ['-c', script], { uid, cwd: '/' }).stdout);
      t.match(request(12_345), /^HTTP\/1.1 403 .*foreign-user/s);
      t.match(request(0), /^HTTP\/1.1 200/);
    }
  },
);

t.test('orderer: does not listen beyond loopback without access control', async (t) => {
  const result = await run(`start --home ${ordererHome(home, 1)} --api.listen=192.0.2.1:8001`);
  t.match(result, { code: 3, stderr: /beyond loopback.*"clients".*"anyone"/ });
});

let token = '';

t.test('access clients: tokens count at once, without a restart', async (t) => {
  const chain = `${urlOf(2)}/v1/chain`;
  t.equal(await statusOf(chain), 200);
  t.match(await run('network access clients'), { code: 0, stdout: /^4 +clients/m });
  t.equal(await statusOf(chain), 401);
  t.match(await run('submit'), { code: 0 });
  token = (await run('network clients add billing --role writer')).stdout.trim();
  t.notMatch(readFileSync(clientsFile(home), 'utf8'), token);
  const text = (await run('network clients add proxied --role reader --text-token')).stdout.trim();
  const shared = readFileSync(join(home, 'orderers.token'), 'utf8');
  t.strictSame(
    [token, shared, text].map((each) => each.slice(0, 4)),
    ['vbk_', 'vbk_', 'vbt_'],
  );
  for (const each of [token, text]) {
    const headers = { authorization: `Bearer ${each}` };
    t.equal((await fetch(chain, { method: 'HEAD', headers })).status, 200, 'as curl sends it');
  }
  await run('network clients remove proxied');
  t.match(await new Client({ orderers: [urlOf(2)], token }).submitData(Buffer.from('a')), {
    status: 'certified',
  });
  const metrics = `http://127.0.0.1:${operationsPort(network, 1)}/metrics`;
  t.equal((await fetchWith({ token })(metrics, { method: 'HEAD' })).status, 403, 'sent as text');
  t.match(await run('network clients add billing --role reader'), { code: 1, stderr: /exists/ });
  t.match(await run('network clients add a/b --role reader'), { code: 2, stdout: /^$/ });
  const previous = token;
  token = (await run('network clients add billing --role writer --replace')).stdout.trim();
  t.strictSame(
    [await statusOf(chain, { token: previous }), await statusOf(chain, { token })],
    [401, 200],
  );
  t.match(await run('get block 0', { VERBATIM_TOKEN: previous }), {
    code: 7,
    stderr: /VERBATIM_TOKEN/,
  });
});

t.test(
  'clients renew: status recommends it, and afterwards no orderer gets the token',
  async (t) => {
    const readOwn = () => readFileSync(join(home, 'client/token'), 'utf8').trim();
    t.match(readOwn(), /^vbk_/, 'a new network needs no renewal');
    save('client/token', 'vbt_earlier');
    await run('network access clients');
    const received = new Set<string | undefined>();
    const mock = createServer(({ headers }, response) => {
      received.add(headers.authorization);
      response.writeHead(404).end();
    }).listen(0, '127.0.0.1');
    t.teardown(() => void mock.close());
    await once(mock, 'listening');
    const { port } = mock.address() as AddressInfo;
    const VERBATIM_API = [...network.orderers.map(urlOf), `127.0.0.1:${port}`].join();
    const renew = await advised(() => run('status', { VERBATIM_API }), 'network clients renew');
    t.strictSame([...received], ['Bearer vbt_earlier']);

    const description = readFileSync(join(home, 'network.json'), 'utf8');
    save(
      'network.json',
      JSON.stringify({ ...JSON.parse(description), basePort: port, orderers: [1] }),
    );
    t.match(await run('network clients renew'), { code: 1, stderr: /version before 0.5/ });
    save('network.json', description);
    t.equal(readOwn(), 'vbt_earlier');

    t.match(await run(renew.join(' ')), { code: 0 });
    received.clear();
    const status = await run('status', { VERBATIM_API });
    t.match(status.stdout, /(^\d .* ready\n){4}/m);
    t.notMatch(status.stdout + status.stderr, 'renew');
    t.strictSame([...received], [undefined]);
    const statuses = ['vbt_earlier', readOwn(), token].map((each) =>
      statusOf(`${urlOf(2)}/v1/chain`, { token: each }),
    );
    t.strictSame(await Promise.all(statuses), [401, 200, 200]);
  },
);

t.test('access clients: an invalid file changes nothing, and is logged', async (t) => {
  const valid = readFileSync(clientsFile(home), 'utf8');
  save('clients.json', valid.slice(0, 50));
  await until(
    async () =>
      (await statusOf(`${urlOf(1)}/v1/chain`, { token })) !== 200 ||
      /clients not read again/.test(logOf(1)),
  );
  t.strictSame(
    [await statusOf(`${urlOf(1)}/v1/chain`, { token }), await statusOf(`${urlOf(1)}/v1/chain`)],
    [200, 401],
  );
  save('clients.json', valid);
});

t.test('TLS: is checked, turned on, and renewed without a restart', async (t) => {
  const first = authority.issue('first', ['localhost']);
  const files = `--certificate ${save('tls.crt', first.certificate)} --key ${save('tls.key', first.key)}`;
  const caFile = save('root.crt', ca);
  const command = `network tls ${files} --ca ${caFile} --client-ca ${caFile}`;
  t.match(await run(`network tls ${files}`), { code: 3, stderr: /Clients would reject/ });
  t.match(await run(command), { code: 1, stderr: /network down/ });
  await run('network down');
  t.match(await run(command), { code: 0, stdout: /https:\/\/localhost/ });
  t.match(await run('network up'), { code: 0 });
  t.match(await run('status'), { code: 0 });

  const audit = authority.issue('audit');
  await run('network clients add audit --role operator --common-name audit');
  const certificate = { VERBATIM_CERTIFICATE: save('audit.pem', audit.certificate + audit.key) };
  t.match(await run('get block 0', certificate), { code: 0 });
  const otherCa = { VERBATIM_CA: save('other.crt', new TestAuthority().certificate) };
  t.match(await run('get block 0', otherCa), { code: 4, stderr: /No TLS connection/ });
  const metrics = await createFetch({ ca, ...audit })(
    `https://localhost:${operationsPort(network, 1)}/metrics`,
    {},
  );
  t.match(
    Buffer.from(await readBody(metrics, Infinity)).toString(),
    /^verbatim_certificate_expiry_timestamp_seconds \d{10}$/m,
  );

  const commonName = async (port: number) => {
    const socket = connect({ host: '127.0.0.1', servername: 'localhost', port, ca });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return CN;
  };
  const second = authority.issue('second', ['localhost']);
  save('tls.crt', second.certificate);
  await until(
    async () =>
      (await commonName(apiPort(network, 1))) !== 'first' || /does not belong/.test(logOf(1)),
  );
  t.equal(await commonName(apiPort(network, 1)), 'first', 'while the key is the old one');
  save('tls.key', second.key);
  await until(async () => (await commonName(apiPort(network, 1))) === 'second');
  t.equal(await commonName(operationsPort(network, 1)), 'second');
});

t.test(
  'access clients: a new orderer copies the chain with the token of the orderers',
  async (t) => {
    t.match(await run('network replace 3'), { code: 0 });
    t.match(await run('submit', { VERBATIM_API: `localhost:${apiPort(network, 3)}` }), { code: 0 });
    t.equal(await statusOf(`${urlOf(3)}/v1/chain`), 401);
    t.notMatch(logOf(3), 'not usable');
  },
);

t.test('drain: after SIGTERM, an orderer is not ready and serves on', async (t) => {
  const folder = ordererHome(home, 4);
  await run('network kill 4');
  await writeJson(settingsFile(folder), { ...readSettings(network, 4), drainSeconds: 600 });
  const orderersToken = readFileSync(join(home, 'orderers.token'), 'utf8');
  rmSync(join(home, 'orderers.token'));
  t.match(await run('network up'), { code: 0 });
  t.match(logOf(4), /not usable.*401/);
  save('orderers.token', orderersToken);
  const pid = findRunningPid(join(folder, 'pid'))!;
  process.kill(pid, 'SIGTERM');
  await until(async () => (await statusOf(`${urlOf(4)}/readyz`)) === 503);
  const client = new Client({ orderers: [urlOf(4)], token, fetch: createFetch({ ca }) });
  t.match(await client.submitData(Buffer.from('a')), { status: 'certified' });
  const { status, headers } = await createFetch({ ca })(`${urlOf(4)}/livez`, {});
  t.strictSame([status, headers.get('connection')], [200, 'close']);
  t.match(await run('network down'), { stdout: /^All [^\n]*stopped.\n$/ });
  t.notOk(supervise(network).isRunning(4));
});
