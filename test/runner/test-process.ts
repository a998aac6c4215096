/**
 * `test-process.js FILE...` runs test files one after another in this process, and marks the end of each in the output.
 * Loading tap and the product takes longer than most files' tests, and is thus done once for all of them.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { endMarkOf } from './tap-output.ts';

/** Of this process, and of those for whose end it has waited. Linux counts them in hundredths of a second. */
function readCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

const files = process.argv.slice(2);
// When it is loaded, tap names the folders of `t.testdir` after the arguments, and all of them would be too long a name.
process.argv.length = 3;
const { default: t } = await import('tap');
// tap would run the teardowns of its root only after all files, and would end the root between two of them.
const teardowns: (() => unknown)[] = [];
t.teardown = (teardown) => void teardowns.push(teardown);

let before = { seconds: 0, cpuSeconds: 0 };
for (const file of files) {
  await import(`../${file}.test.js`);
  if (!t.idle) await once(t, 'idle');
  while (teardowns.length > 0) await teardowns.pop()!();
  const now = { seconds: performance.now() / 1000, cpuSeconds: readCpuSeconds() };
  t.comment(endMarkOf(now.seconds - before.seconds, now.cpuSeconds - before.cpuSeconds));
  before = now;
}
t.end();
