/** Pastes the blocks of the tour on a machine of its own, whose default ports are free. */
import t from 'tap';
import { bootMachine, skipReason } from '../networks/machines.ts';
import { readShellBlocks } from '../networks/manual-pages.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** The benchmark and the gateway run for long, and have tests of their own. */
const withoutLongCommands =
  'verbatim() { case $1 in bench | coordination) ;; *) command verbatim "$@" ;; esac; }; set -o pipefail';

t.test('manual: the lines of the tour work as pasted', { skip: skipReason() }, async (t) => {
  const [host] = await makeHosts(t, 1);
  const machine = await bootMachine(t, host!, await makeTempFolder(t), { verbatim: root });
  // In the place of `npm start`, because the checkout is read-only here.
  const started = await machine.run(`export VERBATIM_HOME=~/first
    export PATH=/opt/verbatim/deploy/bin:$PATH
    verbatim network up`);
  t.match(started, { code: 0 });
  const outputs = [/block 1, index 0.*again/s, /was killed.*block 4, index 0/s, /hybrid.*crash/s];
  const blocks = readShellBlocks('docs/tour.md');
  t.equal(blocks.length, outputs.length);
  for (const [index, { script }] of blocks.entries()) {
    const { failedLines, stdout, stderr } = await machine.run(`${withoutLongCommands}; ${script}`);
    t.strictSame(failedLines, [], `no line of block ${index + 1} fails`, { stderr });
    t.match(stdout, outputs[index]!);
  }
  await machine.run('VERBATIM_HOME=~/first verbatim network down');
});
