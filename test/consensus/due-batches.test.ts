/** Which batches have a deadline, and when their time runs. */
import t from 'tap';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import {
  addBatch,
  assignSequence,
  markOrdered,
} from '../../orderer/consensus/shared/batch-pool.ts';
import { countDueTicks } from '../../orderer/consensus/shared/due-batches.ts';
import { initialSharedState } from '../../orderer/consensus/shared/initial-state.ts';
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
  t.equal(countDue(Array(100).fill({ count: 500 })), 3);
  t.equal(countDue(Array(100).fill({ bytes: 2 ** 20 })), 1);
  t.equal(countDue([{ count: 5000 }, {}, { origin: 3 }]), 2);
});

t.test('due batches: no two of them need the same register to be offered', async (t) => {
  t.equal(countDue([{}, {}, { incarnation: 2, number: 1 }]), 2);
  t.equal(countDue([{}, { number: 256 }, { number: 257 }]), 2);
});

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

t.test('due batches: their time stops while they are decided, and in a pause', async (t) => {
  const { state, references } = createBackup([{}]);
  t.equal(countDueTicks(state, false), 1);
  t.equal(countDueTicks(state, true), 1);
  assignSequence(state, references, 1);
  state.decided = 1;
  t.equal(countDueTicks(state, false), 1);
  state.assembled = 1;
  t.equal(countDueTicks(state, false), 2, 'another proposal was decided');
  state.decided = 128;
  state.assembled = 128;
  t.equal(countDueTicks(state, true), 3, 'the primary has filled the window without them');
});
