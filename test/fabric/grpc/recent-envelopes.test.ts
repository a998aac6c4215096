import t from 'tap';
import { RecentEnvelopes } from '../../../fabric/grpc/recent-envelopes.ts';

const nonceOf = (number: number): Uint8Array => Buffer.from(`${number}`.padStart(24));

t.test('recent envelopes: one is new again after a change of leader or a removal', async (t) => {
  const recent = new RecentEnvelopes();
  const nonce = new Uint8Array(0);
  t.strictSame(
    [0, 0, 1, 1].map((leaderChanges) => recent.add(nonce, leaderChanges)),
    [true, false, true, false],
  );
  recent.remove(nonce);
  t.strictSame([recent.add(nonce, 1), recent.add(nonce, 1)], [true, false]);
});

t.test('recent envelopes: the newest are remembered, and the oldest forgotten', async (t) => {
  const recent = new RecentEnvelopes();
  const nonces = Array.from({ length: 60_000 }, (_, number) => nonceOf(number));
  t.ok(nonces.every((nonce) => recent.add(nonce, 0)));
  t.notOk(nonces.slice(-50_000).some((nonce) => recent.add(nonce, 0)));
  t.ok(recent.add(nonces.at(-50_001)!, 0));
});
