import t from 'tap';
import { findLatencyViolation, type Latency } from './latency-checker.ts';
import { PrimaryChecker } from './primary-checker.ts';

/** Twenty envelopes at each of two orderers, from 1,000 ms on. Those of orderer 1 take `msOf(index)`. */
function judge(msOf: (index: number) => number, faultyPrimaryUntilMs?: number): string | undefined {
  const latencies = Array.from({ length: 20 }, (_, i): Latency[] => [
    { ordererId: 0, submittedMs: 1000 + 50 * i, ms: 4 },
    { ordererId: 1, submittedMs: 1000 + 50 * i, ms: msOf(i) },
  ]).flat();
  return findLatencyViolation(latencies, { healthyMedianMs: 4, faultyPrimaryUntilMs });
}

const firstTakes = (ms: number) => (index: number) => (index === 0 ? ms : 4);

t.test('latency checker: a backup may add 80 ms to the median at each orderer', async (t) => {
  t.equal(
    judge(() => 84),
    undefined,
  );
  t.match(
    judge(() => 85),
    /orderer 1: .*median from 4.0 to 85.0 ms/,
  );
  t.equal(judge(firstTakes(200)), undefined);
  t.match(judge(firstTakes(201)), /took 201 ms .*correct primary/);
  t.match(judge(firstTakes(Number.POSITIVE_INFINITY)), /not certified/);
});

t.test('latency checker: a primary may cost 200 ms, or is replaced within a second', async (t) => {
  t.equal(
    judge(() => 200, 5000),
    undefined,
  );
  t.match(judge(firstTakes(201), 5000), /kept its place/);
  t.match(judge(firstTakes(201), 980), /under a correct primary/);
  t.equal(judge(firstTakes(600), 1500), undefined);
  t.match(judge(firstTakes(1100), 1500), /faulty primary was replaced/);
});

t.test(
  'latency checker: a backlog excuses only a faulty primary, by 200 ms for each share',
  async (t) => {
    const judgeOne = (ms: number, faultyPrimaryUntilMs?: number) =>
      findLatencyViolation([{ ordererId: 1, submittedMs: 0, ms, sharesAhead: 1 }], {
        healthyMedianMs: 4,
        faultyPrimaryUntilMs,
      });
    t.equal(judgeOne(400, 5000), undefined);
    t.match(judgeOne(401, 5000), /kept its place/);
    t.match(judgeOne(201), /under a correct primary/);
  },
);

t.test('latency checker: a faulty primary may be replaced by another faulty one', async (t) => {
  const run = { healthyMedianMs: 4, faultyPrimaryUntilMs: 5000 };
  const judgeOne = (ms: number) =>
    findLatencyViolation([{ ordererId: 1, submittedMs: 0, ms, spansViews: true }], run);
  t.equal(judgeOne(400), undefined);
  t.match(judgeOne(1001), /faulty primary was replaced/);
});

t.test('primary checker: a faulty primary does not excuse the loss of the next one', async (t) => {
  const problems: string[] = [];
  const checker = new PrimaryChecker({
    areLiarsTheOnlyFault: true,
    isFaulty: (id) => id === 1,
    reportViolation: (problem) => problems.push(problem),
  });
  for (const [view, nowMs] of [0, 100, 1000, 2000].entries())
    checker.onTick(
      3,
      { primary: view, view, configBlock: 0, isStarting: nowMs === 0, suspectsView: false },
      nowMs,
    );
  t.strictSame(problems, ['orderer 3: the correct primary 2 was replaced']);
});
