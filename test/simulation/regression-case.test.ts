/** Simulation cases: saving, shrinking, and execution in worker processes. */
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../support/seeded-random.ts';
import {
  createCase,
  failureKindOf,
  readCase,
  regressionCaseFiles,
  regressionCasesFolder,
  runCase,
  type SimulationCase,
  writeCase,
} from './regression-case.ts';
import { drawProfile } from './run-profile.ts';
import { shrink } from './shrink.ts';
import type { RunResult } from './simulate.ts';
import { WorkerPool } from './worker-pool.ts';

t.test('regression case: a saved case is the same after reading', async (t) => {
  const path = join(t.testdir(), 'case.json');
  const { seed, profile } = createCase(3n, 'byzantine');
  const incidents = drawProfile(new SeededRandom(seed, 'profile'), profile).incidents;
  const regressionCase = {
    expected: 'a fork',
    seed,
    profile: { ...profile, incidents, clocks: [1, 2.5] },
  };
  writeCase(path, regressionCase);
  t.strictSame(readCase(path), regressionCase);
});

for (const file of regressionCaseFiles()) {
  t.test(`regression case: ${file.replace('.json', '').replaceAll('-', ' ')}`, async (t) => {
    const regressionCase = readCase(join(regressionCasesFolder, file));
    const { failures } = await runCase(regressionCase);
    if (regressionCase.expected === undefined) t.strictSame(failures, []);
    else t.equal(failureKindOf(failures[0] ?? 'good'), regressionCase.expected);
  });
}

t.test('shrink: removes everything that the failure does not need', async (t) => {
  const faultRates = { crash: 0.2, cut: 0.2 };
  const byzantine = new Map([[1, 'B18']] as const);
  const failing: SimulationCase = {
    seed: 7n,
    profile: { n: 7, byzantine, safetyMs: 5000, rate: 50, faultRates },
  };
  // This run fails if there are one Byzantine orderer and two crashes at any time.
  const fakeRun = async ({ seed, profile }: SimulationCase): Promise<RunResult> => {
    const crashes = profile?.incidents?.filter(({ fault }) => fault === 'crash').length ?? 0;
    const isFailing = crashes >= 2 && profile?.byzantine?.size === 1;
    return {
      ...emptyResult,
      seed,
      failures: [isFailing ? `orderer ${crashes} forked` : 'something else'],
    };
  };
  const { profile } = await shrink(failing, fakeRun, { attemptsMax: 1000, jobs: 2 });
  t.strictSame(
    profile?.incidents?.map(({ fault }) => fault),
    ['crash', 'crash'],
  );
  t.match(profile, { n: 4, byzantine, rate: 1, safetyMs: 1 });
});

const emptyResult = {
  traceHash: '',
  enabledEvents: [],
  eventCounts: new Map(),
  blocks: 0,
  envelopes: 0,
  recoveryMs: 0,
};

t.test(
  'worker pool: a run that exits or hangs has failed, and the next runs are executed',
  async (t) => {
    const regressionCase = createCase(1n, 'calm');
    const impatientWorkers = new WorkerPool(1, 1);
    t.match(await impatientWorkers.run({ ...regressionCase, injectedBug: 'hangs' }), {
      failures: ['timeout after 1 seconds'],
    });
    impatientWorkers.close();
    const workers = new WorkerPool(1);
    t.match(await workers.run({ ...regressionCase, injectedBug: 'exits' }), {
      failures: ['worker exited with status 3'],
    });
    t.strictSame((await workers.run(regressionCase)).failures, []);
    workers.close();
  },
);
