import t from 'tap';
import { dayMs, EpochChecker } from './epoch-checker.ts';

/** `isFalselyDated` and `nonceOf` take the number of the epoch. */
function violationsOf(
  epochs: number,
  {
    intervalMs = 1000,
    isFalselyDated = (_: number): boolean => false,
    nonceOf = (epoch: number) => epoch,
  } = {},
) {
  const violations: string[] = [];
  const checker = new EpochChecker((problem) => violations.push(problem));
  for (let block = 1; block <= epochs; block++) {
    const nowMs = dayMs + block * intervalMs;
    const lastRestart = {
      nonce: Uint8Array.of(nonceOf(block)),
      timeMs: isFalselyDated(block) ? 0 : nowMs,
    };
    checker.onEpoch(
      { block, faultModel: { f: 1 }, consenters: [{ id: 1 }, { id: 2, lastRestart }] },
      nowMs,
    );
  }
  return violations;
}

t.test('epoch checker: reports the seventeenth epoch of one orderer within a day', async (t) => {
  t.strictSame(violationsOf(16), []);
  t.strictSame(violationsOf(17), ['orderer 1 got 17 epochs within a day']);
  t.strictSame(violationsOf(60, { intervalMs: dayMs / 15 }), []);
  t.strictSame(
    violationsOf(60, { nonceOf: () => 1 }),
    [],
    'the configs of administrators do not count',
  );
});

t.test('epoch checker: excuses one false date for each turn of a faulty primary', async (t) => {
  t.strictSame(violationsOf(21, { isFalselyDated: (epoch) => epoch % 4 === 0 }), []);
  t.equal(violationsOf(18, { isFalselyDated: () => true }).length, 1);
});
