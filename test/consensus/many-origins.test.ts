/** The rules of a primary against those by which backups judge it, when every origin has a backlog. */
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
import { takeDueProposal } from '../../orderer/consensus/shared/proposing.ts';

const timers = { viewTimeoutTicks: 15, paceTicks: 3, statusTicks: 10 };

/** Decides one full proposal in each tick, and returns the most ticks for which a batch was due. */
function orderBacklog(n: number, count: number): number {
  const state = initialSharedState(
    { ...defaultSettings, ...faultModelOf('byzantine', n), ...timers, self: 0 },
    { sequence: 0, height: 1, tip: '', state: '', signatures: [] },
  );
  let number = 0;
  const addBatchOf = (origin: number): void => {
    const id = { origin, incarnation: 1, number: ++number, digest: `${number}` };
    addBatch(state, { ...id, count, bytes: 100 * count }, 'batches', 0);
  };
  for (let batch = 0; batch < 16 * n; batch++) addBatchOf(batch % n);
  let longest = 0;
  for (let sequence = 1; sequence <= 200; sequence++) {
    const { references } = takeDueProposal(state, sequence, () => false)!;
    assignSequence(state, references, sequence);
    Object.assign(state, {
      accepted: sequence,
      decided: sequence,
      assembled: sequence,
      ticks: sequence,
    });
    markOrdered(state, references);
    for (const { origin } of references) addBatchOf(origin);
    longest = Math.max(longest, countDueTicks(state, false));
  }
  return longest;
}

t.test(
  'due batches: a correct primary is in time when a block cannot serve all origins',
  async (t) => {
    for (const n of [4, 16, 31, 64])
      for (const count of [250, 500])
        t.ok(orderBacklog(n, count) < 8, `${n} origins, batches of ${count}`);
  },
);
