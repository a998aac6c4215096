/**
 * The bounds of `latency-checker.ts` under the strategies that aim at time, in each fault model that has liars.
 * `npm run byzantine -- --costs` measures all strategies.
 */
import t from 'tap';
import { caseOf } from '../batch-run.ts';
import { runCase } from '../regression-case.ts';
import { faultModelsFor, replayArgumentsOf } from '../runs.ts';
import { describeLatencies } from '../timed-run.ts';
import type { Placement } from './placement.ts';

/** The seed of a timed run selects the writers. */
const seeds = { listed: 1n, anyone: 2n };

/** `medianFactorMax`: a closer bound than the promised one, for strategies that delay a single step. */
function testBounds(
  title: string,
  placements: readonly Placement[],
  medianFactorMax?: number,
): void {
  t.test(title, async (t) => {
    for (const kind of placements) {
      for (const faultModel of faultModelsFor(kind, 'mixed')) {
        for (const [writers, seed] of Object.entries(seeds)) {
          const run = { kind, faultModel, seed, isTimed: true };
          const timedCase = caseOf(run);
          const { failures, latencies } = await runCase(timedCase);
          t.match(
            { writers: timedCase.profile?.writers, failures: failures.join('\n') },
            { writers, failures: /^$/ },
            `${replayArgumentsOf(run)}: ${describeLatencies(latencies!)}`,
          );
          if (medianFactorMax !== undefined)
            t.ok(latencies!.medianMs <= medianFactorMax * latencies!.healthyMedianMs, 'the median');
        }
      }
    }
  });
}

testBounds(
  'attack impact: a backup that delays one step costs at most 5 times the healthy median (B9, B31, B55, B56, B57, B61, B62, B66, S4)',
  [
    'B9@backup',
    'B31@backup',
    'B55@backup',
    'B56@origin',
    'B57@backup',
    'B61@backup',
    'B62@backup',
    'B66@origin',
    'S4@origin',
  ],
  5,
);

testBounds(
  'attack impact: two backups that delay every step add at most 80 ms to the median (B63)',
  ['B63@backup+B63@backup'],
);

testBounds(
  'attack impact: a slow primary costs at most 200 ms, or is replaced (B4, B41, B58, B59, B60)',
  ['B4@primary', 'B41@primary', 'B58@primary', 'B59@primary', 'B60@primary'],
);

testBounds(
  'attack impact: so does a primary that misleads, or leaves batches out (B1, B3, B5, B6, B64, B65, S10)',
  ['B1@primary', 'B3@primary', 'B5@primary', 'B6@primary', 'B64@primary', 'B65@primary'],
);
