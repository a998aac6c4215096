/** The checks before a change allow for consenters and counters that the network does not know. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { openChannels } from '../../../cli/fabric/change-orderers.ts';
import { prepareCounter } from '../../../cli/fabric/counters.ts';
import { counterFolder } from '../../../cli/fabric/home.ts';
import { requireSameCounters } from '../../../cli/fabric/network-fault-model.ts';
import { requireQuorumWithout } from '../../../cli/fabric/ready-orderers.ts';
import { provideRestartCounters } from '../../../cli/fabric/restart-counters.ts';
import { stopCounter } from '../../../cli/supervisor/counters.ts';
import { createScriptedNetwork } from '../support/scripted-network.ts';

const { network, genuine, config, play, forge } = await createScriptedNetwork(t);

t.test('quorum check: a consenter of another operator is taken to vote', async (t) => {
  const { access } = (await openChannels(network))[0]!;
  const own = { ...network, orderers: [1, 2] };
  for (const change of ['replaced', 'removed'] as const) {
    play({ block: (id) => (id === 2 ? undefined : genuine) });
    await t.resolves(requireQuorumWithout(own, 2, access, change));
    await t.rejects(requireQuorumWithout(own, 1, access, change), {
      message: /1 of the other orderers can vote, and the quorum is 2. Start the others/,
    });
  }
});

t.test('counter check: orderers may differ in an instance, but not in a key', async (t) => {
  const other = await prepareCounter(join(network.home, 'other'), 'mychannel', network);
  play({ block: (id) => (id === 3 ? forge('instance', other.instance) : genuine) });
  await t.resolves(requireSameCounters(network, config));
  play({ block: (id) => (id === 3 ? forge('key', other.key) : genuine) });
  await t.rejects(requireSameCounters(network, config), { message: /disagree.*127.0.0.3/ });
});

t.test('counter check: an orderer that is no consenter is not asked', async (t) => {
  play({ block: () => genuine });
  const larger = { ...network, orderers: [1, 2, 3, 4], hosts: [...network.hosts!, '127.0.0.4'] };
  await t.resolves(requireSameCounters(larger, config));
});

t.test('restart: a counter that runs from another folder is not created again', async (t) => {
  const folder = counterFolder(network.home, 1);
  rmSync(folder, { recursive: true });
  t.teardown(() => stopCounter(folder));
  play({
    block: () => genuine,
    state: (id) => ({
      consenter: id,
      faultModel: config.faultModel,
      counter: { isReachable: true },
    }),
  });
  t.equal((await provideRestartCounters(network, [1], 'mychannel')).size, 0);
  t.notOk(existsSync(folder));
});
