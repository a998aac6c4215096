/** As `manual.test.ts`, for orderers that run without systemd and without TLS. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type Machine, skipReason } from '../support/machines.ts';
import { checkouts, requireOrdering, Site } from './manual-site.ts';

const skip = skipReason();

/** "Install" for a machine without systemd. */
async function startWithoutSystemd(site: Site, machine: Machine, id: number): Promise<void> {
  await machine.run('ln -sf /opt/verbatim-0.5.0/deploy/verbatim.mjs /usr/local/bin/verbatim');
  site.move(`orderer${id}.tgz`, site.administrator, machine);
  await site.pasteOn(machine, id, 'Without systemd', 2);
}

async function installGateway(t: Test, site: Site): Promise<void> {
  const { administrator } = site;
  await site.paste('systemd', 1);
  for (const { home } of site.orderers.values()) {
    const clients = join(administrator.home, 'ledger/clients.json');
    copyFileSync(clients, join(home, 'verbatim/clients.json'));
  }
  const machine = await site.boot(6);
  await site.pasteOn(machine, 2, 'Install', 1);
  for (const name of ['gateway.pem', 'gateway.token', 'genesis.block'])
    site.move(name, administrator, machine);
  await site.pasteOn(machine, 2, 'systemd', 2);
  const created = await machine.run(`
    until verbatim coordination ls /; do systemctl is-active verbatim-gateway || exit 1; sleep 0.5; done
    verbatim coordination create /greeting hello`);
  t.match(created, { code: 0 }, 'a gateway serves');
}

t.test('manual: the steps without systemd and TLS work as pasted', { skip }, async (t) => {
  const pages = ['docs/operations.md', 'docs/backup.md', 'docs/coordination-deployment.md'];
  const site = await Site.create(t, { pages, checkouts });
  await site.pasteOn(site.administrator, 2, 'Install', 1);
  await site.paste('Without systemd', 1);
  for (const [id, machine] of site.orderers) await startWithoutSystemd(site, machine, id);
  await requireOrdering(t, site, 'without systemd');

  t.match(await site.paste('Replace', 1), {
    stdout: /scp -rp .*\n.*\n +verbatim start --home verbatim\/orderer2/,
  });
  await site.paste('Without systemd', 3);
  await startWithoutSystemd(site, site.orderer(2), 2);
  await site.paste('Replace', 3);
  await requireOrdering(t, site, 'with the replaced orderer');

  for (const id of [3, 4]) await site.orderer(id).lose();
  await site.paste('Lost machines');
  for (const id of [3, 4]) {
    site.orderers.set(id, await site.boot(id));
    await startWithoutSystemd(site, site.orderer(id), id);
  }
  await requireOrdering(t, site, 'with two new orderers');

  await site.paste('Add', 1);
  const fifth = await site.boot(5);
  await startWithoutSystemd(site, fifth, 5);
  for (const position of [2, 3]) await site.paste('Add', position);
  site.orderers.set(5, fifth);
  await requireOrdering(t, site, 'with five');
  await installGateway(t, site);
  t.notMatch(site.unused.join(), 'Without systemd', 'every block was run');
});
