/**
 * Submits envelopes again that were admitted and are in no block: those of an earlier config, which the config
 * in force must validate, and those of a batch that is stale (`blocks/stale-batches.ts`) or obsolete. Clients that wait for the old
 * batch get the result of the new ones.
 *
 * While this orderer was cut off, the others may have ordered such an envelope and pruned its block. So admission takes
 * it again only if it can search all blocks since the first time. Otherwise its client learns that the outcome is unknown.
 *
 * A faulty primary makes a whole batch stale with a copy of one of its envelopes, which is then in the chain. It could repeat that
 * for ever if new envelopes kept joining the others. So admission takes no new ones while any waits for its third batch.
 * The batches then go one at a time, because only the first ones of an origin have a deadline, and a long queue would turn stale.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import { toHex } from '../encoding/bytes.ts';
import type { EnvelopePool } from './envelope-pool.ts';
import type { PendingBatch } from './pending-batch.ts';
import type { SubmissionResult } from './submission-result.ts';

export type Resubmission = { readonly pending: PendingBatch; readonly list: Uint8Array };

/** Rejections that are worth retrying. */
const retryableRejections: readonly RejectionCode[] = ['pool-full', 'catching-up'];

type Submit = (resubmission: Resubmission) => Promise<SubmissionResult | undefined>;

export class Resubmitter {
  readonly #submit: Submit;
  readonly #hasUndecided: () => boolean;
  readonly #waiting: Resubmission[] = [];
  #isResubmitting = false;
  /** Batches that have failed after an earlier one, and whose envelopes are not decided yet. */
  #starvingCount = 0;

  constructor(submit: Submit, hasUndecided: () => boolean) {
    this.#submit = submit;
    this.#hasUndecided = hasUndecided;
  }

  /** True while envelopes wait for the next tick. */
  get isBusy(): boolean {
    return this.#waiting.length > 0;
  }

  /** True while no new envelopes may be admitted. */
  get isStarving(): boolean {
    return this.#starvingCount > 0;
  }

  /** The batches whose envelopes wait here. */
  get waitingBatches(): PendingBatch[] {
    return this.#waiting.map(({ pending }) => pending);
  }

  add(resubmissions: readonly Resubmission[]): void {
    this.#waiting.push(...resubmissions);
    for (const { pending } of resubmissions) {
      if (!pending.isResubmission) continue;
      this.#starvingCount++;
      pending.whenReached('decided', () => this.#starvingCount--);
    }
  }

  /** Takes over all uncertified envelopes of the last epoch's pool, for the next `resubmit`. */
  takeOver(pool: EnvelopePool): void {
    for (const pending of pool.uncertifiedBatches)
      this.#waiting.push({ pending, list: pool.encodeEnvelopes(pending) });
  }

  /** Submits as many lists as there is room for; the others wait for a tick. */
  async resubmit(): Promise<void> {
    if (this.#isResubmitting) return;
    this.#isResubmitting = true;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (this.isStarving && this.#hasUndecided()) break;
      const result = (await this.#submit(next)) as SubmissionResult;
      const rejections = new Map(
        result.rejections().map(([row, { code }]) => [toHex(result.envelopeId(row)), code]),
      );
      if ([...rejections.values()].some((code) => retryableRejections.includes(code))) break;
      this.#waiting.shift();
      trackProgress(next.pending, result, rejections);
    }
    this.#isResubmitting = false;
  }
}

/** Advances the old batch when all batches that now hold its envelopes have advanced. */
function trackProgress(
  pending: PendingBatch,
  result: SubmissionResult,
  rejections: ReadonlyMap<string, RejectionCode>,
): void {
  const pendingBatches = [...result.pendingBatches()];
  for (const next of pendingBatches) {
    next.isCertificateAwaited ||= pending.isCertificateAwaited;
    next.isResubmission = true;
  }
  // The chain may have had some of its envelopes before.
  pending.hasDuplicates = true;
  for (const [id, code] of rejections) pending.rejections.set(id, code);
  for (const progress of ['decided', 'certified'] as const) {
    let remaining = pendingBatches.length;
    const onReached = (): void => {
      if (--remaining > 0) return;
      for (const [id, code] of pendingBatches.flatMap(({ rejections }) => [...rejections]))
        pending.rejections.set(id, code);
      pending.advanceTo(progress);
    };
    if (pendingBatches.length === 0) onReached();
    for (const next of pendingBatches) next.whenReached(progress, onReached);
  }
}
