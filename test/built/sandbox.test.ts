/** The sandbox in which `engines.test.ts` runs the engines. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { skipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { until } from '../support/until.ts';
import { Shell, skipReason as sandboxSkipReason, startSandbox } from './sandbox.ts';

const options = { skip: skipReason('tini', 'iptables') || sandboxSkipReason() };

t.test('sandbox: it has no way out, and keeps its changes to itself', options, async (t) => {
  const shell = new Shell(await startSandbox(t, 'true'), 'root');
  t.equal(await shell.run('ip route; ip -6 route show default'), '');
  for (const path of ['/usr', '/proc/sys/vm/swappiness', '/sys'])
    t.match(await shell.attempt(`test -w ${path}`), { code: 1 }, `${path} is read-only`);
  const setting = '/proc/sys/vm/overcommit_memory';
  t.not(Number(await shell.run(`stat -c %d ${setting}`)), statSync(setting).dev, 'a copy');
  for (const file of [join(root, 'from-sandbox'), '/etc/from-sandbox', '/var/lib/from-sandbox']) {
    await shell.run(`touch '${file}'`);
    t.notOk(existsSync(file), file);
  }
});

t.test('sandbox: its processes and cgroups go when its test is killed', options, async (t) => {
  const program = `import { startSandbox } from '${import.meta.resolve('./sandbox.js')}';
    const { commandPrefix } = await startSandbox({ teardown() {} }, 'true');
    console.log(commandPrefix.join(' '));`;
  const test = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  t.teardown(() => test.kill('SIGKILL'));
  const [, pid] = /--target=(\d+)/.exec(`${await once(test.stdout, 'data')}`)!;
  const groups = readFileSync(`/proc/${pid}/cgroup`, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(':'))
    .map(([, controller, path]) => join('/sys/fs/cgroup', controller!.replace('name=', ''), path!))
    .filter((group) => group.includes('/verbatim-') && existsSync(group));
  t.not(groups.length, 0);
  test.kill('SIGKILL');
  await until(() => ![`/proc/${pid}`, ...groups].some(existsSync));
});
