import t from 'tap';
import { withPresentCounters } from '../../cli/channel/counters.ts';
import { changeState } from '../simulation/restart-lies.ts';
import { startChannel } from '../simulation/restart-scenario.ts';

t.test('restart: goes on if no more orderers lack their counters than may lie', async (t) => {
  const { administrator, killAllAndKeep } = await startChannel('hybrid');
  killAllAndKeep(1);
  const { config, members } = await administrator.findStoppedChannel();
  const { consenters } = config;
  const choose = (named = new Map()) =>
    administrator.during(withPresentCounters(consenters, named, members, [], 1));
  const showOtherCounter = changeState({ counter: members[2]!.state.counter! });
  administrator.lies.set(0, showOtherCounter);
  t.equal((await choose())[0]!.counter, consenters[0]!.counter);
  await t.rejects(choose(new Map([[1, consenters[1]!.counter]])), /Orderer 1/, 'a wrong --counter');
  administrator.lies.set(1, showOtherCounter);
  await t.rejects(choose(), /Orderer 1.*Orderer 2/s);
});
