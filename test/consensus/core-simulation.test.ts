/**
 * Random simulations of the consensus core with Byzantine replicas. A failure contains the seed to
 * repeat it.
 */
import t from 'tap';
import { type Outcome, playRandomRun, playViewChangeRun } from './core-simulation/random-run.ts';

const seeds = Array.from({ length: 200 }, (_, i) => i + 1);

/** Plays all seeds without the fast path, and half of them with it. */
function playAll(
  t: { ok(value: unknown): boolean },
  play: (seed: number, fastPath: boolean) => Outcome,
): void {
  const slow = seeds.map((seed) => play(seed, false));
  const fast = seeds.slice(0, seeds.length / 2).map((seed) => play(seed, true));
  t.ok(slow.every(({ fastDecisions }) => fastDecisions === 0));
  t.ok(fast.some(({ fastDecisions, views }) => fastDecisions > 0 && views > 1));
  const outcomes = [...slow, ...fast];
  t.ok(outcomes.some(({ byzantine }) => byzantine.length > 0));
  t.ok(outcomes.some(({ views }) => views > 1));
  t.ok(outcomes.every(({ decisions }) => decisions > 0));
}

t.test(
  'core simulation: all faults combined cause no fork, and everything is ordered afterwards',
  async (t) => {
    playAll(t, playRandomRun);
  },
);

t.test(
  'core simulation: view changes after partial votes, with a Byzantine replica, cause no fork',
  async (t) => {
    playAll(t, playViewChangeRun);
  },
);
