/** All mutants, by the promise that each breaks, and the sample of them that CI runs. */

import type { SeededRandom } from '../support/seeded-random.ts';
import { answeredStays } from './answered-stays.ts';
import { boundedCost } from './bounded-cost.ts';
import { consortium } from './consortium.ts';
import type { Mutant } from './mutant.ts';
import { noFork } from './no-fork.ts';
import { orderedOnce } from './ordered-once.ts';
import { progress } from './progress.ts';
import { rights } from './rights.ts';
import { trueAnswers } from './true-answers.ts';
import { verification } from './verification.ts';

export const mutantsByPromise: readonly (readonly Mutant[])[] = [
  noFork,
  answeredStays,
  orderedOnce,
  trueAnswers,
  progress,
  boundedCost,
  consortium,
  verification,
  rights,
];

export const allMutants: readonly Mutant[] = mutantsByPromise.flat();

/** Draws from the promises in turn, so that a small sample has a mutant of each. */
export function drawSample(
  mutants: readonly Mutant[],
  count: number,
  random: SeededRandom,
): Mutant[] {
  const shuffled = mutants
    .map((mutant) => ({ mutant, key: random.next() }))
    .sort((a, b) => a.key - b.key)
    .map(({ mutant }) => mutant);
  return mutantsByPromise
    .flatMap((ofPromise) =>
      shuffled
        .filter((mutant) => ofPromise.includes(mutant))
        .map((mutant, turn) => ({ mutant, turn })),
    )
    .sort((a, b) => a.turn - b.turn || shuffled.indexOf(a.mutant) - shuffled.indexOf(b.mutant))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}
