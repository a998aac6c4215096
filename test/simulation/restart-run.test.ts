/** Random runs that end in an operator's restart (`restart-run.ts`). */
import t from 'tap';
import { faultModelNames } from '../../ledger/fault-model.ts';
import { simulateRestart } from './restart-run.ts';

for (const faultModel of faultModelNames) {
  t.test(`restart, ${faultModel}: random runs keep each answer, or name it`, async (t) => {
    const outcomes: string[] = [];
    for (let seed = 1n; seed <= 20n; seed++) {
      const { outcome, details } = await simulateRestart(seed, faultModel);
      t.not(outcome, 'failed', `seed ${seed}: ${outcome} ${details.join('; ')}`);
      outcomes.push(outcome);
    }
    t.ok(outcomes.includes('kept'));
  });
}
