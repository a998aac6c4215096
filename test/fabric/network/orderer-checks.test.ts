/** The checks before a change allow for consenters and counters that the network does not know. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { checkChange } from '../../../cli/fabric/change-consenters.ts';
import { requireSameCounters } from '../../../cli/fabric/change-fault-model.ts';
import { openChannels, replaceOrderer } from '../../../cli/fabric/change-orderers.ts';
import { prepareCounter, provideRestartCounters } from '../../../cli/fabric/counters.ts';
import { counterFolder } from '../../../cli/fabric/home.ts';
import { requireFabricQuorum } from '../../../cli/fabric/orderers.ts';
import { withImpliedSettings } from '../../../cli/network/versions.ts';
import { stopCounter } from '../../../cli/supervisor/counters.ts';
import { systemRuntime } from '../../../client/transport/system-runtime.ts';
import { createScriptedNetwork } from '../support/scripted-network.ts';

const { network, genuine, config, play, forge } = await createScriptedNetwork(t);

/** Each wait ends after its first attempt. A survey still gets its answers. */
function skipWaits(t: Test): void {
  t.capture(systemRuntime, 'now', Date.now);
  let nowMs = 0;
  t.capture(performance, 'now', () => (nowMs += 60_000));
}

t.test('quorum check: a consenter of another operator is taken to vote', async (t) => {
  skipWaits(t);
  const own = { ...network, orderers: [1, 2] };
  play({ block: (id) => (id === 2 ? undefined : genuine) });
  await t.resolves(requireFabricQuorum(own, config, config, 2));
  await t.rejects(requireFabricQuorum(own, config, config, 1), {
    message: /1 of 3 .*on the change.* 2 .*Orderer 2 .* Start the others/,
  });
});

t.test('quorum check: precedes each config update of the network', async (t) => {
  play({ block: () => genuine, state: (id) => ({ checks: [], isRecovering: id > 1 }) });
  const { access } = (await openChannels(network))[0]!;
  skipWaits(t);
  await t.rejects(
    checkChange(access, () => withImpliedSettings({ strictBlocks: false })),
    {
      message: /1 of 3 orderers can vote.*Orderer 3 is recovering/,
    },
  );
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

t.test('replace: a new orderer with another chain does not become a member', async (t) => {
  skipWaits(t);
  let updateCount = 0;
  play({
    block: () => genuine,
    state: () => ({ checks: [], height: 1, tip: 'ff' }),
    onBroadcast: () => updateCount++,
  });
  await t.rejects(replaceOrderer(network, 3), {
    kind: 'unverified',
    message: /Orderer 3 .*another block 0 .*Stop orderer 3.*keep its folder/,
  });
  t.equal(updateCount, 0);
});
