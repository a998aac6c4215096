/** Orderers that this machine's commands did not start are administered by URL. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { fetchHealth } from '../../cli/network/health.ts';
import { apiPort, apiUrl, ordererHome } from '../../cli/network/home.ts';
import { ordererProgram } from '../../cli/network/orderers.ts';
import { verbatim } from '../networks/command-line.ts';
import { createNetwork } from '../networks/network.ts';

const title = 'network: add, rekey, replace, remove, settings and restart work by URL';
t.test(title, async (t: Test) => {
  const network = await createNetwork(t, { provider: 'tcp' });
  const { home } = network;
  const orderers = new Map<number, ChildProcess>();
  const start = (id: number): void => {
    const args = [ordererProgram, '--home', ordererHome(home, id)];
    orderers.set(id, spawn(process.execPath, args, { stdio: 'ignore' }));
  };
  const stop = async (id: number): Promise<void> => {
    const orderer = orderers.get(id)!;
    orderer.kill();
    await once(orderer, 'exit');
  };
  const waitUntilReady = async (): Promise<void> => {
    for (const id of network.orderers) {
      while ((await fetchHealth(apiUrl(network, id)))?.status !== 'pass') await sleep(20);
    }
  };
  const run = (args: string, api = apiUrl(network, 2)) =>
    verbatim(args.split(' '), { VERBATIM_HOME: home, VERBATIM_API: api });
  /** Deletes the address of orderer 5 in the settings of another one. */
  const deleteAddress = (id: number): void => {
    const file = join(ordererHome(home, id), 'orderer.json');
    const settings = JSON.parse(readFileSync(file, 'utf8'));
    settings.transport.addresses[5] = undefined;
    writeFileSync(file, JSON.stringify(settings));
  };

  for (const id of network.orderers) deleteAddress(id);
  for (const id of network.orderers) start(id);
  await waitUntilReady();
  t.match(await run('network settings', ''), { code: 4, stderr: /set VERBATIM_API/ });
  t.match(await run('network status', ''), { code: 0 }, 'although other processes run them');
  t.match(await run('network down', ''), { code: 1, stderr: /Orderer 1 .*process/ });
  t.match(await run('scrub', ''), { code: 0, stdout: /Orderer 4: 1 blocks/ });
  t.match(await run('network settings window=128'), { code: 0, stdout: /^window +128$/m });

  t.match(await run('network add'), { code: 2, stderr: /--api 10.0.0.5:8001/ });
  const addresses = (id: number) => {
    const port = apiPort(network, id);
    return `--api 127.0.0.1:${port} --transport 127.0.0.2:${port}`;
  };
  const prepared = await run(`network add ${addresses(5)}`);
  t.match(prepared, { code: 1, stdout: /Orderer 5 .*not changed/ });
  t.match(prepared.stdout, `verbatim server start --home ${ordererHome(home, 5)}`);
  t.match(prepared.stdout, `verbatim network address 5 ${addresses(5)} --home `);
  t.match(await run(`network address 5 ${addresses(5)}`), { code: 0 });
  start(5);
  t.match(await run('network add'), { code: 0, stdout: /^Orderer 5 .*and ready/ });

  t.match(await run(`network add ${addresses(5)}`), { code: 2, stderr: /Orderer 5 .* has this/ });

  t.match(await run('network rekey 1'), { code: 1, stdout: /keygen \S*orderer1.key.pem.next/ });
  const publicKey = join(home, 'orderer1.pub');
  const key = await run(`keygen ${join(ordererHome(home, 1), 'key.pem.next')}`);
  writeFileSync(publicKey, key.stdout.replaceAll('\n', '\r\n'));
  t.match(await run(`network rekey 1 --public-key ${publicKey}`), { code: 0 });

  const replaced = await run(`network replace 4 ${addresses(4)}`);
  t.match(replaced, { code: 1, stdout: /^Another orderer .*Stop/ });
  await stop(4);
  start(4);
  t.match(await run('network replace 4'), { code: 0, stdout: /^Orderer 4 is in the channel/ });

  t.match(await run('network remove 5'), { code: 0, stdout: /Stop .*\(http/ });
  t.match(await run('network remove 5'), { code: 0 }, 'it can be repeated');
  t.match(await run('network rekey 5'), { code: 2, stderr: /Its orderers: 1, 2, 3, 4/ });
  t.match(await run('network restart'), { code: 1, stderr: /no chain restart is needed/ });

  for (const id of [3, 4]) await stop(id);
  t.match(await run('network restart --replace 3 9'), { code: 2, stderr: /Orderer 9 is not in/ });
  // Without the role operator the command gets no reports, as from orderers of earlier versions.
  await run('network access clients');
  const token = (await run('network clients add reader --role reader')).stdout.trim();
  const all = network.orderers.map((id) => apiUrl(network, id)).join();
  const environment = { VERBATIM_HOME: home, VERBATIM_API: all, VERBATIM_TOKEN: token };
  const restart = 'network restart --replace 3 4'.split(' ');
  t.match(await verbatim(restart, environment), { code: 6, stderr: /journal cannot be read/ });
  const restarted = await verbatim([...restart, '--accept-loss'], environment);
  t.match(restarted, { code: 0, stdout: /Copy .*restart.block/ });
  for (const id of [1, 2]) {
    await stop(id);
    copyFileSync(join(home, 'restart.block'), join(ordererHome(home, id), 'restart.block'));
  }
  for (const id of network.orderers) start(id);
  await waitUntilReady();
});
