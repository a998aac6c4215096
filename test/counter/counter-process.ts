/** Starts a counter in a process of its own, which ends with the test. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';

const counterProgram = join(import.meta.dirname, '../../counter/process/main.js');

export function start(t: Test, ...args: string[]) {
  const child = spawn(process.execPath, [counterProgram, ...args]);
  t.teardown(() => child.kill('SIGKILL'));
  const end = Promise.all([once(child, 'close'), text(child.stderr)]);
  let log = '';
  const started = new Promise<string>((onStarted) => {
    child.stdout.on('data', (data) => {
      log += data;
      if (log.includes('counter started')) onStarted(log);
    });
  });
  return { child, started, exit: end.then(([[code], stderr]) => ({ code, stderr })) };
}
