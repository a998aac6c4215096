/** Installs a counter by the steps of docs/fault-models.md, and tries to reach it as other users. */
import t from 'tap';
import { bootMachine, outputOn, skipReason, untilLogged } from '../networks/machines.ts';
import { readShellBlocks } from '../networks/manual-pages.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { readProjectFile } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const socketOf = (id: string): string => `/run/verbatim-counter/${id}/socket`;

t.test("counter unit: the orderers' units are in its group, and find its socket", async (t) => {
  for (const name of ['orderer', 'fabric-orderer']) {
    const unit = readProjectFile(`deploy/systemd/verbatim-${name}@.service`);
    t.match(unit, '\nUser=verbatim\n');
    t.match(unit, `VERBATIM_COUNTER_SOCKET=${socketOf('%i')}\n`);
  }
});

t.test(
  "counter unit: the orderer's user reaches the socket and no file, and others reach neither",
  { skip: skipReason() },
  async (t) => {
    const [host] = await makeHosts(t, 1);
    const machine = await bootMachine(t, host!, await makeTempFolder(t), { verbatim: root });
    await outputOn(
      machine,
      `ln -s /opt/verbatim/deploy/verbatim.mjs /usr/local/bin/verbatim
      for user in verbatim stranger; do useradd --system $user; done`,
    );
    const entry = await outputOn(machine, readShellBlocks('docs/fault-models.md')[0]!.script);
    const [unit, home, socket] = [
      'verbatim-counter@2',
      '/var/lib/verbatim-counter/2',
      socketOf('2'),
    ];
    await untilLogged(machine, unit, 'counter started');

    const runAs = (user: string, command: string) =>
      machine.run(`cd /; setpriv --reuid=${user} --regid=${user} --init-groups ${command}`);
    const show = `verbatim counter show --socket ${socket}`;
    t.match(await runAs('verbatim', show), { code: 0, stdout: /^\w+:\w+$/m.exec(entry)![0] });
    t.match(await runAs('stranger', show), { code: 4, stderr: 'may not open' });
    for (const command of [`cat ${home}/key.pem`, `rm -f ${socket}`])
      t.match(await runAs('verbatim', command), { code: 1, stderr: 'Permission denied' });

    await outputOn(machine, `systemctl stop ${unit}`);
    await untilLogged(machine, unit, 'Deactivated successfully');
    const asRoot = `node /opt/verbatim/out/counter/process/main.js --home ${home} --socket /run/socket`;
    t.match(await machine.run(asRoot), { code: 3, stderr: /belongs to user \d+/ });
  },
);
