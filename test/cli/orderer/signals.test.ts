/** Signals that services and logrotate send to the process of an orderer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { initNetwork } from '../../../cli/network/create-network.ts';
import { ordererHome } from '../../../cli/network/home.ts';
import { ordererProgram } from '../../../cli/network/orderers.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

t.test('signals: SIGHUP opens the log again, SIGUSR1 and SIGUSR2 do nothing', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  await initNetwork(home, {
    channel: 'main',
    orderers: 4,
    writers: 'anyone',
    durability: 'sync',
    basePort: await reserveBasePort(t),
  });
  const log = join(home, 'log');
  const output = openSync(log, 'a');
  const args = [ordererProgram, '--home', ordererHome(home, 1)];
  const orderer = spawn(process.execPath, args, { stdio: ['ignore', output, output] });
  closeSync(output);
  t.teardown(() => orderer.kill('SIGKILL'));
  const waitForLine = async (text: string): Promise<void> => {
    const hasLine = () => existsSync(log) && readFileSync(log, 'utf8').includes(text);
    while (!hasLine() && orderer.exitCode === null) await sleep(10);
    t.ok(hasLine(), text);
  };
  await waitForLine('ready for clients');
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) orderer.kill(signal);
  renameSync(log, `${log}.1`);
  orderer.kill('SIGHUP');
  await waitForLine('log opened again');
  t.notMatch(readFileSync(`${log}.1`, 'utf8'), /Debugger listening/);
  orderer.kill();
  t.strictSame(await once(orderer, 'exit'), [0, null]);
});
