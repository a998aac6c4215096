/** The commands with `--ssh` in the fault model `hybrid`, where each machine also makes and runs a counter. */
import t from 'tap';
import {
  administer,
  atAdministrator,
  checkouts,
  installVerbatim,
  prepareMachine,
  requireOrdering,
  Site,
  skipReason,
} from './manual-site.ts';

t.test(
  'manual: ssh installs counters, and finishes a founding that failed',
  { skip: skipReason() },
  async (t) => {
    const site = await Site.create(t, { pages: ['docs/operations.md'], checkouts });
    await installVerbatim(site.administrator);
    await site.administrator.run('export VERBATIM_HOME=~/ledger');
    for (const machine of site.orderers.values()) await prepareMachine(site, machine);
    const init = 'network init --fault-model hybrid --ssh root@h1 10.0.0.2 ssh://root@h3:22';
    await site.orderer(3).run('echo VERBATIM_KEY=missing.pem >> /etc/default/verbatim');
    t.match(await atAdministrator(site, init), {
      code: 1,
      stderr: /h3:22: .*exited/,
    });
    await site.orderer(3).run('sed -i /KEY/d /etc/default/verbatim');
    await administer(site, init);
    t.match(await site.administrator.run('VERBATIM_HOME=other verbatim network init --ssh h1'), {
      code: 1,
      stderr: /h1: .*another network/,
    });

    const request = JSON.stringify({ kind: 'card', version: '9.0.0', chain: '' });
    t.match(await site.orderer(4).run(`echo '${request}' | verbatim host`), {
      stdout: /9.0.0.*same version/,
    });
    await administer(site, 'network move 3 --ssh root@h4');
    t.match(await site.orderer(3).run('systemctl is-active verbatim-counter@3'), { code: 1 });
    site.orderers.delete(4);
    await requireOrdering(t, site, 'with the counter of the moved orderer');
  },
);
