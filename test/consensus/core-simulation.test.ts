/**
 * Random simulations of the consensus core with Byzantine replicas. A failure contains the seed to
 * repeat it.
 */
import t from 'tap';
import { fastPbft, slowPbft } from './core-simulation/pbft-strategies.ts';
import { type Outcome, playRandomRun, playViewChangeRun } from './core-simulation/random-run.ts';
import type { Variant } from './core-simulation/variant.ts';

const seeds = Array.from({ length: 200 }, (_, i) => i + 1);

/** Plays all seeds without the fast path, and half of them with it. */
function playAll(
  t: { ok(value: unknown): boolean },
  play: (seed: number, variant: Variant) => Outcome,
): void {
  const slow = seeds.map((seed) => play(seed, slowPbft));
  const fast = seeds.slice(0, seeds.length / 2).map((seed) => play(seed, fastPbft));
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
