import t from 'tap';
import { findLatencyViolation, type Latency } from './latency-checker.ts';

/** Twenty envelopes at each of two orderers, from 1,000 ms on. Those of orderer 1 take `msOf(index)`. */
function judge(msOf: (index: number) => number, faultyPrimaryUntilMs?: number): string | undefined {
  const latencies = Array.from({ length: 20 }, (_, i): Latency[] => [
    { ordererId: 0, submittedMs: 1000 + 50 * i, ms: 4 },
    { ordererId: 1, submittedMs: 1000 + 50 * i, ms: msOf(i) },
  ]).flat();
  return findLatencyViolation(latencies, { healthyMedianMs: 4, faultyPrimaryUntilMs });
}

const firstTakes = (ms: number) => (index: number) => (index === 0 ? ms : 4);

t.test('latency checker: a backup may cost five times the median at each orderer', async (t) => {
  t.equal(
    judge(() => 20),
    undefined,
  );
  t.match(
    judge(() => 21),
    /orderer 1: a faulty backup raises the median from 4.0 to 21.0 ms/,
  );
  t.equal(judge(firstTakes(200)), undefined);
  t.match(judge(firstTakes(201)), /took 201 ms under a correct primary/);
  t.match(judge(firstTakes(Number.POSITIVE_INFINITY)), /was rejected or not certified/);
});

t.test('latency checker: a primary may cost 200 ms, or is replaced within a second', async (t) => {
  t.equal(
    judge(() => 200, 5000),
    undefined,
  );
  t.match(judge(firstTakes(201), 5000), /the faulty primary kept its place/);
  t.equal(judge(firstTakes(600), 1500), undefined);
  t.match(judge(firstTakes(1100), 1500), /while a faulty primary was replaced/);
});
