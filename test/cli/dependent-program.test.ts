/** A program ends with the command that has started it, whenever that command is killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import t from 'tap';
import { until } from '../support/until.ts';

const moduleUrl = new URL('../../cli/machine/dependent-program.js', import.meta.url);

/** Prints the pid of its program, and kills itself: inside `spawn`, or after `spawnDependent` has returned. */
const command = (isEarly: boolean): string => `
  import childProcess from 'node:child_process';
  import { readFileSync, writeSync } from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  function die({ pid }) {
    while (readFileSync('/proc/' + pid + '/cmdline', 'utf8') !== 'sleep\\x00600\\x00');
    writeSync(1, String(pid));
    process.kill(process.pid, 'SIGKILL');
  }
  const { spawn } = childProcess;
  childProcess.spawn = (program, ...rest) => {
    const child = spawn(program, ...rest);
    return ${isEarly} && program === 'sleep' ? die(child) : child;
  };
  syncBuiltinESMExports();
  const { spawnDependent } = await import(${JSON.stringify(moduleUrl)});
  die(spawnDependent(['sleep', '600'], {}));`;

for (const isEarly of [true, false]) {
  const moment = `${isEarly ? 'before' : 'after'} the watchdog knows its pid`;
  t.test(`dependent program: ends with a command that is killed ${moment}`, async (t) => {
    const child = spawn(process.execPath, ['--input-type=module', '--eval', command(isEarly)]);
    const [[pid], exit] = await Promise.all([once(child.stdout, 'data'), once(child, 'exit')]);
    t.strictSame(exit, [null, 'SIGKILL']);
    await t.resolves(until(() => !existsSync(`/proc/${pid}/fd/1`)));
  });
}
