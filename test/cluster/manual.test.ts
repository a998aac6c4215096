/**
 * Takes the shell blocks from the manual, and runs each on the machine that the text names. Between
 * them, it gives the commands the wrong conditions that they must detect.
 */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type Machine, skipReason } from '../support/machines.ts';
import {
  checkouts,
  installArchive,
  prepareMachine,
  requireOrdering,
  Site,
  withoutDrain,
} from './manual-site.ts';

const skip = skipReason();
const folder2 = '/var/lib/verbatim/orderer2';
const filesOfRoot = 'find /var/lib/verbatim -user root';

const atAdministrator = (site: Site, command: string) =>
  site.administrator.run(`verbatim ${command}`);

async function newestBlock(site: Site): Promise<string> {
  return JSON.parse((await atAdministrator(site, 'get block latest')).stdout).number;
}

async function install(t: Test, site: Site): Promise<void> {
  const { administrator, orderers } = site;
  for (const position of [1, 2, 3]) await site.paste('Install', position);
  // Pasted once more, it must not overwrite the archives, which have the only keys.
  await administrator.run(site.script('Install', 2));
  for (const [id, machine] of orderers) {
    site.move(`orderer${id}.tgz`, administrator, machine);
    await withoutDrain(machine);
  }
  await site.paste('Install', 4);
  t.match(await site.paste('Install', 5), { stdout: /block 1, index 0/ });

  const added = await atAdministrator(site, 'network clients add shop --role reader > shop.token');
  t.match(added.stderr, /no effect until .*install -o verbatim/);
  for (const { home } of orderers.values())
    copyFileSync(join(administrator.home, 'ledger/clients.json'), join(home, 'clients.json'));
  await site.paste('Install', 6);
  t.match(await administrator.run('VERBATIM_TOKEN=$(< shop.token) verbatim get block 0'), {
    code: 0,
  });
  const file = '--file /var/lib/verbatim/clients.json';
  await site.orderer(2).run(`verbatim network clients add shop --role reader --replace ${file}`);
  t.match(
    await site.orderer(2).run(filesOfRoot),
    { stdout: /^$/ },
    'a changed file keeps its owner',
  );
  await site.paste('Log rotation');
  await site.untilReady();
  t.match(await site.orderer(2).run('cat /var/log/verbatim/*'), { stdout: /ready for clients/ });
}

async function checkFolderCommands(t: Test, site: Site): Promise<void> {
  const machine = site.orderer(2);
  const all = /^(Orderer \d: 2 blocks, 0 damaged\n){4}$/;
  t.match(await atAdministrator(site, 'scrub'), { code: 0, stdout: all });
  t.match(await site.administrator.run('ls ledger/*/ledger'), { stdout: /^$/ }, 'no empty ledgers');
  const elsewhere = /run on other machines.*(systemctl|journalctl)/;
  const installed = /This machine has the orderer in .*verbatim-orderer@2/;
  const refusals = [
    ...['up', 'down', 'kill 2', 'logs'].map(
      (name) => [site.administrator, `network ${name}`, elsewhere] as const,
    ),
    [site.administrator, 'start --home ledger/orderer2', /only the model/] as const,
    ...['up', 'down', 'rekey 2'].map((name) => [machine, `network ${name}`, installed] as const),
  ];
  await Promise.all(
    refusals.map(async ([place, command, stderr]) =>
      t.match(await place.run(`verbatim ${command}`), { code: 3, stderr }, command),
    ),
  );
  t.match(await machine.run('verbatim status'), { code: 0, stdout: /^4 .* ready/m });
  const own = { code: 0, stdout: /^Orderer 2: 2 blocks, 0 damaged\n$/ };
  t.match(
    await machine.run('verbatim scrub'),
    { ...own, stderr: /other files are not checked/ },
    'running',
  );
  await machine.run('systemctl stop verbatim-orderer@2');
  t.match(await machine.run('verbatim scrub'), own, 'stopped');
  t.match(await atAdministrator(site, 'scrub'), { code: 1, stderr: /^Orderer 2 was not checked/ });
  const probe = `until verbatim probe --home ${folder2}; do sleep 0.2; done`;
  await machine.run(
    `verbatim start --home ${folder2} > start.log 2>&1 & ${probe}; kill -INT $!; wait`,
  );
  t.match(await machine.run(filesOfRoot), { stdout: /^$/ }, 'root has left no files');
  await machine.run('systemctl start verbatim-orderer@2');
  await site.untilReady();
}

async function rekey(t: Test, site: Site): Promise<void> {
  const { administrator } = site;
  const machine = site.orderer(2);
  const before = await newestBlock(site);
  await site.orderer(4).run('systemctl stop verbatim-orderer@4');
  const steps = await administrator.run(`${site.script('Replace', 1)} ls`);
  t.match(steps.stderr, /2 of 4 orderers can vote/);
  t.notMatch(steps.stdout, 'orderer2.tgz', 'a refused replacement leaves no archive to install');
  await atAdministrator(site, 'keygen other.pem > other.pub');
  t.match(await atAdministrator(site, 'network rekey 3 --public-key other.pub'), {
    code: 1,
    stderr: /Orderer 3 does not hold the new key/,
  });
  t.match(await atAdministrator(site, 'network rekey 4 --public-key other.pub'), {
    code: 1,
    stderr: /Orderer 4 does not respond/,
  });
  t.match(
    (await atAdministrator(site, 'network rekey 2')).stdout,
    `keygen ${folder2}/key.pem.next`,
  );
  await site.paste('Rekey', 1);
  site.move('orderer2.pub', machine, administrator);
  await machine.run(`chown root ${folder2}/key.pem.next`);
  t.match(await atAdministrator(site, 'network rekey 2 --public-key orderer2.pub'), {
    code: 1,
    stderr: /may not read .*key.pem.next/,
  });
  await machine.run(`chown verbatim ${folder2}/key.pem.next; mv ${folder2}/key.pem{,.away}`);
  t.match(await atAdministrator(site, 'network settings window=128'), {
    code: 1,
    stderr: /2 of 4 orderers would be sure to vote.*Orderer 2 lacks its key/,
  });
  await machine.run(`mv ${folder2}/key.pem{.away,}; rm ${folder2}/key.pem.next`);
  t.equal(await newestBlock(site), before, 'the channel was not changed');

  await site.paste('Rekey', 1);
  site.move('orderer2.pub', machine, administrator);
  for (const position of [2, 3]) await site.paste('Rekey', position);
  await site.orderer(4).run('systemctl start verbatim-orderer@4');
  await requireOrdering(t, site, 'with the new key');
}

async function replace(t: Test, site: Site): Promise<void> {
  const { stdout } = await site.paste('Replace', 1);
  const printed = stdout.replaceAll(/^ +/gm, '');
  t.ok(printed.includes(site.script('Replace', 2)), 'the command prints the steps of the page');
  t.notMatch(stdout, /scp|verbatim start|transport.addresses/);
  site.move('orderer2.tgz', site.administrator, site.orderer(2));
  for (const position of [2, 3]) await site.paste('Replace', position);
  await requireOrdering(t, site, 'with the replaced orderer');
}

async function addAndRemove(t: Test, site: Site): Promise<void> {
  await site.paste('Add', 1);
  const machine = await installArchive(site, 5);
  t.match(
    await atAdministrator(site, 'network add --api 10.0.0.6:8001 --transport 10.0.0.6:7001'),
    {
      code: 1,
      stderr: /--api 10.0.0.5:8001 .* is unfinished for orderer 5/,
    },
  );
  await site.pasteOn(site.orderer(1), 1, 'Add', 2);
  t.match(await atAdministrator(site, 'network add'), {
    code: 1,
    stdout: /do not know the address of orderer 5.*\n1. On the machines of the orderers 2, 3, 4,/,
  });
  for (const position of [2, 3]) await site.paste('Add', position);
  site.orderers.set(5, machine);
  await requireOrdering(t, site, 'with five');
  t.match(await atAdministrator(site, 'network status'), { code: 0, stdout: /^5 +ready/m });
  t.match(await site.paste('Remove', 1), { stdout: /systemctl disable --now verbatim-orderer@5/ });
  await site.paste('Remove', 2);
  site.orderers.delete(5);
}

async function move(t: Test, site: Site): Promise<void> {
  const machine = await prepareMachine(site, 6, 2);
  await site.paste('Move', 1);
  site.move('orderer2.tgz', site.orderer(2), machine);
  await site.orderer(2).lose();
  site.orderers.set(2, machine);
  for (const position of [2, 3]) await site.paste('Move', position);
  await requireOrdering(t, site, 'with the moved orderer');
}

async function loseMachines(t: Test, site: Site): Promise<void> {
  for (const id of [3, 4]) await site.orderer(id).lose();
  t.match(await site.paste('Lost machines'), { stderr: /there will be two chains/ });
  for (const id of [3, 4]) site.orderers.set(id, await installArchive(site, id));
  await requireOrdering(t, site, 'with two new orderers');
  t.match(await atAdministrator(site, 'network channels add trade'), { code: 0 });
  t.match(
    await atAdministrator(site, 'network add --api 10.0.0.7:8001 --transport 10.0.0.7:7001'),
    {
      code: 1,
      stdout: /^Orderer 6 does not respond at https:\/\/10.0.0.7:8001/,
    },
  );
}

async function backUpAndRestore(t: Test, site: Site): Promise<void> {
  const heading = 'With the systemd unit';
  const onEach = (work: (id: number, machine: Machine) => Promise<unknown>) =>
    Promise.all([...site.orderers].map(([id, machine]) => work(id, machine)));
  await onEach((id, machine) => site.pasteOn(machine, id, heading, 1));
  await site.paste(heading, 2);
  await requireOrdering(t, site, 'with one restored orderer');

  // All are restored, and one of them on a new machine.
  await onEach((id, machine) => machine.run(`systemctl stop verbatim-orderer@${id}`));
  const lost = site.orderer(3);
  await lost.lose();
  site.orderers.set(3, await prepareMachine(site, 3, 3));
  site.move('orderer3.backup', lost, site.orderer(3));
  // The last line of the block waits until the orderer is ready, and so for the restart.
  const restored = onEach((id, machine) => site.pasteOn(machine, id, heading, 2));
  const restarted = onEach((id, machine) =>
    machine.run(`until systemctl is-active verbatim-orderer@${id}; do sleep 0.2; done`),
  ).then(() => site.paste('Restart'));
  const [{ stderr }] = await Promise.all([restarted, restored]);
  t.match(stderr, /Their transactions are lost/);
  await requireOrdering(t, site, 'after all were restored');
}

t.test('manual: the steps for systemd work as pasted', { skip }, async (t) => {
  const site = await Site.create(t, { pages: ['docs/operations.md', 'docs/backup.md'], checkouts });
  await install(t, site);
  await checkFolderCommands(t, site);
  await site.paste('Channels');
  const switchOff = 'network settings fastPath=false strictBlocks=false';
  t.match(await atAdministrator(site, switchOff), { code: 0 });
  await site.paste('The fast path');
  await site.paste('Strict blocks');
  await site.paste('Hardened channels');
  await rekey(t, site);
  await replace(t, site);
  await addAndRemove(t, site);
  await move(t, site);
  await loseMachines(t, site);
  await backUpAndRestore(t, site);
  for (const [id, machine] of site.orderers) await site.pasteOn(machine, id, 'Upgrade');
  await requireOrdering(t, site, 'after the upgrade');
  t.match(await atAdministrator(site, 'verify chain'), { code: 0 });
  t.match(await atAdministrator(site, 'submit --channel trade < ca.crt'), { code: 0 });
  t.match(await atAdministrator(site, 'network settings pruning=allowed'), { code: 0 });
  await site.paste('Size a disk');
  await requireOrdering(t, site, 'with small windows');
  const unused = site.unused.filter((name) => !name.includes('Without systemd'));
  t.strictSame(unused, [], 'every other block was run');
});
