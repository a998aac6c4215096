/**
 * Validates the envelopes of a client's list and adds the valid ones to the open batch. The checks,
 * in this order: one pass over the bytes (shape, channel, size, type, writer), the signature,
 * duplicates under way or in the chain, room in the pool. Rejected envelopes are not stored
 * anywhere. A config envelope is validated against the config in force and gets a batch of its own.
 * All this happens in one call, unless a list must wait for another thread, the ledger or the next epoch.
 *
 * One instance serves all epochs of a channel, so that a waiting client gets its response even if
 * the config changes meanwhile. Next steps: `own-batches.ts` seals the open batch, and `answers.ts` lets the
 * client wait.
 */

import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { SubmitOptions } from '../../api/port.ts';
import { saveRows } from '../../ledger/bulk/bulk.ts';
import { countExactItems, countItems, encodeList, splitList } from '../../ledger/envelope.ts';
import { admitRows, checkSignatures, scanList } from './admit-rows.ts';
import { Answers } from './answers.ts';
import type { ChainView } from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import { admitPossibleDuplicates, mayBePruned } from './possible-duplicates.ts';
import { Resubmitter } from './resubmission.ts';
import { type Submission, SubmissionQueue } from './submission-queue.ts';
import { SubmissionResult } from './submission-result.ts';

/** Submissions that may wait for their result at a time. */
const waitersMax = 10_000;

export class Admission {
  #dependencies: AdmissionDependencies;
  /** The way of all lists that clients submit. */
  readonly queue = new SubmissionQueue((submissions) => this.admit(submissions));
  readonly #answers = new Answers(() => this.#dependencies);
  readonly #incoming = { envelopes: 0, bytes: 0 };
  /** Set between two epochs. */
  #pause: { readonly over: Promise<undefined>; readonly end: () => void } | undefined;
  readonly resubmitter = new Resubmitter(
    ({ list, pending }) =>
      this.submit(list, { wait: 'admitted', timeoutMs: 0 }, pending.searchedHeight),
    () => this.#dependencies.pool.undecidedCount + this.#dependencies.pool.openBatch.count > 0,
  );
  /** The chain of the current epoch, which may change while a client waits. */
  readonly #getChain = (): ChainView => this.#dependencies.chain;

  constructor(dependencies: AdmissionDependencies) {
    this.#dependencies = dependencies;
  }

  /** Ends the epoch: submissions wait until `resume`. */
  pause(): void {
    let end = (): void => {};
    const over = new Promise<undefined>((resolve) => {
      end = () => resolve(undefined);
    });
    this.#pause ??= { over, end };
  }

  /** Begins the next epoch, and resubmits what the last one left uncertified. */
  resume(dependencies: AdmissionDependencies): void {
    const { pool } = this.#dependencies;
    this.#dependencies = dependencies;
    this.#pause?.end();
    this.#pause = undefined;
    this.resubmitter.takeOver(pool);
    this.tick();
  }

  /** See `ChainView.mayReportDecided`. */
  get mayReportDecided(): boolean {
    return this.#getChain().mayReportDecided();
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.resubmitter.isBusy;
  }

  tick(): void {
    if (this.isBusy) this.resubmitter.resubmit().catch(this.#dependencies.onFatal);
  }

  /**
   * The first block that must be searched for the envelopes that wait to be admitted again, or that may have to be and were
   * sealed since this time. Infinite if there are none.
   */
  firstBlockToSearch(sealedSinceMs: number): number {
    return [...this.#dependencies.pool.sealedBatches]
      .filter(({ progress, sealedAtMs }) => progress === 'admitted' && sealedAtMs >= sealedSinceMs)
      .concat(this.resubmitter.waitingBatches)
      .reduce(
        (first, { searchedHeight }) => Math.min(first, searchedHeight),
        Number.POSITIVE_INFINITY,
      );
  }

  /** Envelopes that wait for the next epoch or for the verification of their signatures. */
  get incoming(): { readonly envelopes: number; readonly bytes: number } {
    return this.#incoming;
  }

  get waiters(): number {
    return this.#answers.waitingCount;
  }

  /**
   * Admits a list at once, without the queue. The bytes must not change until the promise is settled. Undefined if
   * they cannot be split into envelopes.
   */
  submit(
    list: Uint8Array,
    options: SubmitOptions,
    searchedHeight?: Submission['searchedHeight'],
  ): Promise<SubmissionResult | undefined> {
    return new Promise((resolve, reject) =>
      this.admit([
        { list, count: countExactItems(list), options, searchedHeight, resolve, reject },
      ]),
    );
  }

  /** Admits the lists in one pass, and settles each submission when its result is known. */
  admit(submissions: readonly Submission[]): void {
    this.#admitTogether(submissions).catch((error) => {
      for (const { reject } of submissions) reject(error);
    });
  }

  /**
   * Awaits nothing, unless the channel is between two epochs, or another thread verifies the signatures. If the epoch
   * ends during that verification, the loop checks the lists again, because the next config may have other writers.
   */
  async #admitTogether(submissions: readonly Submission[]): Promise<void> {
    const lists = submissions.map(({ list }) => list);
    const list = lists.length === 1 ? lists[0]! : Buffer.concat(lists);
    for (;;) {
      while (this.#pause !== undefined) await this.#countAsIncoming(list, this.#pause.over);
      const dependencies = this.#dependencies;
      const count = scanList(dependencies, list);
      if (count < 0) {
        for (const { resolve } of submissions) resolve(undefined);
        return;
      }
      const check = this.#findObstacle(submissions) ?? checkSignatures(dependencies, list, count);
      if (typeof check === 'string') return this.#rejectAll(submissions, count, check);
      if (!(check instanceof Promise)) return this.#admitChecked(submissions, list, count, check);

      const restoreRows = saveRows(dependencies.rows, count);
      const verdicts = await this.#countAsIncoming(list, check);
      if (this.#hasEnded(dependencies)) continue;
      // Other lists have overwritten the scanned rows meanwhile, and may have filled the pool.
      restoreRows();
      const obstacle = this.#findObstacle(submissions);
      if (obstacle !== undefined) return this.#rejectAll(submissions, count, obstacle);
      return this.#admitChecked(submissions, list, count, verdicts);
    }
  }

  /** The shared rows must be those of `list`. `verdicts`: see `checkSignatures`. */
  #admitChecked(
    submissions: readonly Submission[],
    list: Uint8Array,
    count: number,
    verdicts: Uint8Array | undefined,
  ): void {
    const result = this.#createResult(submissions, count);
    result.isTrial = submissions[0]!.options.isTrial === true;
    admitRows(this.#dependencies, list, count, submissions, verdicts, result);
    // The clients begin to wait only after this turn. That misses nothing: a batch remembers its stage.
    this.#dependencies.runTurn();
    this.#answerEach(submissions, result);
  }

  #rejectAll(submissions: readonly Submission[], count: number, code: RejectionCode): void {
    const result = this.#createResult(submissions, count);
    for (let row = 0; row < count; row++) result.reject(row, code);
    this.#answerEach(submissions, result);
  }

  /** An empty result for the list that the shared rows describe. */
  #createResult(submissions: readonly Submission[], count: number): SubmissionResult {
    const isAwaited = submissions.some(({ options }) => options.wait === 'certified');
    const envelopeIds = this.#dependencies.rows.envelopeId.slice(0, 32 * count);
    return new SubmissionResult(envelopeIds, count, isAwaited, this.#getChain);
  }

  /** Why all envelopes of these submissions are rejected now, if they are. */
  #findObstacle(submissions: readonly Submission[]): RejectionCode | undefined {
    // A list that this orderer submits again comes alone.
    if (mayBePruned(submissions[0]!, this.#dependencies.chain)) return 'pruned';
    if (this.resubmitter.isStarving && submissions[0]!.searchedHeight === undefined)
      return 'pool-full';
    const waiters = submissions.filter(({ options }) => options.wait !== 'admitted').length;
    const hasRoom = waiters === 0 || this.waiters + waiters <= waitersMax;
    return this.#dependencies.closedReason() ?? (hasRoom ? undefined : 'too-many-waiters');
  }

  /** True if the epoch that has these dependencies is over. */
  #hasEnded(dependencies: AdmissionDependencies): boolean {
    return dependencies !== this.#dependencies || this.#pause !== undefined;
  }

  /** Counts the list as `incoming` until the event. */
  async #countAsIncoming<T>(list: Uint8Array, event: Promise<T>): Promise<T> {
    const count = countItems(list);
    this.#incoming.envelopes += count;
    this.#incoming.bytes += list.length;
    try {
      return await event;
    } finally {
      this.#incoming.envelopes -= count;
      this.#incoming.bytes -= list.length;
    }
  }

  /** Gives each client its part of the result. Possible duplicates are looked up in the ledger first. */
  #answerEach(submissions: readonly Submission[], joined: SubmissionResult): void {
    let from = 0;
    for (const submission of submissions) {
      const to = from + submission.count;
      const result = submissions.length === 1 ? joined : joined.slice(from, to);
      const unresolved = result.takeUnresolved();
      if (unresolved === undefined) this.#answers.answer(submission, result);
      else this.#answerAfterLookup(submission, unresolved, result).catch(submission.reject);
      from = to;
    }
  }

  async #answerAfterLookup(
    submission: Submission,
    unresolved: ReadonlyMap<number, RejectionCode | undefined>,
    result: SubmissionResult,
  ): Promise<void> {
    const dependencies = this.#dependencies;
    const hasEnded = () => this.#hasEnded(dependencies);
    const outdatedRows = await admitPossibleDuplicates(
      dependencies,
      submission,
      unresolved,
      result,
      hasEnded,
    );
    if (outdatedRows.length > 0) {
      // They were validated under a config that is no longer in force, so they take the whole way again.
      const envelopes = splitList(submission.list)!;
      const list = encodeList(outdatedRows.map((row) => envelopes[row]!));
      const { timeoutMs } = submission.options;
      const options = { wait: 'admitted', timeoutMs, isTrial: result.isTrial } as const;
      result.adopt(outdatedRows, (await this.submit(list, options, submission.searchedHeight))!);
    }
    this.#answers.answer(submission, result);
  }
}
