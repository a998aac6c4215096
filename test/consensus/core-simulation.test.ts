/**
 * Random simulations of the cores of both protocols, with Byzantine replicas. A failure contains the seed to
 * repeat it.
 */
import t, { type Test } from 'tap';
import { fastPbft, slowPbft } from './core-simulation/pbft-strategies.ts';
import { type Outcome, playRandomRun, playViewChangeRun } from './core-simulation/random-run.ts';
import { crash, hybrid } from './core-simulation/two-phase-strategies.ts';
import type { Variant } from './core-simulation/variant.ts';

/** The seeds are divided between the protocols. */
const seedCounts = [
  [slowPbft, 100],
  [fastPbft, 70],
  [hybrid, 100],
  [crash, 70],
] as const;

function playAll(t: Test, play: (seed: number, variant: Variant) => Outcome): void {
  for (const [variant, length] of seedCounts) {
    const { name, fastPath } = variant;
    const outcomes = Array.from({ length }, (_, index) => play(index + 1, variant));
    t.equal(
      outcomes.some(({ fastDecisions }) => fastDecisions > 0),
      fastPath,
      name,
    );
    t.ok(
      outcomes.some(({ fastDecisions, views }) => views > 1 && (fastDecisions > 0 || !fastPath)),
    );
    t.ok(outcomes.some(({ byzantine }) => byzantine.length > 0));
    t.ok(outcomes.every(({ decisions }) => decisions > 0));
  }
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
