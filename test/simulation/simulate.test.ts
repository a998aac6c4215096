/** Whole orderers under random faults. `npm run sim -- --seed N --fault-model mixed` repeats one of these runs. */

import t from 'tap';
import type { Protocol } from '../../orderer/consensus/interface.ts';
import { FaultCoverage } from './fault-coverage.ts';
import { faultProfiles } from './fault-profiles.ts';
import { type InjectedBugName, injectedBugs } from './injected-bugs.ts';
import { simulatedPbft } from './pbft/simulated-pbft.ts';
import { createCase, runCase } from './regression-case.ts';
import { quietProfile } from './run-profile.ts';
import { runOf } from './runs.ts';
import { simulate } from './simulate.ts';

const seeds = Array.from({ length: 24 }, (_, i) => BigInt(i + 1));

t.test(
  'simulation: no invariant is violated under any fault, and the cluster recovers',
  async (t) => {
    const coverage = new FaultCoverage(faultProfiles.swarm.expectedEvents);
    for (const seed of seeds) {
      const { faultModel } = runOf('swarm', seed, 'mixed');
      const result = await simulate(seed, { profile: { faultModel } });
      t.strictSame(result.failures, [], `seed ${seed} in ${faultModel}`);
      coverage.add(result);
    }
    t.strictSame(coverage.missingEvents(), [], 'all expected events occurred');
  },
);

t.test('simulation: the same seed gives the same run', async (t) => {
  // In the last two runs, clients repeat envelopes whose block is not certified yet.
  for (const seed of [5n, 8n, 12n]) {
    const [first, second] = [await simulate(seed), await simulate(seed)];
    t.equal(first.traceHash, second.traceHash, `seed ${seed}`);
  }
  const hybridCase = createCase(1n, 'counters', 'hybrid');
  const [first, second] = [await runCase(hybridCase), await runCase(hybridCase)];
  t.equal(first.traceHash, second.traceHash, 'with counters');
});

t.test('simulation: overrides replace what the seed determines', async (t) => {
  const byzantine = new Map([[0, 'B18']] as const);
  const { failures, enabledEvents, eventCounts } = await simulate(1n, {
    profile: { n: 7, byzantine, faultRates: { cut: 0.1 } },
  });
  t.strictSame(failures, []);
  t.strictSame(enabledEvents, ['cut', 'B18 byzantine']);
  t.strictSame(
    ['crash', 'freeze'].filter((fault) => eventCounts.has(fault)),
    [],
  );
});

/** Executes runs with an injected bug until the checker reports this violation. */
async function isBugFound(bug: InjectedBugName, violation: RegExp): Promise<boolean> {
  for (const seed of seeds) {
    const { failures } = await simulate(seed, { injectedBug: injectedBugs[bug] });
    if (failures.some((failure) => violation.test(failure))) return true;
  }
  return false;
}

t.test('invariant checker: finds injected bugs', async (t) => {
  t.ok(await isBugFound('earlyVotes', /before its record/));
  t.ok(await isBugFound('earlyDecisions', /signed block \d+ before sequence \d+ was decided/));
  t.ok(await isBugFound('noDuplicateWindow', /repeats an envelope/));
});

t.test('simulation: runs the protocol that it is given', async (t) => {
  const { protocol } = simulatedPbft;
  const hasty: Protocol = {
    ...protocol,
    restore: (config, ...rest) => protocol.restore({ ...config, quorum: 1 }, ...rest),
  };
  const { failures } = await simulate(1n, {
    profile: quietProfile,
    protocol: { ...simulatedPbft, protocol: hasty },
  });
  t.match(failures[0], /before sequence \d+ was decided/);
});
