/** The commands with `--ssh` in the fault model `hybrid`, where each machine also makes and runs a counter. */
import t from 'tap';
import { outputOn, sshSkipReason } from '../networks/machines.ts';
import {
  administer,
  atAdministrator,
  checkouts,
  installVerbatim,
  prepareMachine,
  requireOrdering,
  Site,
} from './manual-site.ts';

t.test(
  'manual: ssh installs counters, and finishes a founding that failed',
  { skip: sshSkipReason() },
  async (t) => {
    const site = await Site.create(t, { pages: ['docs/operations.md'], checkouts });
    await installVerbatim(site.administrator);
    await site.administrator.run('export VERBATIM_HOME=~/ledger');
    for (const machine of site.orderers.values()) await prepareMachine(site, machine);
    // At the second machine, the user comes from the config, and needs sudo, whose path is that of RHEL.
    const config = 'Host 10.0.0.2\nUser admin\nRequestTTY force\nRemoteCommand tmux';
    await outputOn(site.orderer(2), 'sed -i s,/usr/local/bin:,, /etc/sudoers');
    await outputOn(
      site.orderer(4),
      "sed -i 's,NOPASSWD: ALL,NOPASSWD: /usr/local/bin/verbatim host,' /etc/sudoers",
    );
    await outputOn(site.administrator, `echo '${config}' > .ssh/config`);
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
    const addon = '/opt/verbatim/rdma-binding/build/rdma.node';
    await outputOn(site.orderer(4), `mount --bind /etc/hostname ${addon}`);
    t.match(await atAdministrator(site, 'network add --ssh root@h4'), {
      code: 1,
      stderr: /h4: .*addon does not load/,
    });
    await outputOn(site.orderer(4), `umount ${addon}`);
    t.match(await atAdministrator(site, 'network add --ssh root@h4 --transport h4:22'), {
      code: 1,
      stderr: /h4: .*:22: another program/,
    });
    t.match(
      await administer(site, 'get block latest'),
      { stdout: /"number":"0"/ },
      'no config has changed',
    );

    await administer(site, 'network move 3 --ssh admin@h4');
    t.match(await site.orderer(3).run('systemctl is-active verbatim-counter@3'), {
      stdout: /^inactive/,
    });
    await Promise.all([2, 3].map((id) => site.orderer(id).reboot()));
    const units = 'systemctl is-active verbatim-{orderer,counter}@3';
    t.match(await site.orderer(3).run(units), { stdout: /^inactive\ninactive/ }, 'after a reboot');
    site.orderers.delete(4);
    await requireOrdering(t, site, 'with the moved orderer, and one whose machine has rebooted');
  },
);
