/** Own batches whose signature comes later. */
import t from 'tap';
import type { Reference } from '../../orderer/consensus/types.ts';
import { createManualDevice } from '../support/signing.ts';
import { createBatch, createReplica } from './replica.ts';

const signature = new Uint8Array(64);

t.test('payload: an own batch is not sent, journalled or served before it is signed', async (t) => {
  const { signer, open } = createManualDevice();
  const { payload, steps } = createReplica({ signer });
  const { batch, digest } = createBatch({ origin: 1 });
  payload.publish(batch);
  t.strictSame([steps, payload.get(digest), payload.isPublishing], [[], undefined, true]);
  await open[0]!.answer(signature);
  t.strictSame([steps, payload.isPublishing], [['broadcast', 'journal'], false]);
});

t.test('payload: an unsigned batch is given up if another one takes its number', async (t) => {
  const { signer, open } = createManualDevice();
  const { payload, effective } = createReplica({ signer });
  const batches = [1, 2].map((number) => createBatch({ origin: 1, number }));
  for (const { batch } of batches) payload.publish(batch);
  effective.add(1);
  const obsolete: Reference[] = [];
  payload.dropObsoleteBeforeSigning(obsolete);
  t.strictSame(obsolete, [batches[0]!.reference]);
  for (const { answer } of open) await answer(signature);
  t.strictSame(
    batches.map(({ digest }) => payload.get(digest) !== undefined),
    [false, true],
  );
});
