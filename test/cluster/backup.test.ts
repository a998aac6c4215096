/** Backups of a running orderer under load, and a network that continues after all were restored, with counters. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { apiUrl, counterHome, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const network = await startNetwork(t, { writers: 'anyone', faultModel: 'hybrid' });
const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });
const submit = async () =>
  (await client.submitData(Buffer.from(`${Math.random()}`.padEnd(5_000)))).id;
const file = join(await makeTempFolder(t), 'backup');
const before: string[] = [];

t.test('backup: under load it is a verified chain, and the orderer is unharmed', async (t) => {
  before.push(await submit(), await submit());
  let isLoaded = true;
  const load = (async () => {
    while (isLoaded) await submit();
  })();
  for (const _ of [1, 2]) t.match(await run('backup', file, '--orderer', '2'), { code: 0 });
  isLoaded = false;
  await load;
  t.match(await run('restore', file, '--check'), { code: 0, stdout: /is intact/ });
  t.match(await run('restore', file), { code: 1, stderr: /is running/ });
  t.match(await run('scrub'), { code: 0, stderr: /^$/ });
});

t.test('restore: one orderer that has lost its folder votes again by itself', async (t) => {
  const later = await submit();
  await supervise(network).stop([2]);
  rmSync(ordererHome(network.home, 2), { recursive: true });
  t.match(await run('restore', file), { code: 0 });
  t.match(await run('network', 'up'), { code: 0 });
  await auditNetwork(network, [...before, later]);
});

t.test('restore: after all were restored, nothing is ordered before the restart', async (t) => {
  await supervise(network).stop();
  t.match(await run('restore', file, '--orderer', '1', '2', '3'), {
    code: 0,
    stdout: /\d+ blocks after.*verbatim network restart/s,
  });
  t.match(await run('network', 'up'), { code: 1, stderr: /verbatim network restart/ });
  const unknown = await fetch(`${apiUrl(network, 1)}/v1/blocks/999999`);
  t.equal(unknown.status, 503, 'no orderer can tell which blocks were certified');
  t.match(await run('network', 'restart'), { code: 0 });
  await auditNetwork(network, [...before, await submit()]);
});

t.test('restore: a backup has no counter, so a lost network continues with new ones', async (t) => {
  await supervise(network).stop();
  for (const name of readdirSync(network.home))
    rmSync(join(network.home, name), { recursive: true });
  t.match(await run('restore', file), { code: 0 });
  t.notOk(network.orderers.some((id) => existsSync(counterHome(network.home, id))));
  t.match(await run('network', 'restart'), { code: 0, stderr: /Created counter 3/ });
  await auditNetwork(network, [...before, await submit()]);
});
