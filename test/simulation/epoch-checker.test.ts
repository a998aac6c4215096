import t from 'tap';
import { dayMs, EpochChecker } from './epoch-checker.ts';

function violationsOf(epochs: number, intervalMs: number, nonceOf = (block: number) => block) {
  const violations: string[] = [];
  const checker = new EpochChecker((problem) => violations.push(problem));
  for (let block = 1; block <= epochs; block++) {
    const consenters = [
      { id: 1 },
      { id: 2, lastRestart: { nonce: Uint8Array.of(nonceOf(block)) } },
    ];
    checker.onEpoch({ block, consenters }, block * intervalMs);
  }
  return violations;
}

t.test('epoch checker: reports the twentieth epoch of one orderer within a day', async (t) => {
  t.strictSame(violationsOf(19, 1000), []);
  t.strictSame(violationsOf(20, 1000), ['orderer 1 got 20 epochs within a day']);
  t.strictSame(violationsOf(60, dayMs / 18), []);
  t.strictSame(
    violationsOf(60, 1000, () => 1),
    [],
    'the configs of administrators do not count',
  );
});
