/**
 * Twins tests: two processes with one identity, under many network partitions. `npm run twins` runs
 * many more.
 */

import t from 'tap';
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import { twoPhase } from '../../orderer/consensus/two-phase/two-phase.ts';
import { type Equivocation, EquivocationDetector } from '../../orderer/evidence/equivocation.ts';
import { verifyReport } from '../consensus/core-simulation/simulated-counters.ts';
import { fastPathMutants, loadMutatedPbft } from '../mutants/mutated-core.ts';
import { createCluster } from './cluster.ts';
import { Explorer, parseSchedule } from './explorer.ts';
import { protocols, twinsPbft, twinsTwoPhase } from './protocols.ts';
import { playRound } from './rounds.ts';

t.test('twins: no fork with one doubled replica, in any schedule of two rounds (G2)', async (t) => {
  for (const twin of [0, 1, 2]) {
    for (const fastPath of [false, true]) {
      const explorer = new Explorer({ protocol: twinsPbft, n: 4, twins: [twin], fastPath });
      t.equal(explorer.runAll(2), 29 ** 2);
      for (let seed = 1; seed <= 25; seed++) explorer.runRandom(seed, 8);
    }
  }
});

t.test('twins: a fork is detected with more than f doubled replicas (I1)', async (t) => {
  const explorer = new Explorer({ protocol: twinsPbft, n: 4, twins: [0, 1], fastPath: false });
  const schedule = 'votes aaabbb, votes aaabbb, votes aaabbb';
  t.throws(() => explorer.replay(parseSchedule(schedule)), /decided "1 b", not "1 a"/);
});

t.test(
  'twins: no fork if the twins share one counter, in any schedule of two rounds',
  async (t) => {
    for (const twin of [0, 1, 2]) {
      const explorer = new Explorer({ protocol: protocols.hybrid, n: 3, twins: [twin] });
      t.equal(explorer.runAll(2), 16 ** 2);
      for (let seed = 1; seed <= 25; seed++) explorer.runRandom(seed, 8);
    }
  },
);

t.test('twins: no fork in the fault model crash, under partitions and restarts', async (t) => {
  const explorer = new Explorer({ protocol: protocols.crash, n: 3, twins: [] });
  t.equal(explorer.runAll(3), 12 ** 3);
  for (let seed = 1; seed <= 75; seed++) explorer.runRandom(seed, 8);
});

/** Each twin of the primary reaches one backup. */
const splitSchedule = parseSchedule('votes aabb, votes aabb');

t.test('twins: with a copy of the counter each, they fork the chain (R63)', async (t) => {
  const setup = { protocol: protocols.hybrid, n: 3, twins: [0] };
  const explorer = new Explorer({ ...setup, areCountersCopied: true });
  t.throws(() => explorer.replay(splitSchedule), /decided "1 b", not "1 a"/);
  t.doesNotThrow(() => new Explorer(setup).replay(splitSchedule));
});

t.test('twins: a fork by a copied counter yields evidence against its replica', async (t) => {
  const replicas = [0, 1, 2];
  const keys = replicas.map(
    (replica) =>
      ({ verify: (signed, signature) => verifyReport(replica, signed, signature) }) as PublicKey,
  );
  const found: (Equivocation | undefined)[] = [];
  const frames: [number, Uint8Array][] = [];
  const detectors = replicas.map(
    (self) =>
      new EquivocationDetector(
        keys,
        twoPhase.statementsMax,
        {
          areOfEpoch: () => true,
          onEquivocation: (equivocation) => {
            found[self] = equivocation;
          },
          broadcast: (frame) => frames.push([self, frame]),
        },
        keys,
      ),
  );
  // As in an orderer, the detector sees each report that the core verifies. The twins keep quiet.
  const protocol = twinsTwoPhase('hybrid', (self) => (signer, signed, signature) => {
    if (self !== 0) detectors[self]!.observe(signer, signed, signature);
    return verifyReport(signer, signed, signature);
  });
  const cluster = createCluster({ protocol, n: 3, twins: [0], areCountersCopied: true });
  t.throws(() => playRound(cluster, splitSchedule[0]!), /fork/);
  t.equal(found.length, 0);
  // The correct replicas reach each other again, and no twin.
  playRound(cluster, { kind: 'votes', groups: 'abba' });
  for (const [from, frame] of frames) detectors[3 - from]!.onStatementFrame(from, frame);
  t.match(found.slice(1), [
    { orderer: 0, kind: 'report' },
    { orderer: 0, kind: 'report' },
  ]);
});

/** For each bug: the replica that is doubled, and a schedule that shows the bug. */
const revealingSchedules = [
  ['noRuleB', 0, 'votes aaaaa, change aaaaa', /voted for "1 null" after all for "1 a"/],
  [
    'preparedAlwaysWins',
    1,
    'votes bbaba, votes ababa, change abaaa, change babba',
    /voted for "1 a" after all for "1 null"/,
  ],
  [
    'allButOneSuffice',
    1,
    'votes bbbaa, votes baaba, change abbaa, votes abaaa',
    /decided "1 null", not "1 a"/,
  ],
] as const;

t.test('twins: bugs of the fast path are detected', async (t) => {
  for (const [bug, twin, text, violation] of revealingSchedules) {
    const setup = { protocol: twinsPbft, n: 4, twins: [twin], fastPath: true };
    const { step } = await loadMutatedPbft(fastPathMutants[bug]);
    const protocol: typeof twinsPbft = { ...twinsPbft, step };
    const mutated = new Explorer({ ...setup, protocol });
    t.throws(() => mutated.replay(parseSchedule(text)), violation, bug);
    t.doesNotThrow(() => new Explorer(setup).replay(parseSchedule(text)));
  }
});
