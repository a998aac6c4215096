import t from 'tap';
import { findFurtherChannels } from '../../cli/channel/network-channels.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';

type Arguments = Parameters<typeof findFurtherChannels>;

t.test('further channels: one orderer is believed if it cannot be Byzantine', async (t) => {
  const home = t.testdir();
  /** Only the first of the orderers that respond has the channel. */
  const find = (name: FaultModelName, n: number, responding: number): string[] => {
    const survey = { home, config: { faultModel: faultModelOf(name, n), channel: 'main' } };
    const lists = new Map<number, object[]>([[1, [{ name: 'trade' }]]]);
    for (let id = 2; id <= responding; id++) lists.set(id, []);
    return findFurtherChannels(survey as Arguments[0], lists as Arguments[1]);
  };
  t.strictSame([find('crash', 3, 2), find('hybrid', 3, 2)], [['trade'], ['trade']]);
  t.strictSame([find('hybrid', 3, 3), find('byzantine', 4, 3)], [[], []]);
});
