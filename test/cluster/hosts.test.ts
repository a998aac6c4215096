/** A network whose orderers run on other machines: here, on other loopback addresses. */
import { spawn } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { ordererProgram } from '../../cli/network/orderers.ts';
import { verbatim } from '../support/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('network init --hosts: the folder left behind starts no second chain', async (t) => {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'first');
  const environment = {
    VERBATIM_HOME: home,
    VERBATIM_BASE_PORT: String(await findFreeBasePort(1)),
  };
  const run = (...args: string[]) => verbatim(args, environment, 'hello');
  const hosts = [11, 12, 13, 14].map((last) => `127.0.0.${last}`);
  t.match(await run('network', 'init', '--hosts', ...hosts.slice(1)), {
    code: 2,
    stderr: /--fault-model crash.*--fault-model hybrid/,
  });
  t.match(await run('network', 'init', '--hosts', ...hosts), { code: 0 });
  for (const id of [1, 2, 3, 4]) {
    const machine = join(folder, `machine${id}`);
    mkdirSync(machine);
    for (const name of ['genesis.block', 'clients.json', 'orderers.token'])
      cpSync(join(home, name), join(machine, name));
    cpSync(join(home, `orderer${id}`), join(machine, `orderer${id}`), { recursive: true });
    const args = [ordererProgram, '--home', join(machine, `orderer${id}`)];
    const orderer = spawn(process.execPath, args, { stdio: 'ignore' });
    t.teardown(() => orderer.kill('SIGKILL'));
  }
  const elsewhere = { code: 3, stderr: /run on other machines: 127\.0\.0\.11/ };
  t.match(await run('network', 'up'), elsewhere);
  t.match(await run('network', 'start'), elsewhere);
  let submitted = await run('submit');
  while (submitted.code !== 0) submitted = await run('submit');
  t.match(submitted, { stdout: /block 1, index 0/ });
  t.match(await run('status'), { code: 0, stdout: /ready/ });
  t.match(await run('verify', 'chain'), { code: 0, stdout: /2 blocks valid/ });
});
