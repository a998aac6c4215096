/** The rules of a primary against those by which backups judge it, when every origin has a backlog. */
import t from 'tap';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import {
  addBatch,
  assignSequence,
  markOrdered,
} from '../../orderer/consensus/shared/batch-pool.ts';
import {
  countOrdered,
  countWaitingTicks,
  unfairnessCause,
} from '../../orderer/consensus/shared/fairness.ts';
import { initialSharedState } from '../../orderer/consensus/shared/initial-state.ts';
import { takeDueProposal } from '../../orderer/consensus/shared/proposing.ts';

const timers = { viewTimeoutTicks: 15, paceTicks: 3, statusTicks: 10 };

/** Decides one full proposal in each tick, and returns the causes for suspicion that arise. */
function orderBacklog(n: number, count: number): string[] {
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
  const causes = new Set<string>();
  for (let sequence = 1; sequence <= 200; sequence++) {
    const { references } = takeDueProposal(state, sequence, () => false)!;
    assignSequence(state, references, sequence);
    Object.assign(state, { accepted: sequence, decided: sequence, ticks: sequence });
    markOrdered(state, references);
    countOrdered(state, sequence, references);
    for (const { origin } of references) addBatchOf(origin);
    countWaitingTicks(state, false, timers.viewTimeoutTicks);
    const cause = unfairnessCause(state, timers.viewTimeoutTicks);
    if (cause !== undefined) causes.add(cause);
  }
  return [...causes];
}

t.test('fairness: a correct primary is fair when a block cannot serve all origins', async (t) => {
  for (const n of [4, 16, 31, 64])
    for (const count of [250, 500])
      t.strictSame(orderBacklog(n, count), [], `${n} origins, batches of ${count}`);
});
