import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import {
  acquireLock,
  findRunningPid,
  stopProcess,
  withLock,
  writePidFile,
} from '../../cli/machine/processes.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('pid file: a reused pid is not mistaken for the old process', async (t) => {
  const file = join(await makeTempFolder(t), 'pid');
  t.equal(findRunningPid(file), undefined, 'no file');
  writePidFile(file, process.pid);
  t.equal(findRunningPid(file), process.pid);
  const [pid, began] = readFileSync(file, 'utf8').trim().split(' ');
  writeFileSync(file, `${pid} ${Number(began) - 1}\n`);
  t.equal(findRunningPid(file), undefined, 'the pid exists, but with another start time');
  t.equal(await stopProcess(file, 0), false, 'that process is not stopped');
  writeFileSync(file, 'nonsense');
  t.equal(findRunningPid(file), undefined);
});

t.test('stop: kills a process that ignores SIGTERM', async (t) => {
  const file = join(await makeTempFolder(t), 'pid');
  const stubborn =
    "process.on('SIGTERM', () => {}); console.log('here'); setInterval(() => {}, 1e6)";
  const child = spawn(process.execPath, ['-e', stubborn], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  writePidFile(file, child.pid!);
  const ended = once(child, 'exit');
  t.equal(await stopProcess(file, 50), true);
  t.strictSame(await ended, [null, 'SIGKILL']);
  t.notOk(existsSync(file));
});

t.test('pid file: a killed process counts as running until its ports are free', async (t) => {
  const file = join(await makeTempFolder(t), 'pid');
  const port = await reserveBasePort(t);
  // Freeing its memory takes a while, and the port is released after that.
  const large = `const large = Buffer.alloc(2 ** 28, 1);
    require('net').createServer().listen(${port}, '127.0.0.1', () => console.log(large.length))`;
  const child = spawn(process.execPath, ['-e', large], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  writePidFile(file, child.pid!);
  child.kill('SIGKILL');
  while (findRunningPid(file) !== undefined);
  const next = createServer().listen(port, '127.0.0.1');
  await once(next, 'listening');
  next.close();
});

t.test('lock: has one holder at a time, and withLock runs tasks in sequence', async (t) => {
  const name = `test ${process.pid}`;
  const release = await acquireLock(name);
  t.ok(release);
  t.equal(await acquireLock(name), undefined);
  const steps: string[] = [];
  const work = (step: string) => async () => {
    steps.push(`${step} begins`);
    await new Promise(setImmediate);
    steps.push(`${step} ends`);
  };
  const both = Promise.all([withLock(name, work('a')), withLock(name, work('b'))]);
  t.strictSame(steps, []);
  release?.();
  await both;
  t.match(steps.join(), /^(a begins,a ends,b begins,b ends|b begins,b ends,a begins,a ends)$/);
});
