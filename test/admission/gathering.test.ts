/** For how many returning clients the open batch waits, and for how long. */
import t from 'tap';
import { Gathering } from '../../orderer/admission/gathering.ts';

const sequenceMs = 2;

/** A backup that has ordered this many own envelopes in each sequence, and has `open` after the last. */
function afterSequences(counts: readonly number[], open: number, durationMs = sequenceMs) {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const after = (ms: number, callback: () => void) => {
    timers.set(callback, ms);
    return () => void timers.delete(callback);
  };
  const port = { onBatchDue() {}, onProposalDue() {} };
  const options = { self: 1, gatheringMsMax: 20 };
  const gathering = new Gathering(options, { nowMs: () => nowMs, after }, port);
  for (const [index, count] of counts.entries()) {
    const sequence = index + 1;
    const batch = { origin: 1, incarnation: 1, number: sequence, digest: '', count, bytes: 1 };
    // The wait after the sequence before is in vain.
    gathering.holds(1);
    for (const expire of timers.keys()) expire();
    gathering.onSequence(sequence);
    nowMs += durationMs;
    const state = { open, hasWaitingBatches: false, primary: 0 };
    gathering.onAssembled({ sequence, effective: [batch], ...state });
  }
  const passTime = (ms: number): void => {
    nowMs += ms;
  };
  return { gathering, timers, passTime };
}

t.test('gathering: a client that is back before the decision is not awaited again', async (t) => {
  const { gathering } = afterSequences([4, 4, 4], 1);
  t.ok(gathering.holds(3));
  t.notOk(gathering.holds(4));
});

t.test('gathering: every eighth sequence lets a waiting client join the others', async (t) => {
  const { gathering } = afterSequences(Array(8).fill(4), 1);
  t.ok(gathering.holds(4));
  t.notOk(gathering.holds(5));
});

t.test('gathering: the wait gets shorter when most clients are back', async (t) => {
  const { gathering, timers } = afterSequences([8, 8, 8], 0);
  t.equal(timers.size, 0, 'an empty batch needs no timer');
  t.ok(gathering.holds(2));
  t.same([...timers.values()], [3 * sequenceMs]);
  t.ok(gathering.holds(6));
  t.same([...timers.values()], [sequenceMs / 2]);
  for (const expire of timers.keys()) expire();
  t.notOk(gathering.holds(6));
});

t.test(
  'gathering: clients are awaited after a sequence that is shorter than a timer',
  async (t) => {
    for (const durationMs of [0, 0.2, 0.5]) {
      const { gathering, timers, passTime } = afterSequences([8, 8, 8], 0, durationMs);
      passTime(0.5);
      t.ok(gathering.holds(1), `after a sequence of ${durationMs} ms`);
      t.same([...timers.values()], [2]);
    }
  },
);

t.test('gathering: the largest of varying groups is not awaited each time', async (t) => {
  const { gathering } = afterSequences([5, 6, 5], 2);
  t.ok(gathering.holds(4));
  t.notOk(gathering.holds(5));
});

t.test('gathering: a late client can join the next sequence until that begins', async (t) => {
  const { gathering, passTime } = afterSequences([8, 8, 8], 0);
  passTime(10 * sequenceMs);
  t.notOk(gathering.holds(1), 'its batch does not wait');
  t.ok(gathering.isOpen);
  gathering.onSequence(4);
  t.notOk(gathering.isOpen);
});

t.test('gathering: late clients share a batch again if no sequence begins', async (t) => {
  const { gathering, passTime } = afterSequences([8, 8, 8], 0);
  passTime(30);
  t.notOk(gathering.isOpen);
});
