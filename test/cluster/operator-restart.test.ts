/** A power failure of all orderers while votes are kept in memory only. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { apiUrl, ordererHome } from '../../cli/network/home.ts';
import { ordererProgram, supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';

const network = await startNetwork(t, {
  writers: 'anyone',
  durability: 'memory',
  faultModel: 'crash',
});
const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
const restart = () => verbatim(['network', 'restart'], { VERBATIM_HOME: network.home });

t.test('stop: an orderer that is stopped during its start loses no votes', async (t) => {
  await supervise(network).stop([3]);
  const args = [ordererProgram, '--home', ordererHome(network.home, 3)];
  const starting = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(starting.stdout, 'data');
  starting.kill();
  t.strictSame(await once(starting, 'exit'), [0, null]);
  await supervise(network).launch(network.orderers, { detached: false });
});

t.test('network restart: restarts a channel in which all orderers lost their votes', async (t) => {
  await client.submitData(Buffer.from('before'));
  for (const id of network.orderers) supervise(network).signal(id, 'SIGKILL');
  while (network.orderers.some((id) => supervise(network).isRunning(id))) await sleep(5);
  // In this mode, a certified block can be lost if no ledger has written it yet.
  t.match(await restart(), { code: 0, stdout: /continues with block [12]/ });
  const { id } = await client.submitData(Buffer.from('after'));
  await auditNetwork(network, [id]);
  for (const command of ['get block latest', 'tail', 'status']) {
    const { stdout, stderr } = await verbatim(command.split(' '), { VERBATIM_HOME: network.home });
    t.match(stdout + stderr, /restart in block [12].*admin/, command);
  }
  t.match(await restart(), { code: 1, stderr: /no chain restart is needed/ });
});
