/** A network whose orderers run on other machines: here, on other loopback addresses. */

import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { counterProgram } from '../../cli/machine/launch.ts';
import { counterHome } from '../../cli/network/home.ts';
import { ordererProgram } from '../../cli/network/orderers.ts';
import { readCounter } from '../../counter/process/folder.ts';
import { verbatim } from '../networks/command-line.ts';
import { reservePlace } from '../networks/network.ts';

const { folder, home, environment } = await reservePlace(t);
const run = (...args: string[]) => verbatim(args, environment, 'hello');
const ids = [1, 2, 3];
const machine = (id: number): string => join(folder, `machine${id}`);
const processes: ChildProcess[] = [];
t.teardown(() => {
  for (const child of processes) child.kill('SIGKILL');
});

t.test('network init --hosts: the folder left behind starts no second chain', async (t) => {
  const init = ['network', 'init', '--hosts', ...ids.map((id) => `127.0.0.1${id}`)];
  t.match(await run(...init), { code: 2, stderr: /--fault-model crash.*--fault-model hybrid/ });
  t.match(await run(...init, '--fault-model', 'hybrid'), { code: 0, stdout: /counter<i>/ });
  for (const id of ids) {
    const programs = { [`orderer${id}`]: ordererProgram, [`counter${id}`]: counterProgram };
    for (const name of [
      'genesis.block',
      'clients.json',
      'orderers.token',
      ...Object.keys(programs),
    ])
      cpSync(join(home, name), join(machine(id), name), { recursive: true });
    for (const [name, program] of Object.entries(programs)) {
      const args = [program, '--home', join(machine(id), name)];
      processes.push(spawn(process.execPath, args, { stdio: 'ignore' }));
    }
  }
  const elsewhere = { code: 3, stderr: /other machines: 127\.0\.0\.11/ };
  t.match(await run('network', 'up'), elsewhere);
  t.match(await run('network', 'start'), elsewhere);
  let submitted = await run('submit');
  while (submitted.code !== 0) submitted = await run('submit');
  t.match(submitted, { stdout: /block 1, index 0/ });
  t.match(await run('status'), { code: 0, stdout: /ready/ });
  t.match(await run('verify', 'chain'), { code: 0, stdout: /2 blocks valid/ });
});

t.test(
  'hybrid: a config lists only counters that the administrator names, and that run',
  async (t) => {
    const [first, second, third] = ids.map((id) => {
      const { key, instance } = readCounter(counterHome(machine(id), id));
      return `${key}:${instance}`;
    });
    const change = (...counters: unknown[]) =>
      run(
        'network',
        'settings',
        'faultModel=hybrid',
        ...counters.map((text, index) => `--counter=${index + 1}=${text}`),
      );
    t.match(await run('network', 'settings', 'faultModel=crash'), { code: 0 });
    t.match(await change(first), { code: 2, stderr: /--counter 2=<key>:<instance> --counter 3=/ });
    t.match(await change(first, third, second), {
      code: 1,
      stderr: /Orderer [23] .*counter .*key/,
    });
    t.match(await change(first, second, third), { code: 0, stdout: /^After: +hybrid/m });
    t.match(await run('submit'), { code: 0, stdout: /block 4, index 0/ });
  },
);
