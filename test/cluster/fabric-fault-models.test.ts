/** Fabric networks in the fault models `crash` and `hybrid` make blocks that peers accept. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import {
  adminAddress,
  counterFolder,
  openFabricNetwork,
  operationsPort,
  ordererFolder,
} from '../../cli/fabric/home.ts';
import { ordererProgram, superviseFabric } from '../../cli/fabric/orderers.ts';
import { provideCounter, stopCounter } from '../../cli/supervisor/counters.ts';
import { Supervisor } from '../../cli/supervisor/supervisor.ts';
import { createCounter } from '../../counter/process/folder.ts';
import { formatCounter } from '../../ledger/counters.ts';
import { joinSecondChannel, startNetwork } from '../fabric/support/cli-network.ts';
import { verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import type { CommandResult } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** A failure shows the error output of the command, which `t.match` would leave out. */
function expectSuccess(t: Test, { code, stdout, stderr }: CommandResult, output: RegExp): void {
  t.equal(code, 0, 'the command succeeds', { stdout, stderr });
  t.match(stdout, output);
}

t.test(
  'fabric network: continues with a majority, and outlasts the loss of counters',
  async (t) => {
    const { folder, home, run, fabric, submit, fetchChain, findRejections } = await startNetwork(
      t,
      ...['--fault-model', 'crash'],
    );
    t.match(await run('fabric', 'orderer', 'fault-model', 'hybrid'), {
      code: 0,
      stdout: /hybrid.*1 of 3/,
    });
    await fabric('kill', '1');
    t.match(await submit(2), /^block \d+$/);
    t.match(await run('fabric', 'orderer', 'replace', '2'), {
      code: 1,
      stderr: /1 of 3.*Orderer 1 .*unreachable/s,
    });
    t.match(await fabric('status'), {
      stdout: /Fault model: hybrid.*Orderers 2 and 3 have a counter that runs as the user/s,
    });
    t.match(await run('fabric', 'orderer', 'fault-model', 'crash'), {
      code: 1,
      stderr: /not reported/,
    });

    // The counter of orderer 2 is a copy afterwards, and that of orderer 3 has another key.
    const restart = (...options: string[]) =>
      fabric('restart', '--yes', '--without-peers', ...options);
    await fabric('down');
    const moved = ordererFolder(home, 2);
    execFileSync('cp', ['-a', moved, `${moved}.copy`]);
    rmSync(moved, { recursive: true });
    renameSync(`${moved}.copy`, moved);
    rmSync(counterFolder(home, 3), { recursive: true });
    const { key, instance } = await createCounter(counterFolder(home, 3));
    const option = `--counter 3=${key}:${instance}`;
    t.match(await restart(), { code: 1, stderr: `add ${option}` });
    expectSuccess(t, await restart(...option.split(' ')), /orders again/);
    t.equal(readFileSync(`${counterFolder(home, 3)}.entry`, 'utf8'), `${key}:${instance}\n`);
    await fabric('kill', '1');
    t.match(await submit(3), /^block \d+$/);
    t.strictSame(findRejections(await fetchChain(3), 'v3'), []);

    await fabric('up');
    await joinSecondChannel(home);
    // Counter 2 is lost while the policy still lists the first key of counter 3.
    await stopCounter(counterFolder(home, 2));
    rmSync(counterFolder(home, 2), { recursive: true });
    const toHybrid = (...args: string[]) =>
      run('fabric', 'orderer', 'fault-model', 'hybrid', ...args);
    t.match(await toHybrid(), {
      code: 0,
      stdout: /"second" was byzantine, and stays so.*"mychannel" was hybrid, and is hybrid/s,
    });
    t.match(await toHybrid('--channel', 'second'), {
      code: 0,
      stdout: /^Channel "second" was byzantine, and is hybrid.\nFault model/,
    });

    const backup = join(folder, 'backup');
    t.match(await run('backup', backup), { code: 0 });
    await fabric('down');
    rmSync(home, { recursive: true });
    t.match(await run('restore', backup), { code: 0 });
    t.match(await fabric(), { code: 1, stderr: /verbatim fabric network restart/ });
    t.match(await fabric('restart', '--dry-run'), { code: 0, stderr: /Created counter 3/ });
    const restarted = await restart();
    expectSuccess(t, restarted, /orders again.*orders again/s);
    t.notMatch(restarted.stderr, 'Created counter');
    t.match(await submit(2), /^block \d+$/);
  },
);

t.test('fabric network: on other machines, only the lost counter is replaced', async (t) => {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'home');
  const basePort = await reserveBasePort(t);
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  const run = (args: string) => verbatim(['fabric', ...args.split(' ')], environment);
  const created = await run('network --fault-model hybrid --hosts 127.0.0.1 127.0.0.2 127.0.0.3');
  t.match(created.stdout, /Move it/);
  const network = openFabricNetwork(home);
  const moved = (id: number): string => join(folder, `counter${id}`);
  const { hosts, ...local } = superviseFabric(network).network;
  const machines = new Supervisor({
    ...local,
    counters: { folder: moved, lostAdvice: '' },
    program: (id) => ({
      args: [ordererProgram, 'start'],
      environment: {
        ...process.env,
        FABRIC_CFG_PATH: ordererFolder(home, id),
        ORDERER_GENERAL_LISTENADDRESS: hosts![id - 1],
        ORDERER_ADMIN_LISTENADDRESS: adminAddress(network, id),
        ORDERER_OPERATIONS_LISTENADDRESS: `127.0.0.1:${operationsPort({ basePort }, id)}`,
        ORDERER_VERBATIM_COUNTER_SOCKET: join(moved(id), 'socket'),
      },
    }),
  });
  t.teardown(() => machines.stop());
  for (const id of network.orderers) renameSync(counterFolder(home, id), moved(id));
  // The config is enough to keep the counters.
  rmSync(`${counterFolder(home, 1)}.entry`, { force: true });
  t.strictSame([...(await machines.start()).failures], []);
  await stopCounter(moved(2));
  rmSync(moved(2), { recursive: true });
  t.match(await run('orderer replace 3'), { code: 1, stderr: /of 3 orderers can vote/ });
  const counter = formatCounter(await provideCounter(moved(2), 2, 'mychannel'));
  t.match(await run(`orderer fault-model hybrid --counter 2=${counter}`), {
    code: 0,
    stderr: /^$/,
  });
  t.equal(readFileSync(`${counterFolder(home, 2)}.entry`, 'utf8'), `${counter}\n`);
  t.notOk(network.orderers.some((id) => existsSync(counterFolder(home, id))));
  await machines.waitUntilReady();
});
