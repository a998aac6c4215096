/**
 * Twins tests: two processes with one identity, under many network partitions. `npm run twins` runs
 * many more.
 */

import t from 'tap';
import { fastPathMutants, loadMutatedPbft } from '../mutants/mutated-core.ts';
import { Explorer, parseSchedule } from './explorer.ts';
import { twinsPbft } from './protocols.ts';

t.test('twins: no fork with one doubled replica, in any schedule of two rounds (G2)', async (t) => {
  for (const twin of [0, 1, 2]) {
    for (const fastPath of [false, true]) {
      const explorer = new Explorer({ protocol: twinsPbft, n: 4, twins: [twin], fastPath });
      t.equal(explorer.runAll(2), 29 ** 2);
      for (let seed = 1; seed <= 50; seed++) explorer.runRandom(seed, 8);
    }
  }
});

t.test('twins: a fork is detected with more than f doubled replicas (I1)', async (t) => {
  const explorer = new Explorer({ protocol: twinsPbft, n: 4, twins: [0, 1], fastPath: false });
  const schedule = 'votes aaabbb, votes aaabbb, votes aaabbb';
  t.throws(() => explorer.replay(parseSchedule(schedule)), /decided "1 b", not "1 a"/);
});

/** For each bug: the replica that is doubled, and a schedule that shows the bug. */
const revealingSchedules = [
  ['noRuleB', 0, 'votes aaaaa, change aaaaa', /voted for "1 null" after all for "1 a"/],
  [
    'preparedAlwaysWins',
    1,
    'votes bbaba, votes ababa, change abaaa, change babba',
    /voted for "1 a" after all for "1 null"/,
  ],
  [
    'allButOneSuffice',
    2,
    'votes abbaa, votes babba, votes aabaa, votes abbba, change aaaba, votes bbbaa',
    /decided "1 null", not "1 a"/,
  ],
] as const;

t.test('twins: bugs of the fast path are detected', async (t) => {
  for (const [bug, twin, text, violation] of revealingSchedules) {
    const setup = { protocol: twinsPbft, n: 4, twins: [twin], fastPath: true };
    const { step } = await loadMutatedPbft(fastPathMutants[bug]);
    const protocol: typeof twinsPbft = { ...twinsPbft, step };
    const mutated = new Explorer({ ...setup, protocol });
    t.throws(() => mutated.replay(parseSchedule(text)), violation, bug);
    t.doesNotThrow(() => new Explorer(setup).replay(parseSchedule(text)));
  }
});
