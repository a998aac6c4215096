/**
 * Enumerates runs of several views about one sequence: which proposals, votes and new-views reach
 * which replica, and what Byzantine replicas claim in view-changes. With four replicas all runs,
 * with seven random ones; without the fast path and with it.
 */
import t from 'tap';
import { Random } from './core-simulation/random.ts';
import { exploreAll, playPhases } from './lockstep/enumerate.ts';
import { Lockstep } from './lockstep/lockstep.ts';
import {
  checkingPhase,
  leavingPhase,
  newViewPhase,
  proposalPhase,
  settlingPhase,
  votingPhase,
} from './lockstep/phases.ts';

const viewPhases = [proposalPhase, votingPhase, votingPhase];
const viewChangePhases = [leavingPhase, newViewPhase];

t.test(
  'lockstep: the first primary is Byzantine, and two views change, in all ways (H1 R14 R15 R20)',
  async (t) => {
    t.ok(countOutcomes(0) > 1000);
  },
);

t.test('lockstep: the next primary is Byzantine, in all ways (H2 S36 R6 R19 R23)', async (t) => {
  t.ok(countOutcomes(1) > 1000);
});

t.test('lockstep: a later primary or a backup is Byzantine, in all ways (H1 H2)', async (t) => {
  t.ok(countOutcomes(2) > 100);
  t.ok(countOutcomes(3) > 100);
});

t.test('lockstep: the fast path with each replica as the Byzantine one, in all ways', async (t) => {
  for (const byzantine of [0, 1, 2, 3]) t.ok(countOutcomes(byzantine, true) > 100);
});

/**
 * Checks that all replicas decide the same in a fault-free view after each run. Returns the number
 * of runs.
 */
function countOutcomes(byzantine: number, fastPath = false): number {
  const outcomes = exploreAll(new Lockstep({ n: 4, byzantine: [byzantine], fastPath }), [
    ...viewPhases,
    ...viewChangePhases,
    ...viewPhases,
    leavingPhase,
  ]);
  for (const outcome of outcomes)
    playPhases(
      outcome,
      fastPath ? [checkingPhase, settlingPhase] : [settlingPhase],
      ([first]) => first as never,
    );
  return outcomes.length;
}

t.test('lockstep: two of seven are Byzantine through four view changes (H1 H2)', async () => {
  const random = new Random(7);
  const viewsPhases = Array.from({ length: 4 }, () => [...viewPhases, ...viewChangePhases]).flat();
  for (let walk = 0; walk < 60; walk++) {
    const first = random.below(7);
    const byzantine = [first, (first + 1 + random.below(6)) % 7];
    const start = new Lockstep({ n: 7, byzantine, fastPath: walk >= 40 });
    playPhases(start, [...viewsPhases, leavingPhase, checkingPhase, settlingPhase], (options) =>
      random.pick(options),
    );
  }
});
