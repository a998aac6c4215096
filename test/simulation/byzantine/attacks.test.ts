/**
 * Every third Byzantine strategy in one role. `npm run byzantine` runs all strategies in all roles.
 */
import t from 'tap';
import { attacks } from '../pbft/attacks.ts';
import { createCase, runCase } from '../regression-case.ts';
import { type Placement, singleAttackPlacements } from './placement.ts';

/** Some strategies do not find an opportunity in every run. */
const seedsMax = 8;

for (const [i, attackName] of Object.keys(attacks).entries()) {
  if (i % 3 !== 0) continue;
  const placements = singleAttackPlacements('pbft').filter((placement) =>
    placement.startsWith(`${attackName}@`),
  );
  const placement = placements[i % placements.length]!;
  t.test(
    `byzantine strategy ${placement}: no invariant is violated, and the cluster recovers`,
    async (t) => {
      for (let seed = 1n; seed <= seedsMax; seed++) {
        const { failures, eventCounts } = await runCase(createCase(seed, placement));
        t.strictSame(failures, [], `npm run sim -- --seed ${seed} --byzantine ${placement}`);
        if (eventCounts.has(`${attackName} byzantine`)) return;
      }
      t.fail('the strategy found no opportunity');
    },
  );
}

/**
 * Runs without the fast path that fail again if the fix for that strategy is removed. Few other seeds
 * do.
 */
const regressionSeeds: readonly (readonly [Placement, bigint])[] = [
  ['B39@primary', 3n],
  ['B40@primary', 3n],
  ['B42@primary', 4n],
  ['B44@backup', 9n],
];
for (const [placement, seed] of regressionSeeds) {
  t.test(`byzantine strategy ${placement}: regression with seed ${seed}`, async (t) => {
    const { profile } = createCase(seed, placement);
    const settings = { ...profile?.settings, fastPath: false };
    const { failures } = await runCase({ seed, profile: { ...profile, settings } });
    t.strictSame(failures, []);
  });
}
