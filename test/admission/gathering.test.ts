/** The waits that follow a decision. `simulation/gathering` shows their effect on a cluster. */
import t from 'tap';
import { Gathering } from '../../orderer/admission/gathering.ts';

/** The orderer 1 of four after sequences with these numbers of its own envelopes, and `othersCount` of the others. */
function afterSequences(
  counts: readonly number[],
  { durationMs = 2, primary = 0, waiters = 1, hasWaitingBatches = false, othersCount = 0 } = {},
) {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const after = (ms: number, callback: () => void) => {
    timers.set(callback, ms);
    return () => void timers.delete(callback);
  };
  const due: string[] = [];
  const port = { onBatchDue: () => due.push('batch'), onProposalDue: () => due.push('proposal') };
  const options = { self: 1, n: 4, gatheringMsMax: 20 };
  const gathering = new Gathering(options, { nowMs: () => nowMs, after }, port);
  for (const [index, count] of counts.entries()) {
    const batch = { origin: 1, incarnation: 1, number: index + 1, digest: '', count, bytes: 1 };
    gathering.onSequenceInFlight(index + 1);
    nowMs += durationMs;
    const effective = [batch, { ...batch, origin: 2, count: othersCount }];
    gathering.begin({ effective, hasWaitingBatches, waiters, primary });
  }
  const passTime = (ms: number): void => {
    nowMs += ms;
  };
  return { gathering, timers, due, passTime };
}

t.test('gathering: the open batch waits for the clients that are likely to return', async (t) => {
  function awaitedCount(counts: readonly number[], othersCount: number): number {
    const { gathering } = afterSequences(counts, { othersCount });
    let count = 0;
    while (gathering.expectsMore(count)) count++;
    return count;
  }
  t.equal(awaitedCount([9, 4, 6], 0), 4, 'all at this orderer: the smaller of the last two groups');
  t.equal(awaitedCount([8, 8], 248), 8, 'a few that stay with it');
  t.equal(awaitedCount([9, 97], 159), 64, 'clients that take turns: an even share');
  t.equal(awaitedCount([48, 0], 128), 32, 'even if it had none of them');
  t.equal(awaitedCount([8, 2], 5000), 8, 'a flood of another origin adds none that it has not had');
  t.equal(awaitedCount([0, 0], 256), 0, 'none at an orderer that they do not use');
});

t.test('gathering: a single client causes no wait', async (t) => {
  const { gathering, timers } = afterSequences([1, 1], { primary: 1 });
  t.strictSame(
    [timers.size, gathering.expectsMore(1), gathering.isPrimaryWaiting],
    [0, false, false],
  );
});

t.test('gathering: a wait lasts four mean sequences, within its bounds', async (t) => {
  const waitsMs = (durationMs: number, sequences = 100) => [
    ...afterSequences(Array(sequences).fill(8), { durationMs, primary: 1 }).timers.values(),
  ];
  t.strictSame(
    waitsMs(0.1),
    [4, 5],
    'a sequence counts as 1 ms, and the primary waits 1 ms longer',
  );
  t.strictSame(waitsMs(2.1), [8, 9]);
  t.strictSame(waitsMs(100), [20, 21], 'the setting bounds it');
});

t.test('gathering: more clients get longer, unless others send meanwhile', async (t) => {
  function waitMs(waiters: number, hasWaitingBatches = false): number | undefined {
    const { timers } = afterSequences([400, 400], { durationMs: 1, waiters, hasWaitingBatches });
    return [...timers.values()][0];
  }
  t.equal(waitMs(7), 4, 'however long their lists are');
  t.equal(waitMs(64), 12);
  t.equal(waitMs(400), 20, 'the setting bounds it');
  t.equal(waitMs(64, true), 4);
});

t.test('gathering: one short or long sequence changes the wait little', async (t) => {
  function waitAfter(lastMs: number): number | undefined {
    const { gathering, timers, passTime } = afterSequences(Array(100).fill(8), { durationMs: 2.1 });
    gathering.onSequenceInFlight(101);
    passTime(lastMs);
    const batch = { origin: 1, incarnation: 1, number: 101, digest: '', count: 8, bytes: 1 };
    gathering.begin({ effective: [batch], hasWaitingBatches: false, waiters: 1, primary: 0 });
    return [...timers.values()][0];
  }
  t.equal(waitAfter(0), 7, '4 × (7/8 × 2.1 + 1/8 × 1)');
  t.equal(waitAfter(60_000), 17, '4 × (7/8 × 2.1 + 1/8 × 20)');
});

t.test('gathering: both waits end when their time is up', async (t) => {
  const { gathering, timers, due } = afterSequences([8, 8], { primary: 1 });
  for (const expire of [...timers.keys()]) expire();
  t.strictSame(due, ['batch', 'proposal']);
  t.notOk(gathering.expectsMore(1));
});

t.test('gathering: a late client can join the next sequence until that begins', async (t) => {
  const { gathering, timers } = afterSequences([8, 8]);
  gathering.endBatchWait();
  t.ok(gathering.isPrimaryWaiting);
  gathering.onSequenceInFlight(3);
  t.notOk(gathering.isPrimaryWaiting);
  t.equal(timers.size, 0);
});

t.test('gathering: late clients share a batch again if no sequence begins', async (t) => {
  const { gathering, passTime } = afterSequences([8, 8]);
  passTime(20 + 5);
  t.notOk(gathering.isPrimaryWaiting);
});
