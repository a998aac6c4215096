/** Orderers with and without workers in one cluster. `npm run sim -- --profile workers` makes more such runs. */
import t from 'tap';
import { faultModelNames } from '../../ledger/fault-model.ts';
import { createCase, runCase } from './regression-case.ts';

t.test('workers: jobs that end in any order violate no invariant', async (t) => {
  const events = new Set<string>();
  for (let seed = 1; seed <= 6; seed++) {
    const faultModel = faultModelNames[seed % faultModelNames.length]!;
    const { failures, eventCounts } = await runCase(
      createCase(BigInt(seed), 'workers', faultModel),
    );
    t.strictSame(failures, [], `seed ${seed} in ${faultModel}`);
    for (const event of eventCounts.keys()) events.add(event);
  }
  const expected = ['job: list', 'job: hash', 'job: batch', 'job: block', 'config in force'];
  t.strictSame(
    expected.filter((event) => !events.has(event)),
    [],
  );
});
