/** The administrator's commands with `--ssh` are killed at each of their steps, and repeated. */
import { join } from 'node:path';
import t from 'tap';
import { runWithInterruptions } from '../networks/interruptions.ts';
import { sshSkipReason } from '../networks/machines.ts';
import {
  checkouts,
  installVerbatim,
  prepareMachine,
  requireOrdering,
  Site,
} from './manual-site.ts';

/** The paths as the administrator's machine sees them. */
const variables =
  'NODE_OPTIONS=--import=/opt/verbatim/out/test/networks/kill-at-new-step.js VERBATIM_TEST_STEPS=/root/steps';

t.test('manual: commands by ssh survive interruptions', { skip: sshSkipReason() }, async (t) => {
  const site = await Site.create(t, { pages: ['docs/operations.md'], checkouts });
  const { administrator } = site;
  await installVerbatim(administrator);
  await administrator.run('export VERBATIM_HOME=~/ledger');
  const spare = site.orderer(4);
  site.orderers.delete(4);
  for (const machine of site.orderers.values()) await prepareMachine(site, machine);
  const interrupt = (command: string) =>
    runWithInterruptions(join(administrator.home, 'steps'), () =>
      administrator.run(`${variables} verbatim network ${command}`),
    );

  await interrupt('init --fault-model crash --ssh root@h1 root@h2 root@h3');
  await requireOrdering(t, site, 'after an interrupted founding');
  site.orderers.set(4, await prepareMachine(site, await site.boot(5)));
  await interrupt('add --ssh root@h5');
  await requireOrdering(t, site, 'with exactly one further orderer');
  site.orderers.set(4, await prepareMachine(site, spare));
  for (const command of [
    'move 4 --ssh root@h4',
    'attach --ssh root@h1',
    'clients copy --ssh root@h1',
    'publish',
  ])
    await interrupt(command);
  await requireOrdering(t, site, 'after an interrupted move');
});
