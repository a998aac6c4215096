/** Changes of the members that fail, or are interrupted, and are repeated. */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { apiPort, apiUrl, joiningFile, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';

const network = await startNetwork(t);
const { home } = network;
const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
const run = (args: string) => verbatim(['network', ...args.split(' ')], { VERBATIM_HOME: home });
const keyOf = (id: number): string => join(ordererHome(home, id), 'key.pem');
const read = (file: string): string => readFileSync(file, 'utf8');

async function restart(id: number): Promise<void> {
  await supervise(network).stop([id]);
  await supervise(network).launch(network.orderers, { detached: false });
  await supervise(network).waitUntilReady([id]);
}

t.test('network add: checks the ports before it changes the channel', async (t) => {
  const { lastConfigBlock } = await client.chain();
  const other = createServer().listen(apiPort(network, 5), '127.0.0.1');
  t.match(await run('add'), { code: 3, stderr: new RegExp(`^Port ${apiPort(network, 5)} is in`) });
  other.close();
  t.equal((await client.chain()).lastConfigBlock, lastConfigBlock);
  t.notOk(existsSync(ordererHome(home, 5)));
});

t.test('network up: names an orderer whose addition was interrupted', async (t) => {
  mkdirSync(ordererHome(home, 5));
  writeFileSync(joiningFile(ordererHome(home, 5)), '');
  t.match(await run('up'), { code: 0, stderr: /Orderer 5 .*`verbatim network add`/ });
  rmSync(ordererHome(home, 5), { recursive: true });
  t.notMatch((await run('up')).stderr, /was not added/);
});

t.test('network rekey: keeps a key that an interrupted change has put in force', async (t) => {
  const oldKey = read(keyOf(1));
  copyFileSync(keyOf(1), `${keyOf(1)}.saved`);
  t.match(await run('rekey 1'), { code: 0 });
  const newKey = read(keyOf(1));
  t.not(newKey, oldKey);
  // As if the command had ended before it renamed the key.
  renameSync(keyOf(1), `${keyOf(1)}.next`);
  renameSync(`${keyOf(1)}.saved`, keyOf(1));
  t.match(await run('rekey 1'), { code: 0 });
  t.equal(read(keyOf(1)), newKey);
  await restart(1);
});

t.test('network replace: continues with the orderer that it has created', async (t) => {
  t.match(await run('replace 4'), { code: 0 });
  const key = read(keyOf(4));
  // As if the command had ended when the config was ordered.
  writeFileSync(joiningFile(ordererHome(home, 4)), '');
  await supervise(network).stop([4]);
  t.match(await run('replace 4'), { code: 0 });
  t.equal(read(keyOf(4)), key);
  t.notOk(existsSync(joiningFile(ordererHome(home, 4))));
});

t.test('network rekey, replace: change nothing without a quorum', async (t) => {
  const { lastConfigBlock } = await client.chain();
  for (const id of [3, 4]) supervise(network).signal(id, 'SIGKILL');
  while (supervise(network).isRunning(3) || supervise(network).isRunning(4)) await sleep(5);
  const refusal = { code: 1, stderr: /2 of 4 .*3 .*Start 3, 4/ };
  t.match(await run('rekey 1'), refusal);
  t.match(await run('replace 4'), refusal);
  await supervise(network).launch(network.orderers, { detached: false });
  await supervise(network).waitUntilReady();
  t.equal((await client.chain()).lastConfigBlock, lastConfigBlock);
  t.match(await run('rekey 1'), { code: 0 });
  await restart(1);
});
