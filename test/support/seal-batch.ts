/** Copies envelopes into a buffer and seals and signs them, with any header and signature. */
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import {
  type Batch,
  type BatchHeader,
  encodeBatch,
  encodeBatchId,
  envelopesOffset,
  type UnsealedBatch,
  writeSignature,
} from '../../orderer/payload/batch.ts';

export function sealBatch(
  bulk: BulkOperations,
  epoch: Uint8Array,
  header: BatchHeader,
  unsealed: Omit<UnsealedBatch, 'buffer'>,
  acquire: (bytes: number) => Uint8Array,
  sign: (batchId: Uint8Array) => Uint8Array,
): Batch {
  const start = envelopesOffset(unsealed.count);
  const buffer = acquire(start + unsealed.envelopes.length);
  const envelopes = buffer.subarray(start, start + unsealed.envelopes.length);
  envelopes.set(unsealed.envelopes);
  const batch = encodeBatch(bulk, epoch, header, { ...unsealed, buffer, envelopes });
  writeSignature(batch, sign(encodeBatchId(epoch, batch.reference)));
  return batch;
}
