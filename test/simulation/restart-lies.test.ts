/** An operator's restart with each lie of `restart-lies.ts`, and with liars that make the command wait for a minute. */
import t from 'tap';
import { SimulatedAdministrator } from './operator-restart.ts';
import { changeState, restartLies } from './restart-lies.ts';
import { startChannel } from './restart-scenario.ts';

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  for (const [index, [name, createLie]] of Object.entries(restartLies).entries()) {
    t.test(`restart, ${faultModel}: keeps each answer although an orderer ${name}`, async (t) => {
      const { scenario, administrator, answer, crashAllAndKeep, expectKept } = await startChannel(
        faultModel,
        { writers: 'listed' },
      );
      await answer(1, 'decided');
      await answer(1, 'certified');
      crashAllAndKeep(1);
      const liar = scenario.orderers[index % 2 === 0 ? 0 : 2]!;
      administrator.lies.set(liar.id, createLie(liar, scenario.clients));
      await expectKept(t);
    });
  }
}

t.test('restart: goes on if the quorum needs a liar that only pretends to vote', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('hybrid');
  killAllAndKeep(1);
  // The others see a quorum because of its status.
  for (const id of [1, 2]) administrator.lies.set(id, changeState({ hasVotingQuorum: true }));
  administrator.lies.set(0, changeState({ isRecovering: false, counter: { isReachable: true } }));
  t.match(await administrator.restart(), { next: 'restart' });
  await scenario.recover();
});

t.test('restart: stops if a liar answers for an intact orderer that is down', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('byzantine');
  killAllAndKeep(1);
  await scenario.advance(50);
  scenario.orderers[1]!.endForGood('dead');
  const second = new SimulatedAdministrator(scenario.cluster);
  second.lies.set(0, changeState({ consenter: 2 }));
  administrator.relays.set(1, (request) => second.send(0, request));
  t.match(await administrator.restart(), {
    next: 'stop',
    losses: [{ id: 2, why: /takes no part/ }],
  });
  t.equal(scenario.heightOf(2), 1);
});

t.test(
  'restart: blocks that one orderer withholds are given up only if that is accepted',
  async (t) => {
    const { scenario, administrator, killAllAndKeep } = await startChannel('byzantine');
    killAllAndKeep(0);
    // The checker knows no accepted loss.
    for (const { id } of scenario.orderers) scenario.cluster.faultyIds.add(id);
    Object.defineProperty(scenario.orderers[0], 'servedStore', { value: undefined });
    await t.rejects(administrator.restart(), /--accept-loss 1\./);
    t.match(await administrator.restart([1]), { next: 'restart' });
    await scenario.waitUntil(
      'block 1 begins an epoch',
      () => scenario.channelOf(1).config.block === 1,
    );
  },
);
