/** The waits that follow a decision. `simulation/gathering` shows their effect on a cluster. */
import t from 'tap';
import { Gathering } from '../../orderer/admission/gathering.ts';

/** The orderer 1 after sequences with these numbers of its own envelopes. */
function afterSequences(counts: readonly number[], { durationMs = 2, primary = 0 } = {}) {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const after = (ms: number, callback: () => void) => {
    timers.set(callback, ms);
    return () => void timers.delete(callback);
  };
  const due: string[] = [];
  const port = { onBatchDue: () => due.push('batch'), onProposalDue: () => due.push('proposal') };
  const options = { self: 1, gatheringMsMax: 20 };
  const gathering = new Gathering(options, { nowMs: () => nowMs, after }, port);
  for (const [index, count] of counts.entries()) {
    const batch = { origin: 1, incarnation: 1, number: index + 1, digest: '', count, bytes: 1 };
    gathering.onSequenceInFlight(index + 1);
    nowMs += durationMs;
    gathering.begin({ effective: [batch], hasWaitingBatches: false, primary });
  }
  const passTime = (ms: number): void => {
    nowMs += ms;
  };
  return { gathering, timers, due, passTime };
}

t.test('gathering: the open batch waits for the smaller of the last two groups', async (t) => {
  const { gathering } = afterSequences([9, 4, 6]);
  t.ok(gathering.expectsMore(3));
  t.notOk(gathering.expectsMore(4));
});

t.test('gathering: a single client causes no wait', async (t) => {
  const { gathering, timers } = afterSequences([1, 1], { primary: 1 });
  t.strictSame(
    [timers.size, gathering.expectsMore(1), gathering.isPrimaryWaiting],
    [0, false, false],
  );
});

t.test('gathering: a wait lasts three sequences, within its bounds', async (t) => {
  const waitsMs = (durationMs: number) => [
    ...afterSequences([8, 8], { durationMs, primary: 1 }).timers.values(),
  ];
  t.strictSame(waitsMs(0.1), [3, 4]);
  t.strictSame(waitsMs(2), [6, 7]);
  t.strictSame(waitsMs(100), [20, 21]);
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
  passTime(26);
  t.notOk(gathering.isPrimaryWaiting);
});
