/** An alias is a reference with the digest of a batch, and another origin, incarnation, number or size. */
import t from 'tap';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { dropBatches, findMissing } from '../../orderer/consensus/shared/batch-pool.ts';
import { batch, config, genesis } from './fixtures.ts';

t.test('pool: an alias is not ready, and its end does not remove the batch', async (t) => {
  const reference = batch(0, 1);
  for (const field of ['origin', 'incarnation', 'number', 'count', 'bytes'] as const) {
    const replica = initialState(config, { certificate: genesis });
    step(replica, { kind: 'ready', reference });
    const alias = { ...reference, [field]: reference[field] + 1 };
    dropBatches(replica, [alias]);
    t.strictSame(findMissing(replica, 'batches', [reference, alias]), [alias], field);
  }
});
