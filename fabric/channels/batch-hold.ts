/**
 * Cuts batches as Fabric's Raft orderers cut blocks: at `BatchTimeout` after the first envelope, or at
 * the preferred size. Without this, an envelope is ordered as soon as possible.
 */
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { OpenBatch } from '../../orderer/channel/dependencies.ts';

/**
 * `config` returns the one that is in force. The result is true if a batch waits for more envelopes.
 * The first call for a batch starts its time.
 */
export function createBatchHold(
  config: () => Pick<FabricConfig, 'batchSize' | 'batchTimeoutMs'>,
  now = () => performance.now(),
): (batch: OpenBatch) => boolean {
  let current: OpenBatch | undefined;
  let sinceMs = 0;
  return (batch) => {
    const { batchSize, batchTimeoutMs } = config();
    const nowMs = now();
    if (batch !== current) [current, sinceMs] = [batch, nowMs];
    const isFull =
      batch.count >= batchSize.maxMessageCount || batch.bytes >= batchSize.preferredMaxBytes;
    return !isFull && nowMs - sinceMs < batchTimeoutMs;
  };
}
