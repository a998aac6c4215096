/** Two of four orderers are lost for good: the administrator replaces them with a restart. */

import { rmSync } from 'node:fs';
import t from 'tap';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { apiUrl, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { advised } from '../networks/advice.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';

const network = await startNetwork(t);
const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });

t.test('network restart: replaces lost orderers when the others are no quorum', async (t) => {
  const before = await client.submitData(Buffer.from('before'));
  for (const id of [3, 4]) {
    await supervise(network).stop([id]);
    rmSync(ordererHome(network.home, id), { recursive: true });
  }
  const command = /verbatim network restart --replace 3 4/;
  t.match(await run('network', 'up'), { code: 3, stderr: command });
  t.match(await run('network', 'replace', '3'), { code: 1, stderr: command });
  t.match(await run('network', 'restart'), { code: 3, stderr: command });
  const restart = await advised(() => run('status'), 'network restart --replace');
  t.match(await run(...restart), { code: 0 });
  t.match(await client.transaction(before.id), { block: before.block });
  const after = await client.submitData(Buffer.from('after'));
  await auditNetwork(network, [before.id, after.id]);
  t.match(await run('network', 'replace', '3'), { code: 0 }, 'the new members can be changed');
});
