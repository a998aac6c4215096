import t from 'tap';
import { createBatchHold } from '../../../fabric/channels/batch-hold.ts';

t.test('batch hold: a batch waits for BatchTimeout, the count or the preferred size', async (t) => {
  const batchSize = { maxMessageCount: 10, preferredMaxBytes: 1_000, absoluteMaxBytes: 9_000 };
  let nowMs = 5_000;
  const isHeld = createBatchHold(
    () => ({ batchSize, batchTimeoutMs: 2_000 }),
    () => nowMs,
  );
  const batch = { count: 1, bytes: 100 };
  t.equal(isHeld(batch), true);
  nowMs += 1_999;
  t.equal(isHeld(batch), true);
  nowMs += 1;
  t.equal(isHeld(batch), false);
  t.equal(isHeld({ count: 9, bytes: 999 }), true, 'the next batch has its own time');
  t.equal(isHeld({ count: 10, bytes: 999 }), false);
  t.equal(isHeld({ count: 1, bytes: 1_000 }), false);
});
