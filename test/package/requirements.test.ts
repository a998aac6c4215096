/** The sentences of `deploy/requirements.mjs`. `run.mjs` also tries real old versions of Node. */
import { spawnSync } from 'node:child_process';
import t from 'tap';
import { root } from '../support/sources.ts';

/** Runs Node with other values of these members of `process`. */
function runOn(machine: object, ...args: string[]) {
  const code = `for (const [name, value] of Object.entries(${JSON.stringify(machine)}))
    Object.defineProperty(process, name, { value });`;
  const option = `--import=data:text/javascript,${encodeURIComponent(code)}`;
  const { status, stderr } = spawnSync(process.execPath, [option, ...args], {
    cwd: root,
    encoding: 'utf8',
  });
  return [status, stderr];
}

t.test('requirements: each executable refuses too old a Node in one sentence', async (t) => {
  const machine = { versions: { node: '26.5.1' } };
  const sentence = 'Verbatim needs Node.js 26.6 or later, and this is 26.5.1.\n';
  // Units and images name those in `out/`.
  const compiled = ['out/deploy/cli.js', 'out/orderer/main.js', 'out/fabric/main.js'];
  for (const file of ['deploy/verbatim.mjs', 'deploy/orderer.mjs', ...compiled])
    t.strictSame(runOn(machine, file, '--help'), [3, sentence], file);
  t.strictSame(runOn(machine, 'deploy/setup.mjs'), [1, sentence]);
});

t.test('requirements: an unsuitable system runs no orderers, but other commands', async (t) => {
  for (const machine of [
    { platform: 'darwin', arch: 'arm64' },
    { platform: 'linux', arch: 'arm' },
    { platform: 'linux', arch: 's390x' },
  ]) {
    const sentence = `Orderers need Linux on a 64-bit little-endian processor, such as x64 or arm64, and this is ${machine.platform} on ${machine.arch}.\n`;
    t.strictSame(runOn(machine, 'deploy/verbatim.mjs', 'network', 'up'), [3, sentence]);
    t.strictSame(runOn(machine, 'deploy/orderer.mjs'), [3, sentence]);
    t.strictSame(runOn(machine, 'deploy/setup.mjs', 'packages', 'native'), [1, sentence]);
    t.strictSame(runOn(machine, 'deploy/verbatim.mjs', '--version'), [0, '']);
  }
});
