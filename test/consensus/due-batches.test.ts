/** Which batches have a deadline, and when their time runs. */
import t from 'tap';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import {
  addBatch,
  assignSequence,
  markOrdered,
} from '../../orderer/consensus/shared/batch-pool.ts';
import { onCaughtUp } from '../../orderer/consensus/shared/catch-up.ts';
import { countDueTicks } from '../../orderer/consensus/shared/due-batches.ts';
import { initialSharedState } from '../../orderer/consensus/shared/initial-state.ts';
import { watchPrimary } from '../../orderer/consensus/shared/primary-watch.ts';
import { passTime } from '../../orderer/consensus/shared/progress.ts';
import type { Reference } from '../../orderer/consensus/types.ts';
import { genesis } from './fixtures.ts';

/** A backup of four replicas with the default settings, at which these batches of origin 2 are ready. */
function createBackup(batches: readonly Partial<Reference>[]) {
  const timers = { viewTimeoutTicks: 15, paceTicks: 3, statusTicks: 10 };
  const settings = { ...defaultSettings, blockBytesMax: defaultSettings.blockBytesPreferred };
  const config = { ...settings, ...faultModelOf('byzantine', 4), ...timers, self: 1 };
  const state = initialSharedState(config, genesis);
  const references = batches.map((changes, index) => {
    const id = { origin: 2, incarnation: 1, number: 1 + index, digest: `${index}` };
    return { ...id, count: 1, bytes: 100, ...changes };
  });
  for (const reference of references) addBatch(state, reference, 'batches', 0);
  return { state, references };
}

function countDue(batches: readonly Partial<Reference>[]): number {
  const { state } = createBackup(batches);
  countDueTicks(state, false);
  return [...state.pool.batches.values()].filter(({ dueTicks }) => dueTicks > 0).length;
}

t.test('due batches: they are the share of their origin in one block', async (t) => {
  t.equal(countDue(Array(100).fill({})), 32);
  const lists = Array(100).fill({ count: 500 });
  t.equal(countDue(lists), 5, 'half a block, if no other origin is busy');
  t.equal(countDue([...lists, { origin: 0 }, { origin: 1 }, { origin: 3 }]), 3 + 3);
  t.equal(countDue(Array(100).fill({ bytes: 2 ** 20 })), 1);
  t.equal(countDue([{ count: 5000 }, {}, { origin: 3 }]), 2);
});

t.test(
  'due batches: each incarnation has its own, of which no two need the same register',
  async (t) => {
    t.equal(countDue([{ count: 5000 }, {}, { incarnation: 2, number: 1 }]), 2);
    t.equal(countDue([{}, { number: 256 }, { number: 257 }]), 2);
  },
);

t.test(
  'due batches: neither a proposal nor the order of other batches stops their time',
  async (t) => {
    const { state, references } = createBackup(Array(10).fill({}));
    assignSequence(state, references, 200);
    const ticks = references.slice(0, 9).map((reference) => {
      markOrdered(state, [reference]);
      return countDueTicks(state, false);
    });
    t.strictSame(ticks, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
  },
);

t.test('due batches: their time stops only for a decision that names them', async (t) => {
  const ticksAfterDecision = (isNamed: boolean, changes: Partial<Reference> = {}) => {
    const { state, references } = createBackup([{}]);
    assignSequence(state, references, 1);
    const named = isNamed ? references.map((each) => ({ ...each, ...changes })) : [];
    const decision = { content: 'batches', sequence: 1, time: 0, references: named } as const;
    state.slots[1] = { sequence: 1, decision, decidedAt: 0, payloadBytes: 0 };
    state.decided = 1;
    return countDueTicks(state, false);
  };
  t.equal(ticksAfterDecision(true), 0);
  t.equal(ticksAfterDecision(false), 1, 'another proposal was decided');
  t.equal(ticksAfterDecision(true, { number: 0 }), 1, 'an alias was decided');
});

t.test(
  'due batches: one that was decided without this replica is no cause of any kind',
  async (t) => {
    const { state, references } = createBackup([{}]);
    const decision = { content: 'batches', sequence: 1, time: 0, references } as const;
    state.slots[1] = { sequence: 1, decision, decidedAt: 0, payloadBytes: 0 };
    state.decided = state.accepted = 1;
    const connected = Array(4).fill(true);
    const tick = { kind: 'tick', clock: 0, missedTicks: 0, connected } as const;
    for (let count = 0; count < 100; count++)
      watchPrimary(state, passTime(state, tick), { push: () => undefined });
    t.has(state, { suspectedView: -1, timers: { slowPrimary: 0 } });
  },
);

t.test(
  'due batches: their time begins again when an earlier batch appears, and not for a later one',
  async (t) => {
    const { state, references } = createBackup([{ number: 5 }]);
    const numbered = (number: number) => ({
      ...references[0]!,
      number,
      digest: `number ${number}`,
    });
    countDueTicks(state, false);
    addBatch(state, numbered(6), 'batches', 0);
    markOrdered(state, [numbered(7)]);
    t.equal(countDueTicks(state, false), 2);
    addBatch(state, numbered(4), 'batches', 0);
    t.equal(countDueTicks(state, false), 1);
    markOrdered(state, [numbered(3)]);
    t.equal(countDueTicks(state, false), 1, 'also if that one was never ready here');
  },
);

t.test(
  'due batches: an unacknowledged one gives no cause of any kind, and hides none',
  async (t) => {
    const watch = (batches: readonly Partial<Reference>[], accepted = 0) => {
      const { state } = createBackup(batches);
      const tick = {
        kind: 'tick',
        clock: 0,
        missedTicks: 0,
        connected: Array(4).fill(true),
        unacknowledged: new Set(['0']),
      } as const;
      state.accepted = accepted;
      for (let count = 0; count < 100; count++)
        watchPrimary(state, passTime(state, tick), { push: () => undefined });
      return state;
    };
    t.has(watch([{}]), { suspectedView: -1, timers: { slowPrimary: 0 } });
    t.equal(watch([{}, {}]).suspicionCause, 'a batch is overdue');
    t.equal(watch([{}], 1).suspicionCause, 'no progress');
  },
);

t.test('due batches: their time begins again when another incarnation is served', async (t) => {
  for (const served of [0, 1]) {
    const { state, references } = createBackup([{}, { incarnation: 2 }]);
    countDueTicks(state, false);
    markOrdered(state, [references[served]!]);
    t.equal(countDueTicks(state, false), 1);
  }
});

t.test('due batches: a window that is full in every tick does not stop their time', async (t) => {
  const { state } = createBackup([{}]);
  const ticks = [256, 407, 408, 512].map((sequence) => {
    Object.assign(state, { decided: sequence, assembled: sequence });
    return countDueTicks(state, true);
  });
  t.strictSame(ticks, [0, 0, 1, 2]);
});

t.test('due batches: a lag stops their time until the order has passed them by', async (t) => {
  const { state } = createBackup([{}]);
  const connected = Array(4).fill(true);
  const tick = { kind: 'tick', clock: 0, missedTicks: 0, connected } as const;
  const out = { push: () => undefined };
  const watchAt = (sequence: number, stable: number, ticks: number) => {
    state.newestCheckpoint = { ...genesis, sequence: stable };
    onCaughtUp(state, { ...genesis, sequence }, [], false, out);
    for (let count = 0; count < ticks; count++) watchPrimary(state, passTime(state, tick), out);
    return state.suspicionCause;
  };
  t.equal(watchAt(0, 0, 1), undefined);
  t.equal(watchAt(0, 1024, 100), undefined);
  t.equal(
    watchAt(1152, 2048, 100),
    undefined,
    'most of these sequences may be older than the batch',
  );
  t.equal(watchAt(2048, 3072, 6), undefined);
  t.equal(watchAt(3072, 4096, 6), 'a batch is overdue', 'a state transfer keeps their time');
});
