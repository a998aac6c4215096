/** The sidecar as a server that is left alone: whom it serves, when it is ready, and what it logs. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { apiUrl, genesisFile } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { startNetwork } from '../networks/network.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startLoggingSidecar, startSidecar } from '../networks/sidecar.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const network = await startNetwork(t);
const environment = { VERBATIM_HOME: network.home };
const [folder, port] = [await makeTempFolder(t), await reserveBasePort(t)];
const sidecar = await startLoggingSidecar(t, environment, port);

async function answerOf(url: string, init?: RequestInit) {
  const response = await fetch(url, init);
  return [response.status, JSON.parse(await response.text()).code];
}

const write = { method: 'POST', body: 'paid', headers: { 'content-type': 'text/plain' } };
const isReady = async (url: string): Promise<boolean> =>
  (await answerOf(`${url}/readyz`))[0] === 200;

const skipReason = () => process.geteuid?.() !== 0 && 'needs root';
t.test('sidecar: another user gets only the probes', { skip: skipReason() }, async (t) => {
  const ask = async (request: string): Promise<string> => {
    const script = `exec 3<>/dev/tcp/127.0.0.1/${port}; printf '%s HTTP/1.0\\r\\n\\r\\n' "$0" >&3; cat <&3`;
    const options = { uid: 12_345, cwd: '/' };
    return (await promisify(execFile)('bash', ['-c', script, request], options)).stdout;
  };
  for (const request of ['GET /v1/blocks/0', 'POST /v1/transactions', 'GET /metrics'])
    t.match(await ask(request), /^HTTP\/1.1 403 .*"code":"foreign-user".*--token-file/s, request);
  t.match(await ask('GET /livez'), /^HTTP\/1.1 200 /);
  const findLines = () =>
    sidecar.readLog().filter(({ cause }) => `${cause}`.includes('--token-file'));
  await until(() => findLines().length > 0);
  t.equal(findLines().length, 1);
});

t.test('sidecar: takes a changed token without a restart', async (t) => {
  const file = join(folder, 'token');
  writeFileSync(file, 'first\n');
  const url = await startSidecar(t, environment, port + 1, '--token-file', file);
  const statusWith = async (token: string) =>
    (await answerOf(`${url}/v1/blocks/0`, { headers: { authorization: `Bearer ${token}` } }))[0];
  t.strictSame([await statusWith('first'), await statusWith('second')], [200, 401]);
  writeFileSync(file, 'second\n');
  await until(async () => (await statusWith('first')) === 401);
  t.equal(await statusWith('second'), 200);
});

t.test('sidecar: with an unlisted key, it is not ready, says why, and answers 503', async (t) => {
  const key = join(folder, 'unlisted.pem');
  writeFileSync(key, generateSigner('ed25519').privateKeyPem, { mode: 0o600 });
  const { url, readLog } = await startLoggingSidecar(t, environment, port + 2, '--key', key);
  await until(() => readLog().some(({ cause }) => `${cause}`.includes('no writer')));
  t.notOk(await isReady(url));
  t.strictSame(await answerOf(`${url}/v1/transactions`, write), [503, 'sidecar-refused']);
  t.equal(readLog().filter(({ code }) => code === 'sidecar-refused').length, 1);
});

t.test('sidecar: one that only reads is ready without a key', async (t) => {
  const urls = network.orderers.map((id) => apiUrl(network, id));
  const bare = { VERBATIM_HOME: join(folder, 'none'), VERBATIM_API: urls.join() };
  const flags = ['--read-only', '--genesis', genesisFile(network.home)];
  const url = await startSidecar(t, bare, port + 3, ...flags);
  await until(() => isReady(url));
  t.strictSame(await answerOf(`${url}/v1/blocks/0`), [200, undefined]);
  t.strictSame(await answerOf(`${url}/v1/transactions`, write), [503, 'sidecar-refused']);
  t.strictSame(await answerOf(`${url}/v1/transactions/by-key?key=a`), [400, 'schema']);
});

t.test('sidecar: logs an outage that no request meets, and its end', async (t) => {
  const signal = (ids: readonly number[], name: NodeJS.Signals): void => {
    for (const id of ids) supervise(network).signal(id, name);
  };
  t.teardown(() => signal([1, 2], 'SIGCONT'));
  const messages = () =>
    sidecar
      .readLog()
      .flatMap(({ message }) => (/^outage (beg|end)/.test(`${message}`) ? message : []));
  signal([1], 'SIGSTOP');
  await until(async () => (await isReady(sidecar.url)) && messages().length % 2 === 0);
  const before = messages().length;
  signal([2], 'SIGSTOP');
  await until(() => messages().length > before);
  t.notOk(await isReady(sidecar.url));
  signal([1, 2], 'SIGCONT');
  await until(() => messages().length > before + 1);
  t.strictSame(messages().slice(before, before + 2), ['outage began', 'outage ended']);
});
