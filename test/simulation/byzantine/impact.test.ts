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

function testBounds(title: string, placements: readonly Placement[]): void {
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
        }
      }
    }
  });
}

testBounds(
  'attack impact: a faulty backup costs at most 5 times the healthy median (B9, B31, B55, B56, B57, S4)',
  ['B9@backup', 'B31@backup', 'B55@backup', 'B56@origin', 'B57@backup', 'S4@origin'],
);

testBounds(
  'attack impact: a slow primary costs at most 200 ms, or is replaced (B4, B41, B58, B59, B60)',
  ['B4@primary', 'B41@primary', 'B58@primary', 'B59@primary', 'B60@primary'],
);

testBounds(
  'attack impact: so does a primary that misleads, or leaves batches out (B1, B3, B5, B6, S10)',
  ['B1@primary', 'B3@primary', 'B5@primary', 'B6@primary'],
);
