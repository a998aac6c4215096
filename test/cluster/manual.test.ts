/**
 * Takes the shell blocks from the manual, and runs each on the machine that the text names. Between
 * them, it gives the commands the wrong conditions that they must detect.
 */

import t, { type Test } from 'tap';
import { advisedLine } from '../networks/advice.ts';
import {
  type Machine,
  outputOn,
  serveSsh,
  sshSkipReason,
  untilLogged,
} from '../networks/machines.ts';
import { findMissing, isForGateways, readAlerts } from '../networks/monitoring-queries.ts';
import {
  administer,
  atAdministrator,
  checkouts,
  installVerbatim,
  prepareMachine,
  requireOrdering,
  Site,
} from './manual-site.ts';

const skip = sshSkipReason('logrotate');
const folder2 = '/var/lib/verbatim/orderer2';
const filesOfRoot = 'find /var/lib/verbatim -user root';

async function newestBlock(site: Site): Promise<string> {
  return JSON.parse((await atAdministrator(site, 'get block latest')).stdout).number;
}

async function install(t: Test, site: Site): Promise<void> {
  const { administrator, orderers } = site;
  await site.pasteOn(administrator, 2, 'Install', 1);
  for (const id of [1, 2]) await prepareMachine(site, site.orderer(id));
  await serveSsh(site.orderer(3), administrator);
  t.match(await atAdministrator(site, 'network init --ssh root@h1 root@h2 root@h3 root@h4'), {
    code: 3,
    stderr: /^root@h3 cannot run.*\nssh .*root@h4: .*refused/,
  });
  await installVerbatim(site.orderer(3));
  await site.orderer(3).run('echo VERBATIM_DRAIN_SECONDS=0 > /etc/default/verbatim');
  await prepareMachine(site, site.orderer(4));
  t.match(await site.paste('Install', 2), { stdout: /block 1, index 0/ });

  await site.paste('Clients');
  const ask = (id: number) =>
    `curl -so /dev/null -w '%{http_code} ' --cacert ledger/ca.pem -H "Authorization: Bearer $(< prometheus.token)" https://h${id}:8101/metrics`;
  const askAll = async () =>
    (await administrator.run([...orderers.keys()].map(ask).join(';'))).stdout;
  t.equal(await askAll(), '200 200 200 200 ');
  await administer(site, 'network clients remove prometheus');
  t.equal(await askAll(), '401 401 401 401 ');
  const file = '--file /var/lib/verbatim/clients.json';
  await site.orderer(2).run(`verbatim network clients add shop --role reader ${file}`);
  t.match(
    await site.orderer(2).run(filesOfRoot),
    { stdout: /^$/ },
    'a changed file keeps its owner',
  );
}

async function rotateLog(t: Test, site: Site): Promise<void> {
  const machine = site.orderer(2);
  await site.paste('Log rotation');
  await site.untilReady();
  t.match(await machine.run('cat /var/log/verbatim/*'), { stdout: /ready for clients/ });
  const rotate = 'logrotate --force /etc/logrotate.d/verbatim';
  // The first signal finds the file that systemd has created, and the others one of logrotate.
  for (const command of ['systemctl kill --signal=HUP verbatim-orderer@2', rotate, rotate]) {
    const result = await machine.run(`set -e; ${command}
      until grep 'opened again' /var/log/verbatim/orderer2.log; do sleep 0.05; done`);
    t.match(result, { code: 0, stdout: /log opened again/, stderr: /^$/ }, command);
  }
  const files = 'orderer2.log\norderer2.log.1\norderer2.log.2.gz\n';
  t.equal(await outputOn(machine, 'ls /var/log/verbatim'), files, 'the log is rotated');
}

async function checkFolderCommands(t: Test, site: Site): Promise<void> {
  const machine = site.orderer(2);
  const all = /^(Orderer \d: 2 blocks, 0 damaged\n){4}$/;
  t.match(await atAdministrator(site, 'scrub'), { code: 0, stdout: all });
  t.match(await site.administrator.run('ls ledger/*/ledger'), { stdout: /^$/ }, 'no empty ledgers');
  const elsewhere = /other machines.*(systemctl|journalctl)/;
  const installed = /This machine .*verbatim-orderer@2/;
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
  await machine.run(await advisedLine(() => atAdministrator(site, 'status'), 'systemctl start'));
  await site.untilReady();
}

async function rekey(t: Test, site: Site): Promise<void> {
  const { administrator } = site;
  const machine = site.orderer(2);
  const before = await newestBlock(site);
  await site.orderer(4).run('systemctl stop verbatim-orderer@4');
  t.match((await administrator.run(site.script('Replace', 1))).stderr, /2 of 4/);
  await atAdministrator(site, 'keygen other.pem > other.pub');
  t.match(await atAdministrator(site, 'network rekey 3 --public-key other.pub'), {
    code: 1,
    stderr: /Orderer 3 .*new key/,
  });
  t.match(await atAdministrator(site, 'network rekey 4 --public-key other.pub'), {
    code: 1,
    stderr: /Orderer 4 does not respond/,
  });
  await machine.run(`verbatim keygen ${folder2}/key.pem.next > orderer2.pub`);
  site.move('orderer2.pub', machine, administrator);
  await machine.run(`chown root ${folder2}/key.pem.next`);
  t.match(await atAdministrator(site, 'network rekey 2 --public-key orderer2.pub'), {
    code: 1,
    stderr: /may not read .*key.pem.next/,
  });
  await machine.run(`chown verbatim ${folder2}/key.pem.next; mv ${folder2}/key.pem{,.away}`);
  t.match(await atAdministrator(site, 'network settings window=128'), {
    code: 1,
    stderr: /2 of 4 .*Orderer 2 .*key/,
  });
  await machine.run(`mv ${folder2}/key.pem{.away,}; rm ${folder2}/key.pem.next`);
  t.equal(await newestBlock(site), before, 'the channel was not changed');

  await site.paste('Rekey');
  await site.orderer(4).run('systemctl start verbatim-orderer@4');
  await site.untilReady();
}

async function replace(t: Test, site: Site): Promise<void> {
  t.match(await atAdministrator(site, 'network replace 2 --ssh root@h3'), {
    code: 1,
    stderr: /root@h3: .*orderer 3/,
  });
  await site.paste('Replace');
}

async function addAndRemove(t: Test, site: Site): Promise<Machine> {
  const machine = await prepareMachine(site, await site.boot(5));
  // The first run is killed when the new orderer has started, and is no member yet.
  await site.administrator.run(`${site.script('Add', 1).trim()} 2> add.log &
    until grep -qs 'runs on' add.log; do kill -0 $! || break; sleep 0.05; done; kill -KILL $!`);
  t.match(await atAdministrator(site, 'network add --ssh root@h6'), {
    code: 1,
    stderr: /h5.*unfinished.*orderer 5/,
  });
  await site.paste('Add');
  t.match(await site.paste('Add'), { stdout: /Orderer 5 is at .* already/ });
  site.orderers.set(5, machine);
  await requireOrdering(t, site, 'with five');
  await site.paste('Remove');
  site.orderers.delete(5);
  t.match(await machine.run('systemctl is-active verbatim-orderer@5'), { stdout: /^inactive/ });
  return machine;
}

async function installGateway(t: Test, site: Site, machine: Machine): Promise<void> {
  await site.paste('systemd', 1);
  for (const name of ['gateway.pem', 'gateway.token', 'genesis.block', 'ca.pem'])
    site.move(name, site.administrator, machine);
  await site.pasteOn(machine, 2, 'systemd', 2);
  const created = await machine.run(`
    until verbatim coordination ls /; do systemctl is-active verbatim-gateway || exit 1; sleep 0.5; done
    verbatim coordination create /greeting hello`);
  t.match(created, { code: 0 }, 'a gateway serves');

  const metrics = await outputOn(machine, 'curl -sSf localhost:9181/metrics');
  // This one has a value only with TLS for clients.
  const expiry = 'verbatim_gateway_certificate_expiry_timestamp_seconds';
  t.match(metrics, `# TYPE ${expiry} `);
  const series = [...metrics.match(/^verbatim_\S+/gm)!, expiry];
  for (const { expr, annotations } of readAlerts().filter(isForGateways))
    t.strictSame(findMissing(expr, annotations.summary, series), [], expr);
  await outputOn(machine, 'systemctl stop verbatim-gateway');
  await untilLogged(machine, 'verbatim-gateway', 'Deactivated successfully');
  await machine.lose();
}

async function move(t: Test, site: Site): Promise<void> {
  const earlier = site.orderer(2);
  site.orderers.set(2, await prepareMachine(site, await site.boot(6)));
  await site.paste('Move');
  t.match(await earlier.run('systemctl is-active verbatim-orderer@2'), { stdout: /^inactive/ });
  await requireOrdering(t, site, 'with the moved orderer');
}

async function loseMachine(site: Site, id: number): Promise<Machine> {
  const lost = site.orderer(id);
  await lost.lose();
  site.orderers.set(id, await prepareMachine(site, await site.boot(id)));
  return lost;
}

async function loseMachines(t: Test, site: Site): Promise<void> {
  for (const id of [3, 4]) await loseMachine(site, id);
  t.match(await site.paste('Lost machines'), { stderr: /two chains/ });
  await requireOrdering(t, site, 'with two new orderers');
}

/** Compares the files with private keys on all machines. */
async function checkKeys(t: Test, site: Site): Promise<void> {
  const list = async (machine: Machine, folder: string) =>
    (await machine.run(`grep -rl 'PRIVATE KEY' ${folder} | sort | xargs sha256sum`)).stdout;
  const own = await list(site.administrator, 'ledger');
  t.strictSame(own.match(/(?<=ledger\/).+/g), ['admin/ca.key', 'admin/key.pem', 'client/key.pem']);
  const others = await Promise.all(
    [...site.orderers.values()].map((machine) => list(machine, '/var/lib')),
  );
  const hashes = [own, ...others].join('').match(/^\w+/gm)!;
  t.strictSame([hashes.length, new Set(hashes).size], [11, 11], 'each key is on one machine');
}

async function backUpAndRestore(t: Test, site: Site): Promise<void> {
  const heading = 'With the systemd unit';
  const onEach = (work: (id: number, machine: Machine) => Promise<unknown>) =>
    Promise.all([...site.orderers].map(([id, machine]) => work(id, machine)));
  await onEach((id, machine) => site.pasteOn(machine, id, heading, 1));
  for (const position of [2, 3]) await site.paste(heading, position);
  await requireOrdering(t, site, 'with one restored orderer');

  // All are restored, and one of them on a new machine.
  await onEach((id, machine) => machine.run(`systemctl stop verbatim-orderer@${id}`));
  site.move('orderer3.backup', await loseMachine(site, 3), site.orderer(3));
  await onEach((id, machine) => site.pasteOn(machine, id, heading, 2));
  await site.paste('Without ssh or systemd');
  const { stderr } = await site.paste('Chain restart');
  t.match(stderr, /Their transactions are lost/);
  await requireOrdering(t, site, 'after all were restored');
}

t.test('manual: the steps for one owner work as pasted', { skip }, async (t) => {
  const pages = ['docs/operations.md', 'docs/backup.md', 'docs/coordination-deployment.md'];
  const site = await Site.create(t, { pages, checkouts });
  await install(t, site);
  await rotateLog(t, site);
  await checkFolderCommands(t, site);
  await site.paste('Channels');
  await rekey(t, site);
  await replace(t, site);
  const spare = await addAndRemove(t, site);
  // The unit waits 5 s before it starts the orderer again, so the gateway is installed meanwhile.
  await outputOn(site.orderer(3), 'systemctl kill --signal=KILL verbatim-orderer@3');
  await installGateway(t, site, spare);
  await untilLogged(site.orderer(3), 'verbatim-orderer@3', 'restart counter is at 1');
  await site.untilReady();
  await backUpAndRestore(t, site);
  await move(t, site);
  await loseMachines(t, site);
  await checkKeys(t, site);
  for (const [id, machine] of site.orderers) await site.pasteOn(machine, id, 'Upgrade');
  await requireOrdering(t, site, 'after the upgrade');
  t.match(await atAdministrator(site, 'verify chain'), { code: 0 });
  t.match(await atAdministrator(site, 'submit --channel trade < ca.crt'), { code: 0 });
  await site.paste('Pruning');
  const limited = await atAdministrator(site, 'network limit 0.5');
  t.match(limited, {
    code: 0,
    stdout: /trade keeps.*\n.* 0.5 GB/,
  });
  await requireOrdering(t, site, 'with small windows');
  // `manual-by-hand.test.ts` has the settings of an upgraded network.
  const unused = site.unused.filter((name) => !/coordination|fast path|Strict|Hardened/.test(name));
  t.strictSame(unused, [], 'every other block was run');
});
