/**
 * `test-process.js FILE...` runs test files one after another in this process, and marks the end of each in the output.
 * Loading tap and the product takes longer than most files' tests, and is thus done once for all of them.
 */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { endMarkOf } from './tap-output.ts';

/** Of this process, and of those for whose end it has waited. Linux counts them in hundredths of a second. */
function readCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

let before = { seconds: 0, cpuSeconds: 0 };
for (const file of process.argv.splice(2)) {
  await import(`../${file}.test.js`);
  // This test begins when those of the file have ended. It has no assertions.
  await t.test(`end of ${file}`, { timeout: 0 }, async () => {});
  const now = { seconds: performance.now() / 1000, cpuSeconds: readCpuSeconds() };
  t.comment(endMarkOf(now.seconds - before.seconds, now.cpuSeconds - before.cpuSeconds));
  before = now;
}
