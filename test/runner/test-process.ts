/**
 * `test-process.js FILE...` runs test files one after another in this process, and marks the end of each in the output.
 * Loading tap and the product takes longer than most files' tests, and is thus done once for all of them.
 */
import asyncHooks from 'node:async_hooks';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { endMarkOf } from './tap-output.ts';

/** Of this process, and of those for whose end it has waited. Linux counts them in hundredths of a second. */
function readCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

/**
 * tap follows each promise, so that it can tell in which test an uncaught error has occurred. That takes a tenth of the
 * time of a simulation. Here such an error ends the process, which fails the file, and the runner prints its stack.
 */
function stopFollowingPromises(): void {
  const hook = { enable: () => hook, disable: () => hook };
  asyncHooks.createHook = () => hook;
  syncBuiltinESMExports();
  process.on('uncaughtException', (error) => {
    console.error(error);
    process.exit(1);
  });
}

const files = process.argv.slice(2);
if (files.every((file) => /\bsimulation\//.test(file))) stopFollowingPromises();
// When it is loaded, tap names the folders of `t.testdir` after the arguments, and all of them would be too long a name.
process.argv.length = 3;
const { default: t } = await import('tap');
// tap would run the teardowns of its root only after all files, and would end the root between two of them.
const teardowns: (() => unknown)[] = [];
t.teardown = (teardown) => void teardowns.push(teardown);

const environment = { ...process.env };
let before = { seconds: 0, cpuSeconds: 0 };
for (const file of files) {
  await import(`../${file}.test.js`);
  if (!t.idle) await once(t, 'idle');
  while (teardowns.length > 0) await teardowns.pop()!();
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
  Object.assign(process.env, environment);
  const now = { seconds: performance.now() / 1000, cpuSeconds: readCpuSeconds() };
  t.comment(endMarkOf(now.seconds - before.seconds, now.cpuSeconds - before.cpuSeconds));
  before = now;
}
t.end();
