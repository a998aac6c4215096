/**
 * Every third Byzantine strategy in one role and fault model, and each that exists only in `hybrid`.
 * `npm run byzantine` runs all strategies in all roles.
 */
import t from 'tap';
import { drawnAttacksOf } from '../fault-models.ts';
import { createCase, runCase } from '../regression-case.ts';
import { replayArgumentsOf } from '../runs.ts';
import { type Placement, singleAttackPlacements } from './placement.ts';

/** Some strategies do not find an opportunity in every run. */
const seedsMax = 8;

const [pbftAttacks, hybridAttacks] = [drawnAttacksOf('byzantine'), drawnAttacksOf('hybrid')];

for (const [i, attackName] of Object.keys({ ...pbftAttacks, ...hybridAttacks }).entries()) {
  if (i % 3 !== 0 && attackName in pbftAttacks) continue;
  const isHybrid = attackName in hybridAttacks && (i % 2 === 1 || !(attackName in pbftAttacks));
  const faultModel = isHybrid ? 'hybrid' : 'byzantine';
  const placements = singleAttackPlacements(faultModel).filter((placement) =>
    placement.startsWith(`${attackName}@`),
  );
  const kind = placements[i % placements.length]!;
  t.test(
    `byzantine strategy ${kind} in ${faultModel}: no invariant is violated, and the cluster recovers`,
    async (t) => {
      for (let seed = 1n; seed <= seedsMax; seed++) {
        const { failures, eventCounts } = await runCase(createCase(seed, kind, faultModel));
        t.strictSame(
          failures,
          [],
          `npm run sim -- ${replayArgumentsOf({ kind, seed, faultModel })}`,
        );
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
