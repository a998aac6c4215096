/** A client that has tried for minutes still reaches an orderer that comes back. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { OrdererRanking } from '../../client/orderer-ranking.ts';
import { Requester } from '../../client/reader.ts';
import { StreamAttempts } from '../../client/stream-attempts.ts';

const orderers = ['http://127.0.0.1:1', 'http://127.0.0.1:2'];
const failedAttempts = 40;

t.test('long outage: a request still waits for its response', async (t) => {
  const fetch = (_: unknown, init?: RequestInit) =>
    sleep(20, Response.json({}), { signal: init?.signal ?? undefined });
  const attempt = new Requester({ orderers, fetch }).attempt('chain', {}, () => 'read');
  t.equal(await attempt(orderers[0]!, new AbortController().signal, failedAttempts), 'read');
});

t.test('long outage: the time for the first byte of a stream has a bound', async (t) => {
  const attempts = new StreamAttempts(new OrdererRanking(orderers, 2_000), () => 0, undefined);
  attempts.onFailure(await attempts.next(), new Error('refused'));
  t.equal(attempts.firstByteTimeoutMs, 2_000);
  for (let count = 0; count < 2 * failedAttempts; count++) await attempts.next();
  t.equal(attempts.firstByteTimeoutMs, 120_000);
});
