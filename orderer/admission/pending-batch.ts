/** The progress of an own batch, and the clients that wait for it. `envelope-pool.ts` has its envelopes. */
import type { RejectionCode, TransactionStage } from '../../api/formats/json-types.ts';
import type { BlockSummary } from '../../api/port.ts';
import type { Place } from '../../ledger/types.ts';
import type { Batch } from '../payload/batch.ts';

/** An own batch, from its first envelope to the certificate of its block. */
export class PendingBatch {
  /**
   * Key in the table of pending envelope IDs. A batch gets its own number only when it is sealed.
   */
  readonly id: number;
  count = 0;
  bytes = 0;
  ageTicks = 0;
  /** Admission has found none of its envelopes in the blocks below this height. */
  searchedHeight = Number.MAX_SAFE_INTEGER;
  /** Wall clock, ms. */
  sealedAtMs = 0;
  /** The time from then until the links had taken it. */
  linkWaitMs = 0;
  /** Undefined while this is the open batch. */
  batch: Batch | undefined;
  /**
   * True if the chain had envelope IDs of this batch before it took effect. The envelopes there may
   * have other content.
   */
  hasDuplicates = false;
  /** The block of the sequence in which the batch took effect, if it made one. */
  block: BlockSummary | undefined;
  blockEnvelopeIds: Uint8Array | undefined;
  /** Where `findInBlock` has last found an ID. The next one mostly follows it. */
  #foundAt = 0;
  /** True if the batch holds a config envelope, which must be its only one. */
  hasConfig = false;
  /** True if one of its envelopes was in an earlier batch (`resubmission.ts`). */
  isResubmission = false;
  /** True if it takes no further envelope: the next one did not fit, or it holds a config. */
  isFull = false;
  /** True if a client waits for the certificate of its block. It stays true if the client gives up. */
  isCertificateAwaited = false;
  #rejections: Map<string, RejectionCode> | undefined;
  #progress: TransactionStage = 'admitted';
  /** Callbacks, by the stage for which they wait. */
  #onDecided: (() => void)[] = [];
  #onCertified: (() => void)[] = [];

  constructor(id: number) {
    this.id = id;
  }

  get progress(): TransactionStage {
    return this.#progress;
  }

  /** Envelopes that were rejected after admission, by transaction id. */
  get rejections(): Map<string, RejectionCode> {
    this.#rejections ??= new Map();
    return this.#rejections;
  }

  get hasRejections(): boolean {
    return this.#rejections !== undefined && this.#rejections.size > 0;
  }

  /** For an envelope that has left a small duplicate window before its client is answered. */
  findInBlock(envelopeId: Uint8Array): Place | undefined {
    if (this.block === undefined || this.blockEnvelopeIds === undefined) return undefined;
    const { buffer, byteOffset, length } = this.blockEnvelopeIds;
    const ids = Buffer.from(buffer, byteOffset, length);
    const at = ids.indexOf(envelopeId, this.#foundAt);
    this.#foundAt = at < 0 ? ids.indexOf(envelopeId) : at;
    return this.#foundAt < 0 ? undefined : { block: this.block.number, index: this.#foundAt / 32 };
  }

  hasReached(target: TransactionStage): boolean {
    return target === 'admitted' || this.#progress === target || this.#progress === 'certified';
  }

  /** Calls back once, as soon as the batch has reached `target`; at once if it has. */
  whenReached(target: TransactionStage, callback: () => void): void {
    if (this.hasReached(target)) callback();
    else (target === 'decided' ? this.#onDecided : this.#onCertified).push(callback);
  }

  /** Takes back a callback of `whenReached`. */
  forget(callback: () => void): void {
    for (const callbacks of [this.#onDecided, this.#onCertified]) {
      const index = callbacks.indexOf(callback);
      if (index >= 0) callbacks.splice(index, 1);
    }
  }

  /** `hasDuplicates` and `rejections` must be set before: the callbacks read them. */
  advanceTo(progress: 'decided' | 'certified'): void {
    this.#progress = progress;
    const onDecided = this.#onDecided;
    this.#onDecided = [];
    for (const callback of onDecided) callback();
    if (progress === 'decided') return;
    const onCertified = this.#onCertified;
    this.#onCertified = [];
    for (const callback of onCertified) callback();
  }
}
