/** Options that `verbatim bench` rejects. The command runs in this process. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { commands } from '../../bench/bench.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const projectFolder = join(import.meta.dirname, '../../..');
const node = process.execPath;

t.test('bench: wrong options start nothing', async (t) => {
  const bench = commands[0]!;
  for (const command of [bench, ...bench.commands])
    command.exitOverride().configureOutput({ writeErr() {} });
  const folder = await makeTempFolder(t);
  process.env['TMPDIR'] = folder;
  for (const [args, message] of [
    [['--compare', '/missing'], /--compare \/missing: there is no such folder/],
    [['--compare', folder], /no built checkout of Verbatim: .*main\.js is missing/],
    [['--compare', node], /this is no folder. Add --fabric/],
    [['--compare', projectFolder, '--idle'], /'--compare <path>' cannot be used with .*'--idle'/],
    [['--beside', 'size=1'], /pairs name=value, with the names orderers, fault-model, workers/],
    [['sweep', '--beside', 'provider=udp'], /Allowed choices are shm, tcp, verbs/],
    [['sweep', '--plot', '/missing/sweep.svg'], /its folder is missing/],
    [['--orderers', '3', '--kill-primary', '1'], /needs more orderers/],
    [['--channels', '2'], /--channels needs --idle or --fabric/],
    [['--rounds', '2', '--keep'], /--keep needs --fabric/],
    [['--compare-etcd', '/missing/etcd'], /--compare-etcd \/missing\/etcd: there is no such file/],
    [['--compare-etcd', node], /this is not etcd/],
    [['--compare-etcd', node, '--per-request', '2'], /cannot be used with/],
    [['--fabric', '--compare', '/missing'], /--compare \/missing: there is no such file/],
    [['--fabric', '--compare', folder], /this is no file/],
    [['--fabric', '--idle'], /'--fabric' cannot be used with option '--idle'/],
    [['--fabric', '--rounds', '0'], /from 1 to 100/],
    [['coordination', '--compare-zookeeper', '/missing'], /\/missing: there is no such file/],
    [['--compare-zookeeper', '/bin/true', 'coordination'], /this is not the zkServer\.sh/],
    [['--size', '70000', 'coordination'], /--size is at most 65536/],
    [['--idle', 'coordination'], /--idle is not an option of `bench coordination`/],
    [['--compare-zookeeper', '/bin/true', '--per-request', '2'], /cannot be used with/],
    [['report', '--compare-etcd', '/bin/true'], /this is not etcd/],
    [['report', '--compare-fabric', '/bin/true'], /this is not an `orderer` of Fabric/],
    [['report', '--compare-zookeeper', '/missing'], /\/missing: there is no such file/],
    [['report', '--only', 'etcd'], /Allowed choices are default, start, commands, settings, /],
    [['report', '--only', 'peer'], /The table `peer` needs --fabric-programs/],
    [['report', '--fabric-programs', folder], /peer: there is no such file/],
    [['peer'], /required option '--fabric-programs <folder>'/],
    [['peer', '--fabric-programs', folder, '--clients', '1,501'], /from 1 to 500/],
    [['--writers', 'anyone', 'report'], /--writers is not an option of `bench report`/],
  ] as const) {
    const error = await bench.parseAsync(args, { from: 'user' }).catch((error) => error);
    t.match(error.message, message, args.join(' '));
    t.ok(error.kind === 'usage' || error.code.startsWith('commander.'), 'an error of usage');
  }
  t.strictSame(readdirSync(folder), []);
});
