/**
 * Seals this orderer's batches and tracks their progress, so that waiting clients get their
 * results. The channel calls the `on…` methods as batches are decided and certified. Next step
 * after sealing: `payload/payload.ts` sends the batch to all orderers.
 */
import type { RejectionCode } from '../../api/json-types.ts';
import type { BlockSummary } from '../../api/port.ts';
import type { BatchNumber, Reference, ReplicaId } from '../consensus/types.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Batch, UnsealedBatch } from '../payload/batch.ts';
import { type EnvelopePool, largeBatchEnvelopes } from './envelope-pool.ts';
import type { Gathering } from './gathering.ts';
import type { PendingBatch } from './pending-batch.ts';
import type { Resubmission } from './resubmission.ts';

export type OwnBatchesOptions = {
  readonly self: ReplicaId;
  readonly incarnation: number;
  readonly batchEnvelopesMax: number;
  readonly sealTicks: number;
  readonly paceTicks: number;
  /** True while the open batch is to wait for more envelopes. */
  readonly isBatchHeld?: ((batch: PendingBatch) => boolean) | undefined;
  /** Own batches that may be sealed and not decided. */
  readonly undecidedBatchesMax: number;
  /** The highest number of this incarnation that has taken effect. */
  readonly highestEffective: () => number;
};

type CreateBatch = (number: number, unsealed: UnsealedBatch, searchedHeight: number) => Batch;

type GatheringView = Pick<Gathering, 'isOpen' | 'holds' | 'endHold'>;

export type SealReason = 'full' | 'idle' | 'age' | 'wait';

/**
 * Why the open batch is sealed now, or 'wait'. A sequence costs far more than an envelope, so
 * batches should be full under load; a single envelope leaves at once if no own batch is undecided.
 * Large batches are sealed once in a pace interval, since the primary proposes them no more often.
 * That saves CPU under full load, and adds up to one interval of latency.
 */
export function sealReason(
  open: { readonly count: number; readonly ageTicks: number },
  undecidedCount: number,
  limits: Pick<OwnBatchesOptions, 'batchEnvelopesMax' | 'sealTicks' | 'paceTicks'>,
): SealReason {
  if (open.count === 0) return 'wait';
  if (open.count >= limits.batchEnvelopesMax) return 'full';
  if (undecidedCount === 0) return 'idle';
  const paceTicks = open.count >= largeBatchEnvelopes ? limits.paceTicks : 0;
  return open.ageTicks >= Math.max(limits.sealTicks, paceTicks) ? 'age' : 'wait';
}

export class OwnBatches {
  readonly #options: OwnBatchesOptions;
  readonly #pool: EnvelopePool;
  readonly #gathering: GatheringView;
  readonly #createBatch: CreateBatch;
  readonly #broadcast: (batch: Batch, pending: PendingBatch) => void;
  #nextNumber = 1;

  /**
   * `createBatch` makes the envelopes a batch with this number; `broadcast` sends it to all orderers.
   */
  constructor(
    options: OwnBatchesOptions,
    pool: EnvelopePool,
    gathering: GatheringView,
    createBatch: CreateBatch,
    broadcast: (batch: Batch, pending: PendingBatch) => void,
  ) {
    this.#options = options;
    this.#pool = pool;
    this.#gathering = gathering;
    this.#createBatch = createBatch;
    this.#broadcast = broadcast;
  }

  /** Seals the open batch if it is due. */
  sealIfDue(): void {
    const { openBatch } = this.#pool;
    if (openBatch.count === 0) return;
    const isSmall = openBatch.count < largeBatchEnvelopes;
    // While the primary waits, a further batch joins the same sequence as the undecided ones.
    const undecidedCount = isSmall && this.#gathering.isOpen ? 0 : this.#pool.undecidedCount;
    const reason = sealReason(openBatch, undecidedCount, this.#options);
    // A full pool admits nothing more, so that a held batch could not grow.
    const isHeld =
      ((isSmall && this.#gathering.holds(openBatch.count)) ||
        this.#options.isBatchHeld?.(openBatch) === true) &&
      reason !== 'full' &&
      !this.#pool.isFull();
    if (openBatch.hasConfig || (reason !== 'wait' && !isHeld)) this.sealOpenBatch();
  }

  /** Seals and broadcasts the open batch. False if too many own batches are undecided. */
  sealOpenBatch(): boolean {
    // After the loss of its disk, an orderer can get an incarnation that it has had before (`recovery/incarnation.ts`).
    this.#nextNumber = Math.max(this.#nextNumber, this.#options.highestEffective() + 1);
    const oldest = this.#pool.oldestUndecided ?? this.#nextNumber;
    if (this.#nextNumber - oldest >= this.#options.undecidedBatchesMax) return false;
    const batch = this.#createBatch(
      this.#nextNumber++,
      this.#pool.unsealedBatch(),
      this.#pool.openBatch.searchedHeight,
    );
    this.#gathering.endHold();
    this.#broadcast(batch, this.#pool.markSealed(batch));
    return true;
  }

  /**
   * These batches took effect. `hasDuplicates`: the chain had some of their envelopes already. Returns
   * true if a client waits for the certificate of one of them.
   */
  onDecided(
    effective: readonly Reference[],
    hasDuplicates: boolean,
    block: BlockSummary | undefined,
  ): boolean {
    let isAwaited = false;
    for (const pending of this.#pendingBatches(effective)) {
      isAwaited ||= pending.isCertificateAwaited;
      pending.hasDuplicates = hasDuplicates;
      pending.block = block;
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
