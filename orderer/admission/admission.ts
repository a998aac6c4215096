/**
 * Validates the envelopes of a client's list and adds the valid ones to the open batch. The checks,
 * in this order: one pass over the bytes (shape, channel, size, type, writer), the signature,
 * duplicates under way or in the chain, room in the pool. Rejected envelopes are not stored
 * anywhere. A config envelope is validated against the config in force and gets a batch of its own.
 *
 * One instance serves all epochs of a channel, so that a waiting client gets its response even if
 * the config changes meanwhile. Next step: `own-batches.ts` seals the open batch.
 */

import type { RejectionCode } from '../../api/json-types.ts';
import type { SubmitOptions } from '../../api/port.ts';
import type { Columns } from '../../ledger/bulk/bulk.ts';
import { countItems } from '../../ledger/envelope.ts';
import { validationCodes } from '../../ledger/envelope-rule.ts';
import { admitConfig, admitRows, admitRun, scanList } from './admit-rows.ts';
import { type ChainLookup, findConflicts, findPlace, findPlaces } from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import { Resubmitter } from './resubmission.ts';
import { SubmissionQueue } from './submission-queue.ts';
import { type ChainView, SubmissionResult } from './submission-result.ts';

/** Submissions that may wait for their result at a time. */
const waitersMax = 10_000;

export class Admission {
  #dependencies: AdmissionDependencies;
  /** The way of all lists that clients submit. */
  readonly queue = new SubmissionQueue(this);
  #waiters = 0;
  readonly #incoming = { envelopes: 0, bytes: 0 };
  /** Set between two epochs. */
  #pause: { readonly over: Promise<void>; readonly end: () => void } | undefined;
  readonly #resubmitter = new Resubmitter((list) =>
    this.submit(list, { wait: 'admitted', timeoutMs: 0 }),
  );
  /** Reads the chain of the current epoch. */
  readonly #chainView: ChainView;

  constructor(dependencies: AdmissionDependencies) {
    this.#dependencies = dependencies;
    const getChain = (): ChainLookup => this.#dependencies.chain;
    this.#chainView = {
      height: () => getChain().height(),
      get recentEnvelopeIds() {
        return getChain().recentEnvelopeIds;
      },
    };
  }

  /** Ends the epoch: submissions wait until `resume`. */
  pause(): void {
    let end = (): void => {};
    const over = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#pause ??= { over, end };
  }

  /** Begins the next epoch, and resubmits what the last one left uncertified. */
  resume(dependencies: AdmissionDependencies): void {
    const { pool } = this.#dependencies;
    this.#dependencies = dependencies;
    this.#pause?.end();
    this.#pause = undefined;
    this.#resubmitter.takeOver(pool);
    this.tick();
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.#resubmitter.isBusy;
  }

  tick(): void {
    if (this.isBusy) this.#resubmitter.resubmit().catch(this.#dependencies.onFatal);
  }

  /** Envelopes that wait for the next epoch or for the verification of their signatures. */
  get incoming(): { readonly envelopes: number; readonly bytes: number } {
    return this.#incoming;
  }

  async #trackIncoming<T>(promise: Promise<T>, envelopes: number, bytes: number): Promise<T> {
    this.#incoming.envelopes += envelopes;
    this.#incoming.bytes += bytes;
    const value = await promise;
    this.#incoming.envelopes -= envelopes;
    this.#incoming.bytes -= bytes;
    return value;
  }

  get waiters(): number {
    return this.#waiters;
  }

  /**
   * Submits a client's list. The bytes must not change until the promise is settled. Undefined if
   * they cannot be split into envelopes.
   */
  async submit(list: Uint8Array, options: SubmitOptions): Promise<SubmissionResult | undefined> {
    const result = await this.admit(list, options.wait === 'admitted' ? 0 : 1);
    return result && this.settle(list, result, options);
  }

  /**
   * The first half of `submit`: validates the envelopes, and admits the valid ones that are not in
   * the chain. The lists of several clients can be joined for it: pass each one's part of the result
   * to `settle`. `waiters`: how many of them will wait for a later stage.
   */
  async admit(list: Uint8Array, waiters: number): Promise<SubmissionResult | undefined> {
    let verdicts: Uint8Array | undefined;
    let dependencies: AdmissionDependencies | undefined;
    // Repeated if the epoch changes during the verification: the verdicts belong to the old config.
    while (dependencies !== this.#dependencies || this.#pause !== undefined) {
      if (this.#pause !== undefined)
        await this.#trackIncoming(this.#pause.over, countItems(list), list.length);
      dependencies = this.#dependencies;
      const { rows, signatureVerifiers } = dependencies;
      if (signatureVerifiers === undefined) continue;
      const count = scanList(this.#dependencies, list);
      if (count < 0) return undefined;
      // Skip the verification if every envelope is rejected anyway.
      const needsVerification =
        this.#dependencies.closedReason() === undefined &&
        rows.code.subarray(0, count).some((code) => code === validationCodes.valid);
      if (!needsVerification) {
        // No `await` until the rejection: the pool could have room again, and would admit envelopes
        // with unverified signatures.
        verdicts = new Uint8Array(count);
        continue;
      }
      const pendingVerdicts = signatureVerifiers.verify('clients', list);
      if (pendingVerdicts === undefined) return this.#rejectAll(rows, count, 'pool-full');
      verdicts = await this.#trackIncoming(pendingVerdicts, count, list.length);
    }
    const { rows } = this.#dependencies;
    const count = scanList(this.#dependencies, list);
    if (count < 0) return undefined;
    const hasTooManyWaiters = waiters > 0 && this.#waiters + waiters > waitersMax;
    const rejection =
      this.#dependencies.closedReason() ?? (hasTooManyWaiters ? 'too-many-waiters' : undefined);
    if (rejection !== undefined) return this.#rejectAll(rows, count, rejection);
    const result = SubmissionResult.create(rows.envelopeId.slice(0, 32 * count), this.#chainView);
    admitRows(this.#dependencies, list, count, verdicts, result);
    this.#dependencies.onAdmitted();
    return result;
  }

  /**
   * The second half of `submit`: looks up possible duplicates in the chain, and waits for the
   * requested stage. `list` has the envelopes of this result.
   */
  async settle(
    list: Uint8Array,
    result: SubmissionResult,
    options: SubmitOptions,
  ): Promise<SubmissionResult> {
    const unresolved = result.takeUnresolved();
    if (unresolved.length > 0)
      await this.#admitPossibleDuplicates(list, unresolved, result, options.timeoutMs);
    const earlyRejections = this.#explainRejections(result);
    if (options.wait === 'admitted') return result;
    await this.#wait(result, options);
    for (const [row, code] of result.lateRejections()) result.reject(row, code);
    // An envelope ID that the chain had before may belong to an envelope with other content.
    const possibleDuplicates = result.possibleDuplicates();
    if (possibleDuplicates.length > 0) {
      const { chain } = this.#dependencies;
      const duplicates = possibleDuplicates.flatMap((row) => {
        const place = findPlace(chain.recentEnvelopeIds, result.envelopeId(row));
        return place === undefined ? [] : [[row, place] as const];
      });
      const conflicts = await findConflicts(chain, list, duplicates, options.timeoutMs);
      for (const { row, place, code } of conflicts) result.reject(row, code, place);
    }
    if (result.rejectedCount > earlyRejections) this.#explainRejections(result);
    return result;
  }

  /** Returns the number of rejected envelopes. The log has one line for each code. */
  #explainRejections(result: SubmissionResult): number {
    const { trace } = this.#dependencies;
    if (trace !== undefined)
      for (const [reason, envelopes] of result.rejectionCounts())
        trace('envelopes rejected', { reason, envelopes, submitted: result.count });
    return result.rejectedCount;
  }

  #rejectAll(rows: Columns, count: number, code: RejectionCode): SubmissionResult {
    const result = SubmissionResult.create(rows.envelopeId.slice(0, 32 * count), this.#chainView);
    for (let row = 0; row < count; row++) result.reject(row, code);
    return result;
  }

  /** Looks up the unresolved rows in the ledger, and admits those that are not in the chain. */
  async #admitPossibleDuplicates(
    list: Uint8Array,
    possibleDuplicates: readonly number[],
    result: SubmissionResult,
    timeoutMs: number,
  ): Promise<void> {
    const dependencies = this.#dependencies;
    const { chain, rows } = dependencies;
    const { places, newRows } = await findPlaces(chain, possibleDuplicates, result);
    for (const [row, place] of places) result.markOrdered(row, place);
    for (const { row, place, code } of await findConflicts(chain, list, places, timeoutMs)) {
      result.reject(row, code, place);
    }
    if (newRows.length === 0) return;
    // Other lists have overwritten `rows` meanwhile.
    scanList(this.#dependencies, list);
    const isOutdated = dependencies !== this.#dependencies || this.#pause !== undefined;
    for (const row of newRows) {
      // Its verdicts belong to another config: the client has to submit it again.
      if (isOutdated) result.reject(row, 'pool-full');
      else if (rows.code[row] === validationCodes.valid)
        admitRun(this.#dependencies, list, row, row + 1, result);
      else admitConfig(this.#dependencies, list, row, result, true);
    }
    this.#dependencies.onAdmitted();
  }

  /** Resolves when the admitted envelopes have reached the stage, or after the timeout. */
  async #wait(result: SubmissionResult, { wait, timeoutMs, signal }: SubmitOptions): Promise<void> {
    const pendingBatches = result.pendingBatches();
    if (pendingBatches.length === 0) return;
    if (signal?.aborted) {
      result.isComplete = false;
      return;
    }
    this.#waiters++;
    await new Promise<void>((resolve) => {
      let remaining = pendingBatches.length;
      const finish = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', finish);
        result.isComplete = remaining === 0;
        resolve();
      };
      const timer = setTimeout(finish, timeoutMs);
      signal?.addEventListener('abort', finish);
      for (const pending of pendingBatches) {
        pending.whenReached(wait, () => {
          remaining--;
          if (remaining === 0) finish();
        });
      }
    });
    this.#waiters--;
  }
}
