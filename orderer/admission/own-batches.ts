/**
 * Seals this orderer's batches and tracks their progress, so that waiting clients get their
 * results. The channel calls the `on…` methods as batches are decided and certified. Next step
 * after sealing: `payload/payload.ts` sends the batch to all orderers.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { BlockSummary } from '../../api/port.ts';
import type { BatchNumber, Reference, ReplicaId } from '../consensus/types.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Batch, UnsealedBatch } from '../payload/batch.ts';
import type { EnvelopePool } from './envelope-pool.ts';
import type { Gathering } from './gathering.ts';
import type { PendingBatch } from './pending-batch.ts';
import type { Resubmission } from './resubmission.ts';
import { type SealInputs, shouldSeal } from './seal-rule.ts';

type OwnBatchesOptions = {
  readonly self: ReplicaId;
  readonly incarnation: number;
  readonly batchEnvelopesMax: number;
  readonly sealTicks: number;
  /** Own batches that may be sealed and not decided. */
  readonly undecidedBatchesMax: number;
  /** True while the open batch is to wait for more envelopes. Only channels of Fabric have this. */
  readonly isBatchHeld?: ((batch: PendingBatch, undecidedCount: number) => boolean) | undefined;
};

interface OwnBatchesPort {
  /** The highest number of this incarnation that has taken effect. */
  highestEffectiveNumber(): number;
  /** True while a published batch waits for its signature, or for the links. */
  isPublishing(): boolean;
  /** Makes a batch with this number of the envelopes. */
  encode(number: number, unsealed: UnsealedBatch, searchedHeight: number): Batch;
  /** Sends the batch to all orderers. */
  publish(batch: Batch, isCertificateAwaited: boolean): void;
}

export class OwnBatches {
  readonly #options: OwnBatchesOptions;
  readonly #pool: EnvelopePool;
  readonly #gathering: Gathering;
  readonly #port: OwnBatchesPort;
  #nextNumber = 1;

  constructor(
    options: OwnBatchesOptions,
    pool: EnvelopePool,
    gathering: Gathering,
    port: OwnBatchesPort,
  ) {
    this.#options = options;
    this.#pool = pool;
    this.#gathering = gathering;
    this.#port = port;
  }

  /** Seals and publishes the open batch if `shouldSeal` says so, unless too many own batches are undecided. */
  sealIfDue(): void {
    const { openBatch } = this.#pool;
    if (openBatch.count === 0 || !shouldSeal(this.#readSealInputs())) return;
    // After the loss of its disk, an orderer can get an incarnation that it has had before (`recovery/incarnation.ts`).
    const number = Math.max(this.#nextNumber, this.#port.highestEffectiveNumber() + 1);
    const oldestUndecided = this.#pool.oldestUndecided ?? number;
    if (number - oldestUndecided >= this.#options.undecidedBatchesMax) return;
    this.#nextNumber = number + 1;
    const batch = this.#port.encode(number, this.#pool.unsealedBatch(), openBatch.searchedHeight);
    this.#pool.markSealed(batch);
    this.#gathering.endBatchWait();
    this.#port.publish(batch, openBatch.isCertificateAwaited);
  }

  #readSealInputs(): SealInputs {
    const { batchEnvelopesMax, sealTicks, isBatchHeld } = this.#options;
    const { openBatch, undecidedCount } = this.#pool;
    return {
      isBatchFull: openBatch.isFull || openBatch.count >= batchEnvelopesMax,
      isBatchOld: openBatch.ageTicks >= sealTicks,
      expectsMore:
        isBatchHeld?.(openBatch, undecidedCount) === true ||
        this.#gathering.expectsMore(openBatch.count),
      isPublishing: undecidedCount > 0 && this.#port.isPublishing(),
      isPoolFull: this.#pool.isFull(),
      undecidedCount,
      isPrimaryWaiting: this.#gathering.isPrimaryWaiting,
    };
  }

  /**
   * These batches took effect. `hasDuplicates`: the chain had some of their envelopes already. Returns
   * true if a client waits for the certificate of one of them.
   */
  onDecided(
    effective: readonly Reference[],
    hasDuplicates: boolean,
    block: BlockSummary | undefined,
    blockEnvelopeIds: Uint8Array | undefined,
  ): boolean {
    let isAwaited = false;
    for (const pending of this.#pendingBatches(effective)) {
      isAwaited ||= pending.isCertificateAwaited;
      pending.hasDuplicates = hasDuplicates;
      pending.block = block;
      pending.blockEnvelopeIds = blockEnvelopeIds;
      this.#pool.markDecided(pending);
    }
    return isAwaited;
  }

  /**
   * Takes those of these batches out of the pool whose clients have no result yet, so that their envelopes can be
   * admitted again.
   */
  takeBack(references: readonly BatchNumber[]): Resubmission[] {
    const undecided = this.#pendingBatches(references).filter(
      ({ progress }) => progress === 'admitted',
    );
    return undecided.map((pending) => {
      const list = this.#pool.encodeEnvelopes(pending);
      this.#pool.release(pending);
      return { pending, list };
    });
  }

  /** An own config was decided, and is invalid at its place in the order. */
  onRejected(references: readonly Reference[], code: RejectionCode): void {
    for (const pending of this.#pendingBatches(references)) {
      pending.rejections.set(toHex((pending.batch as Batch).envelopeIds), code);
      this.#complete(pending);
    }
  }

  onCertified(effective: readonly Reference[]): void {
    for (const pending of this.#pendingBatches(effective)) this.#complete(pending);
  }

  /**
   * State transfer moved the chain forward: completes the batches that can no longer take effect.
   */
  onStateTransfer(canTakeEffect: (batch: BatchNumber) => boolean): void {
    for (const pending of this.#pool.sealedBatches) {
      if (canTakeEffect((pending.batch as Batch).reference)) continue;
      // It took effect in blocks that were fetched, perhaps only in part: look its envelopes up
      // there.
      pending.hasDuplicates = true;
      this.#complete(pending);
    }
  }

  /** Ends all waits for this batch. `answers.ts` then finds out if it has `rejections` instead of a certificate. */
  #complete(pending: PendingBatch): void {
    pending.advanceTo('certified');
    this.#pool.release(pending);
  }

  #pendingBatches(references: readonly BatchNumber[]): PendingBatch[] {
    const { self, incarnation } = this.#options;
    const batches: PendingBatch[] = [];
    for (const reference of references) {
      if (reference.origin !== self || reference.incarnation !== incarnation) continue;
      const pending = this.#pool.getByNumber(reference.number);
      if (pending !== undefined) batches.push(pending);
    }
    return batches;
  }
}
