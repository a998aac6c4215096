import t from 'tap';
import { holdByLoad, holdForBatchTimeout } from '../../../fabric/channels/batch-hold.ts';

t.test('batch hold: a batch waits for BatchTimeout, the count or the preferred size', async (t) => {
  const batchSize = { maxMessageCount: 10, preferredMaxBytes: 1_000, absoluteMaxBytes: 9_000 };
  let nowMs = 5_000;
  const isHeld = holdForBatchTimeout(
    () => ({ batchSize, batchTimeoutMs: 2_000 }),
    () => nowMs,
  );
  const batch = { count: 1, bytes: 100 };
  t.equal(isHeld(batch, 0), true);
  nowMs += 1_999;
  t.equal(isHeld(batch, 0), true);
  nowMs += 1;
  t.equal(isHeld(batch, 0), false);
  t.equal(isHeld({ count: 9, bytes: 999 }, 0), true, 'the next batch has its own time');
  t.equal(isHeld({ count: 10, bytes: 999 }, 0), false);
  t.equal(isHeld({ count: 1, bytes: 1_000 }, 0), false);
});

type Limits = Partial<Record<'paceMs' | 'viewTimeoutMs' | 'batchTimeoutMs' | 'countMax', number>>;

/** An orderer that needs 8 ms for a decision. Its clock advances in steps of 1 ms. */
function createOrderer(limits: Limits = {}) {
  const { paceMs = 30, viewTimeoutMs = 150, batchTimeoutMs = 2_000, countMax = 500 } = limits;
  const batchSize = { maxMessageCount: countMax, preferredMaxBytes: 1e6, absoluteMaxBytes: 1e7 };
  let nowMs = 0;
  let batch = { count: 0, bytes: 0 };
  let openedMs = 0;
  let decidedMs = 0;
  const readConfig = () => ({ batchSize, batchTimeoutMs });
  const isHeld = holdByLoad(readConfig, { paceMs, viewTimeoutMs }, () => nowMs);
  /** Returns the sealed batches. `arrivalsAt` gets the time since the call. */
  return (durationMs: number, arrivalsAt: (ms: number) => number) => {
    const sealed: { count: number; waitedMs: number }[] = [];
    for (let ms = 0; ms < durationMs; ms++, nowMs++) {
      if (batch.count === 0) openedMs = nowMs;
      batch.count += arrivalsAt(ms);
      const undecidedCount = nowMs < decidedMs ? 1 : 0;
      if (batch.count === 0 || isHeld(batch, undecidedCount) || undecidedCount > 0) continue;
      sealed.push({ count: batch.count, waitedMs: nowMs - openedMs });
      [batch, decidedMs] = [{ count: 0, bytes: 0 }, nowMs + 8];
    }
    return sealed;
  };
}

const every = (intervalMs: number) => (ms: number) => (ms % intervalMs === 0 ? 1 : 0);

t.test('batch hold: nothing waits while each envelope is decided before the next', async (t) => {
  t.strictSame(createOrderer()(90, every(9)), Array(10).fill({ count: 1, waitedMs: 0 }));
});

t.test('batch hold: batches grow with the load, up to their limits', async (t) => {
  const lastCount = (intervalMs: number, limits?: Limits) =>
    createOrderer(limits)(2_000, every(intervalMs)).at(-1)!.count;
  t.equal(lastCount(4), 15, 'two pace intervals');
  t.equal(lastCount(1), 32, 'the largest size that is awaited');
  t.equal(lastCount(4, { paceMs: 70, viewTimeoutMs: 160 }), 20, 'half of the view timeout');
  t.equal(lastCount(4, { batchTimeoutMs: 20 }), 5, 'BatchTimeout');
  t.equal(lastCount(4, { countMax: 10 }), 10, 'MaxMessageCount');
  t.equal(lastCount(4, { paceMs: 0 }), 2, 'without a pace, only what arrives during a decision');
});

t.test('batch hold: a group of clients waits only until its last one is back', async (t) => {
  const run = createOrderer();
  run(10, (ms) => (ms === 0 ? 6 : 0));
  const returning = (ms: number) => (ms % 20 < 6 ? 1 : 0);
  t.strictSame(run(100, returning), Array(5).fill({ count: 6, waitedMs: 5 }));
});

t.test('batch hold: batches shrink with the load, and nothing waits after a pause', async (t) => {
  const run = createOrderer();
  run(1_000, every(2));
  t.strictSame(run(500, every(25)).at(-1), { count: 1, waitedMs: 0 });
  run(1_000, every(2));
  run(120, () => 0);
  t.strictSame(run(1, every(1)), [{ count: 1, waitedMs: 0 }]);
});
