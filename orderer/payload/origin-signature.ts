/**
 * Every batch carries the signature of its origin over the batch ID, and is stored only if that is valid
 * (protocol.md §3.2). So any replica that holds a batch can give it to any other, and no replica can make a batch in
 * the name of another. In the fault model `crash` no replica would, so batches are not signed there.
 */

import {
  type Batch,
  encodeBatchId,
  type ReceivedBatch,
  signatureOf,
  writeSignature,
} from './batch.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

/**
 * Calls back when the batch may be sent. One that needs no signature waits for those of earlier blocks all the same, so
 * that an orderer does not make blocks faster than its key can sign them.
 */
export function signBatch(
  { faultModel, epoch }: PayloadOptions,
  { signing }: PayloadDependencies,
  batch: Batch,
  onSigned: () => void,
): void {
  if (faultModel.name === 'crash') signing.afterEarlier(onSigned);
  else {
    signing.sign(encodeBatchId(epoch, batch.reference), (signature) => {
      writeSignature(batch, signature);
      onSigned();
    });
  }
}

/** True if the batch comes from its origin. A valid signature is also compared with earlier ones, for evidence. */
export function verifyOrigin(
  { faultModel, epoch }: PayloadOptions,
  { keys, equivocationDetector }: PayloadDependencies,
  batch: ReceivedBatch,
): boolean {
  if (faultModel.name === 'crash') return true;
  const { origin } = batch.reference;
  const batchId = encodeBatchId(epoch, batch.reference);
  const signature = signatureOf(batch);
  if (signature.length === 0 || !keys[origin]!.verify(batchId, signature)) return false;
  equivocationDetector.observe(origin, batchId, signature);
  return true;
}
