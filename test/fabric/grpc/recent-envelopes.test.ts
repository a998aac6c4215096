import t from 'tap';
import { keyOf, RecentEnvelopes } from '../../../fabric/grpc/recent-envelopes.ts';

/** Keys of nonces that are zero except for a counter at this offset. */
function countedKeys(length: number, offset = 0): number[] {
  const nonce = Buffer.alloc(24);
  return Array.from({ length }, (_, index) => {
    nonce.writeUInt32BE(index + 1, offset);
    return keyOf(nonce);
  });
}

t.test('recent envelopes: one is new again after a change of leader or a removal', async (t) => {
  const recent = new RecentEnvelopes();
  const key = keyOf(new Uint8Array(0));
  t.strictSame(
    [0, 0, 1, 1].map((leaderChanges) => recent.add(key, leaderChanges)),
    [true, false, true, false],
  );
  recent.remove(key);
  t.strictSame([recent.add(key, 1), recent.add(key, 1)], [true, false]);
});

t.test('recent envelopes: the newest are remembered, and the oldest forgotten', async (t) => {
  const recent = new RecentEnvelopes();
  const keys = countedKeys(170_000);
  t.ok(keys.every((key) => recent.add(key, 0)));
  t.notOk(keys.slice(-50_000).some((key) => recent.add(key, 0)));
  recent.remove(keys.at(-50_000)!);
  t.ok(recent.add(keys.at(-50_000)!, 0), 'one of the older generation can be removed');
  t.ok(recent.add(keys.at(-100_001)!, 0));
});

t.test('recent envelopes: similar nonces have different keys', async (t) => {
  const ofZeros = Array.from({ length: 65 }, (_, length) => keyOf(new Uint8Array(length)));
  const keys = [0, 10, 20].flatMap((offset) => countedKeys(200_000, offset)).concat(ofZeros);
  t.equal(new Set(keys).size, keys.length);
  t.ok(keys.every((key) => key > 0 && Number.isSafeInteger(key)));
});
