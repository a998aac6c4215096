/** Several channels in the orderers of a REST network, as their clients and operators see them. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyReceipt } from '../../ledger/verify/receipt.ts';
import { nextIncarnation } from '../../orderer/recovery/incarnation.ts';
import { verbatim } from '../networks/command-line.ts';
import { makeFurtherGenesis } from '../networks/further-channels.ts';
import { startNetwork } from '../networks/network.ts';

const ids = [1, 2, 3, 4];
const { home, basePort } = await startNetwork(t);
const environment = { VERBATIM_HOME: home };

async function run(words: string): Promise<void> {
  const result = await verbatim(words.split(' '), environment);
  if (result.code !== 0) throw new Error(`${words}: ${JSON.stringify(result)}`);
}

const urlOf = (id: number, path = ''): string => `http://127.0.0.1:${basePort + id - 1}${path}`;
const folderOf = (id: number, channel = ''): string =>
  join(ordererHome(home, id), 'channels', channel);

async function ask(id: number, path: string, init?: RequestInit) {
  const response = await fetch(urlOf(id, path), init);
  const text = await response.text();
  return { status: response.status, body: text === '' ? undefined : JSON.parse(text) };
}

const post = (
  id: number,
  path: string,
  body: Uint8Array | string,
  type = 'application/octet-stream',
) => ask(id, path, { method: 'POST', body: Buffer.from(body), headers: { 'content-type': type } });
const order = (id: number, channel: string) =>
  post(id, `/v1/channels/${channel}/transactions?wait=certified`, 'data', 'text/plain');
const remove = (id: number, channel: string) =>
  ask(id, `/v1/channels/${channel}`, { method: 'DELETE' });

type Listed = { name: string; status: string; height: string; ready: boolean; notReady: string[] };

/** Resolves to the channel as the orderer lists it, once it passes the test. */
async function until(
  id: number,
  channel: string,
  test: (listed: Listed) => boolean,
): Promise<Listed> {
  for (; ; await sleep(50)) {
    const answer = await ask(id, '/v1/channels').catch(() => undefined);
    const listed = answer?.body.channels.find(({ name }: Listed) => name === channel);
    if (listed !== undefined && test(listed)) return listed;
  }
}

const untilReady = (channel: string) =>
  Promise.all(ids.map((id) => until(id, channel, ({ ready }) => ready)));

const blocks = { blue: makeFurtherGenesis(home, 'blue'), red: makeFurtherGenesis(home, 'red') };

t.test('channels: an orderer joins a channel once, and only with a valid block 0', async (t) => {
  for (const [name, block] of Object.entries(blocks))
    for (const id of ids)
      t.match(await post(id, '/v1/channels', block), { status: 201, body: { name } });
  t.match(await post(1, '/v1/channels', blocks.red), { status: 200, body: { name: 'red' } });
  for (const name of ['red', 'main'])
    t.match(await post(1, '/v1/channels', makeFurtherGenesis(home, name)), { status: 409 }, name);
  t.match(await post(1, '/v1/channels', blocks.red.subarray(1)), { status: 400 });
  t.match(await remove(1, 'main'), { status: 400, body: { detail: /first channel/ } });
  t.match(await remove(1, 'green'), { status: 404 });
  t.strictSame(readdirSync(folderOf(1)).sort(), ['blue', 'red']);
});

t.test('channels: each has its own chain, with receipts, streams and metrics', async (t) => {
  await Promise.all(['blue', 'red'].map(untilReady));
  const stream = await fetch(urlOf(2, '/v1/channels/red/blocks/stream?from=1&until=1'));
  const { body: first } = await order(1, 'red');
  t.match(first, { status: 'certified', block: { number: '1' } });
  t.match(await stream.text(), /^event: block$/m);
  const client = new Client({ orderers: [urlOf(1, '/channels/red')] });
  t.match(verifyReceipt(nodeCrypto, await client.receipt(first.id), blocks.red), { ok: true });
  for (const channel of ['main', 'blue']) {
    t.match(await ask(1, `/v1/channels/${channel}/chain`), { body: { channel, height: '1' } });
    t.match(await ask(1, `/v1/channels/${channel}/transactions/${first.id}`), { status: 404 });
  }
  t.match(await ask(1, '/v1/channels/red/cluster'), { body: { self: 1, n: 4, disk: Object } });
  const { operations } = JSON.parse(
    readFileSync(join(ordererHome(home, 1), 'orderer.json'), 'utf8'),
  );
  const metrics = await (await fetch(`http://${operations.listen}/metrics`)).text();
  for (const line of ['verbatim_height 1', 'verbatim_height{channel="red"} 2'])
    t.ok(metrics.includes(`${line}\n`), line);
});

t.test('channels: after a crash, they catch up, and a damaged one fails alone', async (t) => {
  await run('network kill 4');
  t.match(await order(1, 'red'), { status: 200 });
  // What a power cut leaves of a join and of a removal.
  for (const name of ['.unfinished.1', '.deleted.1'])
    mkdirSync(folderOf(4, `${name}/journal`), { recursive: true });
  writeFileSync(folderOf(4, 'blue/genesis.block'), 'damaged');
  await run('network up');
  await until(4, 'red', ({ ready, height }) => ready && height === '3');
  t.match(await until(4, 'blue', ({ status }) => status === 'failed'), {
    notReady: [/genesis.block cannot be used/],
  });
  t.strictSame(readdirSync(folderOf(4)).sort(), ['blue', 'red']);
  let readiness = await ask(4, '/readyz');
  while (readiness.status !== 200 || readiness.body.checks.channels.observed !== '2 of 3 ready') {
    await sleep(50);
    readiness = await ask(4, '/readyz');
  }
  t.match(readiness.body.checks.channels, { status: 'pass', hint: /^not ready: blue;/ });
  t.match(await ask(4, '/channels/blue/readyz'), { status: 503 });
  t.match(await order(4, 'blue'), { status: 503 });
  t.match(await order(4, 'red'), { status: 200 });
  writeFileSync(folderOf(4, 'blue/genesis.block'), blocks.blue);
  await untilReady('blue');
});

t.test('channels: a failure of the first one does not end the process', async (t) => {
  const before = await fetch(urlOf(3, '/v1/blocks/stream?from=1'));
  // The channel takes this for a second process in its folder.
  await nextIncarnation(diskFolder(ordererHome(home, 3)), Date.now, sleep);
  t.match(await before.text(), /^event: resume$/m, 'its streams end');
  t.match(await order(3, 'blue'), { status: 200 });
  await untilReady('main');
  t.match(await order(3, 'main'), { status: 200 });
});

t.test('channels: an orderer that joins a removed one again gets its folder back', async (t) => {
  t.match(await remove(2, 'red'), { status: 204 });
  t.match(await ask(2, '/v1/channels/red/chain'), { status: 404 });
  t.notOk(readdirSync(folderOf(2)).includes('red'));
  t.match(await post(2, '/v1/channels', blocks.red), { status: 201 });
  await until(2, 'red', ({ ready }) => ready);
  const { body } = await ask(2, '/v1/channels/red/chain');
  t.match(body, { height: '4', lastConfigBlock: '0' }, 'it needs no new epoch');
});
