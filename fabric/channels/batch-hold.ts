/**
 * Cuts batches as Fabric's Raft orderers cut blocks: at `BatchTimeout` after the first envelope, or at
 * the preferred size. Without this, an envelope is ordered as soon as possible.
 */
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { OpenBatch } from '../../orderer/channel/dependencies.ts';

export class BatchHold {
  readonly #config: () => Pick<FabricConfig, 'batchSize' | 'batchTimeoutMs'>;
  readonly #now: () => number;
  #batch: OpenBatch | undefined;
  #sinceMs = 0;

  /** `config` returns the one that is in force. */
  constructor(
    config: () => Pick<FabricConfig, 'batchSize' | 'batchTimeoutMs'>,
    now = () => performance.now(),
  ) {
    this.#config = config;
    this.#now = now;
  }

  /** True if this batch waits for more envelopes. The first call for a batch starts its time. */
  isHeld(batch: OpenBatch): boolean {
    const { batchSize, batchTimeoutMs } = this.#config();
    const nowMs = this.#now();
    if (batch !== this.#batch) [this.#batch, this.#sinceMs] = [batch, nowMs];
    const isFull =
      batch.count >= batchSize.maxMessageCount || batch.bytes >= batchSize.preferredMaxBytes;
    return !isFull && nowMs - this.#sinceMs < batchTimeoutMs;
  }
}
