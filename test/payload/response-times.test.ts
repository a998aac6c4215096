/** No liar can lengthen the time for which a replica waits for a batch. */
import t from 'tap';
import { ResponseTimes } from '../../orderer/payload/response-times.ts';
import { createBatch } from './replica.ts';

const reference = { ...createBatch().reference, bytes: 1_000_000 };

function createTimes() {
  const clock = { ms: 0 };
  const times = new ResponseTimes(7, 2, () => clock.ms);
  const fetch = (holder: number, ms: number, batch = reference): number => {
    times.onRequest(holder, batch.digest);
    clock.ms += ms;
    times.onResponse(holder, batch);
    return times.estimateMs(reference.bytes);
  };
  return { clock, times, fetch };
}

t.test('response times: a duration counts only if b+1 holders have taken that long', async (t) => {
  const { fetch } = createTimes();
  t.strictSame(
    [fetch(0, 900), fetch(0, 900), fetch(1, 800), fetch(2, 70), fetch(2, 3)],
    [0, 0, 0, 70, 3],
  );
});

t.test('response times: no false size lengthens the wait, and old durations expire', async (t) => {
  const { clock, times, fetch } = createTimes();
  for (const holder of [0, 1, 2]) fetch(holder, 400);
  t.strictSame([times.estimateMs(250_000), times.estimateMs(2 ** 32)], [100, 400]);
  clock.ms += 20_000;
  t.equal(times.estimateMs(reference.bytes), 0);
});

t.test('response times: only a large batch counts, that a holder was just asked for', async (t) => {
  const { times, fetch } = createTimes();
  for (const liar of [0, 1]) fetch(liar, 900);
  t.equal(fetch(reference.origin, 500), 0, 'not a reminder of the origin');
  t.equal(fetch(2, 500, { ...reference, bytes: 100 }), 0);
  times.onResponse(4, reference);
  t.equal(times.estimateMs(reference.bytes), 0);
  times.onRequest(5, reference.digest);
  fetch(0, 900);
  t.equal(fetch(5, 2), 2, 'the holder may have lacked it at the first request');
});
