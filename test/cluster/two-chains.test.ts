/** Old copies of three orderers vote again while the intact one is down: there are two chains. */

import { renameSync, rmSync } from 'node:fs';
import t from 'tap';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { apiUrl, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { copyLiveFolder } from '../support/live-copy.ts';
import { until } from '../support/until.ts';

const network = await startNetwork(t, { writers: 'anyone' });
const clientOf = (id: number) => new Client({ orderers: [apiUrl(network, id)] });
// The copies know as little of their age as after a snapshot of a volume.
const environment = { VERBATIM_HOME: network.home, VERBATIM_COPIED_FOLDER: 'vote' };
const run = (...args: string[]) => verbatim(args, environment);
const submit = async (id: number, count: number): Promise<string[]> => {
  const ids = [];
  for (let i = 0; i < count; i++)
    ids.push((await clientOf(id).submitData(Buffer.from(`${Math.random()}`))).id);
  return ids;
};

t.test('two chains: the intact orderer reports the conflict, and serves its blocks', async (t) => {
  const before = await submit(1, 3);
  const folders = [1, 2, 3].map((id) => ordererHome(network.home, id));
  for (const folder of folders) copyLiveFolder(folder, `${folder}.copy`);
  const lost = await submit(1, 3);
  await supervise(network).stop();
  const intact = ordererHome(network.home, 4);
  renameSync(intact, `${intact}.away`);
  for (const folder of folders) {
    rmSync(folder, { recursive: true });
    renameSync(`${folder}.copy`, folder);
  }
  await run('network', 'up');
  const after = await submit(1, 10);
  renameSync(`${intact}.away`, intact);
  await run('network', 'up');
  await until(async () => (await run('network', 'status')).stdout.includes('another block'));
  t.match(await run('network', 'status'), { stdout: /certified another block \d+/ });
  t.ok(supervise(network).isRunning(4));
  t.match(await clientOf(4).transaction(lost[0]!), { status: 'certified' });
  t.match(await run('network', 'replace', '4'), { code: 0 });
  await auditNetwork(network, [...before, ...after]);
});
