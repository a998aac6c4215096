/** Both steps of `BatchSealer` in one call, with any header and signature. */
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import {
  type Batch,
  type BatchHeader,
  encodeBatch,
  signBatch,
  type UnsealedBatch,
} from '../../orderer/payload/batch.ts';

export function sealBatch(
  bulk: BulkOperations,
  epoch: Uint8Array,
  header: BatchHeader,
  unsealed: UnsealedBatch,
  acquire: (bytes: number) => Uint8Array,
  sign: (batchId: Uint8Array) => Uint8Array,
): Batch {
  return signBatch(bulk, epoch, encodeBatch(epoch, header, unsealed, acquire), sign);
}
