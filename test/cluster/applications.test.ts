/** What applications use, against the orderers of a local network. The tests build on each other. */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import type { ClusterJson, StatisticsJson } from '../../api/formats/json-types.ts';
import type { Writer } from '../../cli/channel/writers.ts';
import { apiUrl } from '../../cli/network/home.ts';
import {
  Client,
  type ClientOptions,
  defaultCrypto,
  type Fetch,
  signerFromPem,
  verifyProof,
} from '../../package/node.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { until } from '../support/until.ts';

const network = await startNetwork(t);
const folder = dirname(network.home);
const environment = { VERBATIM_HOME: network.home };
const run = (words: string, input = '') => verbatim(words.split(' '), environment, input);
const urlOf = (id: number): string => apiUrl(network, id);
const get = async <T>(id: number, path: string): Promise<T> =>
  (await (await fetch(`${urlOf(id)}/v1/${path}`)).json()) as T;

async function post(id: number, key: string, body: string): Promise<Record<string, unknown>> {
  const headers = { 'content-type': 'text/plain', 'idempotency-key': key };
  const url = `${urlOf(id)}/v1/transactions?wait=certified`;
  return (await (await fetch(url, { method: 'POST', headers, body })).json()) as never;
}

const data = `\x1b${'ü'.repeat(200_000)}`;
let firstId: unknown;

t.test('idempotency: concurrent requests with one key make one transaction', async (t) => {
  const results = await Promise.all(Array.from({ length: 8 }, () => post(1, 'k', data)));
  firstId = results[0]?.['id'];
  for (const result of results) t.has(result, { id: firstId, status: 'certified' });
  t.equal(results.filter(({ duplicate }) => !duplicate).length, 1);
  await get(2, 'chain?minHeight=2');
  t.has(await post(2, 'k', data), { id: firstId, duplicate: true }, 'at another orderer');
  t.has(await post(2, 'k', 'other'), { id: firstId, code: 'idempotency-conflict' });
  t.equal((await run(`get tx ${firstId} --data`)).stdout, data);
});

t.test('statistics: every orderer has the second of a transaction, with a latency', async (t) => {
  for (const id of [1, 2]) {
    const busySamples = async () =>
      (await get<StatisticsJson>(id, 'statistics')).samples.filter((s) => s.transactions > 0);
    await until(async () => (await busySamples()).length > 0);
    t.match(await busySamples(), [{ transactions: 1, latencyP50Ms: Number }]);
  }
});

t.test('network writers: a key can write after add, and not after remove', async (t) => {
  const key = join(folder, 'shop.pem');
  const clients = async (): Promise<Writer[]> =>
    JSON.parse((await run('network writers --json')).stdout).writers.filter(
      ({ orderer }: Writer) => orderer === null,
    );
  t.equal((await run(`network writers add --new ${key}`)).code, 0);
  t.equal(statSync(key).mode & 0o777, 0o600);
  t.equal((await run(`submit --key ${key}`, 'from the shop')).code, 0);
  const [own, shop] = await clients();
  const query = `transactions?creator=${shop?.fingerprint}&decode=text&minHeight=4`;
  t.match(await get(3, query), [{ data: 'from the shop' }]);

  t.equal((await run(`network writers remove ${own?.fingerprint.slice(0, 8)}`)).code, 0);
  t.match(await run('submit', 'a'), { code: 7, stderr: /not a writer/ });
  const ordererKey = join(environment.VERBATIM_HOME, 'orderer1/key.pem');
  t.match(await run(`network writers remove ${key}`), { code: 1, stderr: /last writer/ });
  t.match(await run(`network writers remove ${ordererKey}`), { code: 1, stderr: /orderer 1/ });
  t.match(await run('network writers remove 00000000'), { code: 1, stderr: /No writer has/ });

  t.match((await run('network settings writers=anyone')).stdout, /not who sent it/);
  t.match(await run(`network writers add --new ${key}2`), { code: 1, stderr: /anyone/ });
  t.notOk(existsSync(`${key}2`));
  t.equal((await run('network rekey 1')).code, 0);
  t.match((await run('network settings writers=listed')).stdout, /of the last list/);
  t.strictSame(await clients(), [shop], 'no writer is lost, and none comes back');
  t.has(await post(1, 'k', data), { id: firstId, duplicate: true }, 'under an earlier key');
  t.has(await post(1, 'new', 'a'), { status: 'certified' }, 'the new key is a writer');
});

function clientAt(ids: readonly number[], options: Partial<ClientOptions> = {}): Client {
  const genesis = readFileSync(join(environment.VERBATIM_HOME, 'genesis.block'));
  return new Client({
    orderers: ids.map(urlOf),
    trust: { crypto: defaultCrypto, genesis },
    ...options,
  });
}

t.test('keys: what a writer has submitted is found and proved in every way', async (t) => {
  const key = join(folder, 'shop.pem');
  const signer = signerFromPem(readFileSync(key, 'utf8'));
  const order = { signer, idempotencyKey: 'order 17', data: 'two chairs' };
  const clients = [[1, 2, 3, 4], [3, 4, 1, 2], [4]].map((ids) => clientAt(ids));
  const results = await Promise.all(clients.map((client) => client.submitAndProve(order)));
  const { id, proof } = results[0]!;
  for (const result of results) t.has(result, { id, data: new TextEncoder().encode('two chairs') });
  t.equal(results.filter(({ duplicate }) => !duplicate).length, 1);
  t.has(verifyProof(defaultCrypto, proof!, await clients[0]!.policy()), { ok: true, id });
  await t.rejects(clients[1]!.submitAndProve({ ...order, data: 'a table' }), {
    code: 'idempotency-conflict',
  });
  t.has(await clientAt([2]).findByKey(order), { id });
  const query = new URLSearchParams({ key: 'order 17', identity: signer.publicKeyPem });
  t.has(await get(3, `transactions/by-key?${query}`), { id, status: 'certified' });
  const flags = ['--idempotency-key', 'order 17', '--key', key];
  t.match(await verbatim(['submit', ...flags], environment, 'two chairs'), { code: 0, stdout: id });
  t.match(await verbatim(['get', 'proof', ...flags], environment), {
    code: 0,
    stdout: proof!.split('\n\n')[0]!.split('\n')[1],
  });
  t.match(await run('get tx --idempotency-key k'), { code: 1, stderr: /--client/ });
  t.match(await run('get tx --idempotency-key k --client'), { code: 0, stdout: firstId });
});

t.test('keys: an orderer cannot pass off another transaction as that of a key', async (t) => {
  const { id } = await clientAt([2, 3, 4]).submitAndProve({ idempotencyKey: 'mine', data: 'a' });
  const lying: Fetch = async (url, init) =>
    url.startsWith(urlOf(1)) && url.includes('/by-key')
      ? Response.json({ id: firstId, status: 'certified' })
      : fetch(url, init as RequestInit);
  const find = (ids: number[], idempotencyKey: string) =>
    clientAt(ids, { fetch: lying }).findByKey({ idempotencyKey });
  t.has(await find([1, 2, 3, 4], 'mine'), { id });
  await t.rejects(find([1, 2, 3, 4], 'none'), { code: 'no-such-transaction' });
  await t.rejects(find([1], 'mine'), /no orderer has signed transaction/);
});

t.test('cluster: a stopped member is unreachable, with the reason', async (t) => {
  await run('network kill 4');
  const members = async () => (await get<ClusterJson>(1, 'cluster')).members;
  await until(async () => (await members())[3]?.role === 'unreachable');
  t.match((await members())[3], { provider: 'shm', notReady: [/no connection/] });
  const client = clientAt([4, 1, 2, 3], { retryMs: 600_000 });
  await t.rejects(client.findByKey({ idempotencyKey: 'none' }), { code: 'no-such-transaction' });
});

t.test('statistics: a restart does not count the transactions of its journal again', async (t) => {
  t.has(await post(2, 'before-restart', 'a'), { status: 'certified' });
  await run('network down');
  t.match(await run('network up'), { code: 0 });
  const samples = async () => (await get<StatisticsJson>(2, 'statistics')).samples;
  const { length } = await samples();
  await until(async () => (await samples()).length > length + 1);
  t.strictSame(
    (await samples()).filter(({ transactions }) => transactions > 0),
    [],
  );
  t.equal((await get<ClusterJson>(2, 'cluster')).transactionsPerSecond, 0);
});

t.test('get genesis: prints the hash of the file, without an orderer', async (t) => {
  const { genesis } = await get<{ genesis: string }>(1, 'chain');
  await run('network down');
  t.match(await run('get genesis'), { code: 0, stdout: `${genesis}\n` });
});
