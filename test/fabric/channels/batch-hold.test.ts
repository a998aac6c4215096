import t from 'tap';
import { BatchHold } from '../../../fabric/channels/batch-hold.ts';

t.test('batch hold: a batch waits for BatchTimeout, the count or the preferred size', async (t) => {
  const batchSize = { maxMessageCount: 10, preferredMaxBytes: 1_000, absoluteMaxBytes: 9_000 };
  let nowMs = 5_000;
  const hold = new BatchHold(
    () => ({ batchSize, batchTimeoutMs: 2_000 }),
    () => nowMs,
  );
  const batch = { count: 1, bytes: 100 };
  t.equal(hold.isHeld(batch), true);
  nowMs += 1_999;
  t.equal(hold.isHeld(batch), true);
  nowMs += 1;
  t.equal(hold.isHeld(batch), false);
  t.equal(hold.isHeld({ count: 9, bytes: 999 }), true, 'the next batch has its own time');
  t.equal(hold.isHeld({ count: 10, bytes: 999 }), false);
  t.equal(hold.isHeld({ count: 1, bytes: 1_000 }), false);
});
