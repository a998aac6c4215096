/** The steps with archives that earlier manuals had, and the way from such a network to the commands with `--ssh`. */
import t, { type Test } from 'tap';
import { type Machine, sshSkipReason } from '../networks/machines.ts';
import {
  administer,
  atAdministrator,
  checkouts,
  installVerbatim,
  prepareMachine,
  requireOrdering,
  Site,
} from './manual-site.ts';

const prepareService = `
  useradd --system --no-create-home --shell /usr/sbin/nologin verbatim
  install -d -m 750 -g verbatim /etc/verbatim /var/lib/verbatim
  install -m 640 -g verbatim tls.crt tls.key /etc/verbatim/
  cp /opt/verbatim/deploy/systemd/verbatim-orderer@.service /etc/systemd/system/`;

async function installArchive(site: Site, id: number, machine: Machine): Promise<void> {
  await site.administrator.run(`
    tar -czf orderer${id}.tgz -C ledger genesis.block clients.json orderers.token ca.pem orderer${id}
    rm -r ledger/orderer${id}/{key.pem,journal,ledger}`);
  site.move(`orderer${id}.tgz`, site.administrator, machine);
  await prepareMachine(site, machine);
  await machine.run(`${prepareService}
    tar -xzf orderer${id}.tgz -C /var/lib/verbatim
    chown -R verbatim: /var/lib/verbatim
    systemctl enable --now verbatim-orderer@${id}`);
}

/** The commands of each step that a command has printed. */
const stepsIn = (output: string): string[] => output.match(/(^ {5}.*\n)+/gm) ?? [];

async function replaceByHand(t: Test, site: Site, id: number, flags = ''): Promise<void> {
  const replace = await atAdministrator(site, `network replace ${id} ${flags}`);
  const [pack, unpack] = stepsIn(replace.stdout);
  t.match(replace, { code: 1, stdout: /tar -czf/ });
  await site.administrator.run(pack!);
  site.move(`orderer${id}.tgz`, site.administrator, site.orderer(id));
  await site.orderer(id).run(unpack!);
  await administer(site, `network replace ${id} ${flags}`);
}

t.test(
  'manual: a network is installed and changed by hand, and then by ssh',
  { skip: sshSkipReason() },
  async (t) => {
    const site = await Site.create(t, { pages: ['docs/operations.md'], checkouts });
    const { administrator } = site;
    await installVerbatim(administrator);
    await administrator.run('export VERBATIM_HOME=~/ledger');
    await administer(site, 'network init --fault-model crash --hosts 10.0.0.1 10.0.0.2 10.0.0.3');
    await administer(
      site,
      'network tls --certificate /etc/verbatim/tls.crt --key /etc/verbatim/tls.key --ca ca.crt',
    );
    for (const id of [1, 2, 3]) await installArchive(site, id, site.orderer(id));
    await administrator.run(
      'for i in {1..100}; do verbatim network status && break; sleep 0.5; done',
    );

    await replaceByHand(t, site, 2);

    const addresses = '--api 10.0.0.4:8001 --transport 10.0.0.4:7001';
    t.match(await atAdministrator(site, `network add ${addresses}`), { code: 1 });
    await installArchive(site, 4, site.orderer(4));
    t.match(await atAdministrator(site, 'network add'), {
      code: 1,
      stdout: /address of orderer 4/,
    });
    await Promise.all(
      [1, 2, 3].map((id) => site.orderer(id).run(`verbatim network address 4 ${addresses}`)),
    );
    await administer(site, 'network add');

    const move = 'network move 2 --ssh root@10.0.0.6';
    await administer(site, 'network settings fastPath=false strictBlocks=false');
    t.match(await atAdministrator(site, move), { code: 3, stderr: /hardened=true/ });
    for (const heading of ['The fast path', 'Strict blocks', 'Hardened channels'])
      await site.paste(heading);
    t.match(await atAdministrator(site, move), { code: 3, stderr: /network attach/ });
    await site.paste('Without ssh or systemd');
    site.orderers.set(2, await prepareMachine(site, await site.boot(6)));
    await site.orderer(2).run(prepareService);
    await administer(site, move);
    await requireOrdering(t, site, 'with the moved orderer');

    await replaceByHand(t, site, 3, '--api 10.0.0.3:8001 --transport 10.0.0.3:7001');
    t.match(
      await atAdministrator(site, 'network clients copy'),
      { code: 3, stderr: /orderers 3 .*not known/ },
      "the machine of its predecessor no longer counts as the orderer's",
    );
  },
);
