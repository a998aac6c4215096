import t from 'tap';
import type { Reference } from '../../orderer/consensus/types.ts';
import { BatchTimer } from '../../orderer/observability/batch-timer.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import { Statistics } from '../../orderer/observability/statistics.ts';

t.test('statistics: percentiles count transactions, and prefer own batches', async (t) => {
  let nowMs = 5_000;
  t.capture(Date, 'now', () => nowMs);
  const statistics = new Statistics();
  statistics.advance(7, 1, 3);
  statistics.countTransactions(1_100);
  statistics.addLatency({ ms: 90, count: 2, isOwn: true });
  statistics.addLatency({ ms: 10, count: 98, isOwn: true });
  statistics.addLatency({ ms: 1, count: 1_000, isOwn: false });
  nowMs = 6_000;
  statistics.advance(8, 1, 0);
  statistics.addLatency({ ms: 4, count: 1, isOwn: false });
  nowMs = 8_999;
  statistics.advance(9, 2, 0);
  const first = { timeMs: 5_000, height: 7, view: 1, poolTransactions: 3, transactions: 1_100 };
  t.has(statistics.samples, [
    { ...first, latencyP50Ms: 10, latencyP99Ms: 90 },
    { timeMs: 6_000, height: 8, latencyP50Ms: 4 },
    { timeMs: 7_000, height: 8, transactions: 0, latencyP50Ms: undefined },
  ]);
  t.strictSame(Array.from(statistics.histogram.counts).slice(2, 7), [0, 98, 0, 0, 2]);
});

t.test('statistics: the rate is the mean over ten seconds', async (t) => {
  let nowMs = 5_000;
  t.capture(Date, 'now', () => nowMs);
  const statistics = new Statistics();
  const certify = (count: number): void => {
    statistics.advance(1, 0, 0);
    statistics.countTransactions(count);
  };
  t.equal(statistics.transactionsPerSecond, 0);
  for (; nowMs < 35_000; nowMs += 500) certify(45);
  t.equal(statistics.transactionsPerSecond, 90);
  nowMs += 5_000;
  t.equal(statistics.transactionsPerSecond, 40, 'no events in five of nine seconds');
  nowMs += 5_000;
  t.equal(statistics.transactionsPerSecond, 0);
  certify(95);
  nowMs += 500;
  t.equal(statistics.transactionsPerSecond, 10);
});

t.test('statistics: samples are bounded and ascend, also if the clock jumps', async (t) => {
  let nowMs = 0;
  t.capture(Date, 'now', () => nowMs);
  const statistics = new Statistics();
  for (nowMs of [0, 10_000, 1e12]) statistics.advance(1, 0, 0);
  t.equal(statistics.samples.length, 600);
  for (nowMs of [1e12 - 10_000, 1e12 - 8_000]) statistics.advance(1, 0, 0);
  const times = statistics.samples.map(({ timeMs }) => timeMs);
  t.equal(times.at(-1), 1e12 - 9_000);
  t.ok(times.slice(1).every((time, index) => time === times[index]! + 1_000));
});

t.test('batch timer: an own batch is timed from its first envelope', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const metrics = new Metrics();
  const timer = new BatchTimer(0, metrics);
  const batch = { origin: 0, digest: 'a', count: 4 } as Reference;
  for (nowMs of [100, 200]) timer.onAdmitted();
  timer.onSealed(batch);
  const next = { origin: 0, digest: 'b', count: 10 } as Reference;
  nowMs = 300;
  timer.onAdmitted();
  timer.onSealed(next);
  timer.onReady(batch);
  nowMs = 600;
  timer.onCertified([batch]);
  t.equal(metrics.statistics.histogram.sum, 2, 'four transactions took 0.5 s each');
  timer.onCertified([next]);
  t.equal(metrics.statistics.histogram.sum, 5, 'and ten more took 0.3 s each');
});
