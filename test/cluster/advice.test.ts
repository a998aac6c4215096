/** Operators on a bad day do only what `status` says, and their networks order again. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { channelFolder, ordererFolder } from '../../cli/fabric/home.ts';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { listOrdererFolders } from '../../cli/machine/orderer-folder.ts';
import { findRunningPid } from '../../cli/machine/processes.ts';
import { restUrl } from '../../cli/network/fabric-files.ts';
import { startNetwork as startFabricNetwork } from '../fabric/support/cli-network.ts';
import { advised } from '../networks/advice.ts';
import { verbatim } from '../networks/command-line.ts';
import { foundConsortium, type Server, untilReady } from '../networks/consortium.ts';
import { skipReason } from '../networks/machines.ts';
import { reservePlace } from '../networks/network.ts';
import { until } from '../support/until.ts';

/** The arguments of an advised command, with values in place of its placeholders and example files. */
const filled = (args: readonly string[], values: Readonly<Record<string, string>>): string[] =>
  args.map((each) => values[each] ?? each);

t.jobs = 2;

t.test('advice: an owner loses a process, a disk, and then two journals', async (t) => {
  const { home, environment } = await reservePlace(t);
  const run = (...args: string[]) => verbatim(args, environment, 'data');
  const status = () => run('status');
  async function follow(args: string[]): Promise<void> {
    t.match(await run(...args), { code: 0 }, args.join(' '));
    await until(async () => /4 of 4 orderers say .*\n$/.test((await status()).stdout));
    t.match(await run('submit'), { code: 0 });
  }
  await follow(['network', 'up']);

  await run('network', 'settings', 'hardened=false');
  await follow(await advised(status, 'network settings'));

  await run('network', 'kill', '2');
  await follow(await advised(status, 'network up'));

  const pid = findRunningPid(pidFileIn(join(home, 'orderer4')))!;
  rmSync(join(home, 'orderer4'), { recursive: true });
  mkdirSync(join(home, 'orderer4'));
  t.match((await status()).stdout, /Orderer 4 is still running.*\nNext step: end the process/);
  process.kill(pid, 'SIGKILL');
  await follow(await advised(status, 'network replace'));

  await run('network', 'down');
  for (const id of [1, 2]) rmSync(join(home, `orderer${id}/journal`), { recursive: true });
  await run(...(await advised(() => run('network', 'status'), 'network up')));
  await follow(await advised(status, 'network restart'));
});

t.test('advice: a disk is nearly full', { skip: skipReason() }, async (t) => {
  const { folder, environment } = await reservePlace(t);
  // The small disk exists only in the mount namespace of this shell, which ends with its input.
  const script = 'mount -t tmpfs -o size=2g tmpfs "$0" && echo mounted && cat';
  const holder = spawn('unshare', ['--mount', 'sh', '-c', script, folder]);
  await once(holder.stdout, 'data');
  const inside = ['nsenter', `--mount=/proc/${holder.pid}/ns/mnt`];
  const run = (...args: string[]) => verbatim(args, environment, 'data', inside);
  t.teardown(() => run('network', 'down').then(() => holder.stdin.end()));
  t.match(await run('network', 'up', '--orderers', '1'), { code: 0 });
  // About 15 MB stay free. With less than one file of the journal, no advice can keep the orderer running.
  const shrink = `fallocate -l 400M "$0/filler" && mount -o remount,size=$(($(du -sk "$0" | cut -f1) * 103 / 100))k "$0"`;
  await once(spawn(inside[0]!, [inside[1]!, 'sh', '-c', shrink, folder]), 'exit');

  const limit = filled(await advised(() => run('status'), 'network limit'), {
    '<gigabytes>': '0.1',
  });
  t.match(await run(...limit), { code: 0, stdout: 'at most 0.1 GB' });
  // The journal begins a smaller file after the new config.
  for (const _ of [1, 2]) t.match(await run('submit'), { code: 0 });
});

t.test("advice: Fabric's operator loses a process, a disk, and journals", async (t) => {
  const { home, network, run, fabric, submit } = await startFabricNetwork(t);
  const status = () => fabric('status');
  async function follow(args: string[], ...consent: string[]): Promise<void> {
    t.match(await run(...args, ...consent), { code: 0 }, args.join(' '));
    await until(async () => /4 of 4 orderers say .*\n$/.test((await status()).stdout));
    t.match(await submit(1), /^block/);
  }
  async function lose(id: number): Promise<void> {
    await fabric('kill', `${id}`);
    rmSync(ordererFolder(home, id), { recursive: true });
  }
  async function loseJournals(): Promise<void> {
    await fabric('down');
    for (const id of [1, 2])
      rmSync(join(channelFolder(home, id, 'mychannel'), 'journal'), { recursive: true });
    await fabric('up');
  }
  const consent = ['--yes', '--without-peers'];

  await fabric('kill', '2');
  await follow(await advised(status, 'fabric network up'));

  await run('fabric', 'orderer', 'hardened', 'false');
  await follow(await advised(status, 'fabric orderer hardened'));

  // As an earlier version has left it.
  mkdirSync(join(home, 'client'));
  writeFileSync(join(home, 'client/token'), 'vbt_earlier');
  await fabric('access', 'clients');
  const VERBATIM_API = network.orderers.map((id) => restUrl(network, id)).join();
  const restStatus = () => verbatim(['status'], { VERBATIM_HOME: home, VERBATIM_API });
  await follow(await advised(restStatus, 'fabric network clients renew'));

  await lose(4);
  await follow(await advised(status, 'fabric orderer replace'));

  await loseJournals();
  await follow(await advised(status, 'fabric network restart'), ...consent);

  await loseJournals();
  await lose(4);
  const restart = await advised(status, 'fabric network restart --without');
  t.match(await run(...restart, ...consent), { code: 0, stdout: /config block/ });
  t.match(await submit(1), /^block/);
});

t.test('advice: members lose a process, a server, and then two journals', async (t) => {
  const { folder, servers, addServer, agree } = await foundConsortium(t);
  const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
  const status = () => alpha.run(['status']);
  const anchor = join(folder, 'main.anchor');
  writeFileSync(anchor, await alpha.require(['get', 'anchor']));
  async function loseJournals(channel: string): Promise<void> {
    for (const server of [gamma, delta]) {
      await server.kill();
      rmSync(join(listOrdererFolders(server.home)[0]!, channel, 'journal'), { recursive: true });
    }
    await Promise.all([gamma, delta].map((server) => server.run(['consortium', 'join'])));
  }

  await gamma.kill();
  await gamma.require(await advised(status, 'consortium join'));
  await untilReady(alpha, 4);

  await beta.kill();
  const moved = await addServer('beta', beta.key);
  rmSync(moved.home, { recursive: true });
  const move = await advised(status, 'consortium move');
  await moved.require([
    ...filled(move, { '<host>': '127.0.0.1', '<file>': anchor }),
    ...['--api-port', `${moved.apiPort}`, '--transport-port', `${moved.transportPort}`],
    ...['--key', beta.key],
  ]);
  await untilReady(alpha, 4);

  await loseJournals('.');
  const p = join(folder, 'p');
  writeFileSync(p, await alpha.require(await advised(status, 'consortium propose restart')));
  // From here on, the output of each command names the next member and its command.
  const members = [alpha, moved, gamma, delta];
  let turn = 0;
  while (!/members sign it/.test(await members[turn % 4]!.require(['restart', p, '--yes'])))
    t.ok(++turn < 12);
  const last = members[turn % 4]!;
  const again = await advised(() => last.run(['status']), 'consortium restart p');
  t.match(
    await last.require([...filled(again, { p }), '--yes']),
    /members sign it/,
    'a member that lost the thread',
  );
  for (const server of members) await server.run(['approve', p, '--yes', '--key', server.key]);
  for (const server of members) await server.run(['apply', p]);
  await untilReady(alpha, 4);
  t.match(await alpha.require(['submit'], 'data'), /block/);

  await alpha.require(['apply', await agree(['channel', 'trade'], [alpha, moved, gamma])]);
  await loseJournals('channels/trade');
  const inTrade = await advised(status, 'status --channel');
  await advised(() => alpha.run(inTrade), 'consortium propose restart');
});
