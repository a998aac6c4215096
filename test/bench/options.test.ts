/** Options that `verbatim bench` rejects. The command runs in this process. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { commands } from '../../bench/bench.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const projectFolder = join(import.meta.dirname, '../../..');
const node = process.execPath;

/** The codes of commander's errors. Ours have the kind `usage`. */
const conflict = 'commander.conflictingOption';
const invalid = 'commander.invalidArgument';
const missing = 'commander.missingMandatoryOptionValue';

t.test('bench: wrong options start nothing', async (t) => {
  const bench = commands[0]!;
  for (const command of [bench, ...bench.commands])
    command.exitOverride().configureOutput({ writeErr() {} });
  const folder = await makeTempFolder(t);
  process.env['TMPDIR'] = folder;
  for (const [args, code, names] of [
    [['--compare', '/missing'], 'usage', /^--compare \/missing:(?!.*main\.js)/],
    [['--compare', folder], 'usage', /^--compare .*main\.js/],
    [['--compare', node], 'usage', /^--compare .*--fabric/],
    [['--compare', projectFolder, '--idle'], conflict, /--compare .*--idle/],
    [['--beside', 'size=1'], invalid, /--beside .*orderers, fault-model, workers/],
    [['sweep', '--beside', 'provider=udp'], invalid, /shm, tcp, verbs/],
    [['sweep', '--plot', '/missing/sweep.svg'], 'usage', /^--plot \/missing/],
    [['--orderers', '3', '--kill-primary', '1'], 'usage', /orderers/],
    [['--channels', '2'], 'usage', /^--channels .*--idle.*--fabric/],
    [['--rounds', '2', '--keep'], 'usage', /--keep .*--fabric/],
    [['--compare-etcd', '/missing/etcd'], 'usage', /^--compare-etcd \/missing\/etcd:(?!.*etcd)/],
    [['--compare-etcd', node], 'usage', /^--compare-etcd .*:.*etcd/],
    [['--compare-etcd', node, '--per-request', '2'], conflict, /--compare-etcd .*--per-request/],
    [['--fabric', '--compare', '/missing'], 'usage', /^--compare \/missing:/],
    [['--fabric', '--compare', folder], 'usage', `--compare ${folder}:`],
    [['--fabric', '--idle'], conflict, /--fabric.*--idle/],
    [['--fabric', '--rounds', '0'], invalid, /--rounds .*\b1\b.*\b100\b/],
    [['coordination', '--compare-zookeeper', '/missing'], 'usage', /\/missing:(?!.*zkServer)/],
    [['--compare-zookeeper', '/bin/true', 'coordination'], 'usage', /zkServer\.sh/],
    [['--size', '70000', 'coordination'], 'usage', /--size .*65536/],
    [['--idle', 'coordination'], 'usage', /^--idle .*`bench coordination`/],
    [['--compare-zookeeper', '/bin/true', '--per-request', '2'], conflict, /--per-request/],
    [['report', '--compare-etcd', '/bin/true'], 'usage', /^--compare-etcd .*:.*etcd/],
    [['report', '--compare-fabric', '/bin/true'], 'usage', /^--compare-fabric .*`orderer`/],
    [['report', '--compare-zookeeper', '/missing'], 'usage', /^--compare-zookeeper \/missing:/],
    [['report', '--only', 'etcd'], invalid, /default, start, commands, settings, /],
    [['report', '--only', 'peer'], 'usage', /`peer`.*--fabric-programs/],
    [['report', '--fabric-programs', folder], 'usage', `--fabric-programs ${folder}/peer:`],
    [['calls', '--only', 'manual', 'write 17'], 'usage', /^--only write 17: no row/],
    [['calls', '--compare', folder], 'usage', /^--compare .*main\.js/],
    [['calls', '--compare-etcd', node], 'usage', /^--compare-etcd .*:.*etcd/],
    [['peer'], missing, /--fabric-programs/],
    [['peer', '--fabric-programs', folder, '--clients', '1,501'], invalid, /\b1\b.*\b500\b/],
    [['--writers', 'anyone', 'report'], 'usage', /^--writers .*`bench report`/],
  ] as const) {
    const error = await bench.parseAsync(args, { from: 'user' }).catch((error) => error);
    t.equal(error.kind ?? error.code, code, args.join(' '));
    t.match(error.message, names, args.join(' '));
  }
  t.strictSame(readdirSync(folder), []);
});
