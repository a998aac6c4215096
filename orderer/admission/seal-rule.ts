/**
 * Decides when the open batch is sealed. Ordering a batch costs far more than an envelope in it, so batches should be
 * large under load. But an envelope should not wait while the orderer has nothing else to do.
 */

export type SealInputs = {
  /** True if a further envelope did not fit, or the batch holds a config, which must be alone. */
  readonly isBatchFull: boolean;
  /** True if the batch has been open for the setting `sealMs`. */
  readonly isBatchOld: boolean;
  /** True if more envelopes are expected: returning clients (`gathering.ts`), or those of a Fabric channel (`batch-hold.ts`). */
  readonly expectsMore: boolean;
  /** True while a device signs the previous batch, or the links carry it. The slower they are, the larger the batches become. */
  readonly isPublishing: boolean;
  /** True if admission rejects further envelopes until a block is certified. */
  readonly isPoolFull: boolean;
  /** Own batches that are sealed and not decided. */
  readonly undecidedCount: number;
  /** True while the primary waits for batches, so that this one would join the undecided ones in its proposal. */
  readonly isPrimaryWaiting: boolean;
};

/** Call it only for a batch that has envelopes. */
export function shouldSeal(inputs: SealInputs): boolean {
  if (inputs.isBatchFull) return true;
  if (inputs.isPublishing) return false;
  if (inputs.expectsMore && !inputs.isPoolFull) return false;
  if (inputs.undecidedCount === 0 || inputs.isPrimaryWaiting) return true;
  return inputs.isBatchOld;
}
