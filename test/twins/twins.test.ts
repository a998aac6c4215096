/**
 * Twins tests: two processes with one identity, under many network partitions. `npm run twins` runs
 * many more.
 */

import t from 'tap';
import { Explorer, parseSchedule } from './explorer.ts';
import { twinsPbft } from './protocols.ts';

t.test('twins: no fork with one doubled replica, in any schedule of two rounds (G2)', async (t) => {
  for (const twin of [0, 1, 2]) {
    const explorer = new Explorer(twinsPbft, 4, [twin]);
    t.equal(explorer.runAll(2), 29 ** 2);
    for (let seed = 1; seed <= 100; seed++) explorer.runRandom(seed, 8);
  }
});

t.test('twins: a fork is detected with more than f doubled replicas (I1)', async (t) => {
  const explorer = new Explorer(twinsPbft, 4, [0, 1]);
  const schedule =
    'votes abbaaa, votes aababa, votes bbaaba, change babaaa, votes ababba, votes ababba';
  t.throws(() => explorer.replay(parseSchedule(schedule)), /decided "1 null", not "1 a"/);
});
