/**
 * Validates the envelopes of a client's list and adds the valid ones to the open batch. The checks,
 * in this order: one pass over the bytes (shape, channel, size, type, writer), the signature,
 * duplicates under way or in the chain, room in the pool. Rejected envelopes are not stored
 * anywhere. A config envelope is validated against the config in force and gets a batch of its own.
 * All this happens in one call, unless a list must wait for a worker thread or the next epoch.
 *
 * One instance serves all epochs of a channel, so that a waiting client gets its response even if
 * the config changes meanwhile. Next step: `own-batches.ts` seals the open batch.
 */

import type { RejectionCode } from '../../api/json-types.ts';
import type { SubmitOptions } from '../../api/port.ts';
import { countExactItems, countItems } from '../../ledger/envelope.ts';
import { validationCodes } from '../../ledger/envelope-rule.ts';
import { admitConfig, admitRows, admitRun, hasValidRow, scanList } from './admit-rows.ts';
import { type ChainLookup, type ChainView, findConflicts, findPlaces } from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import type { PendingBatch } from './pending-batch.ts';
import { Resubmitter } from './resubmission.ts';
import { StageWaits } from './stage-waits.ts';
import { type Submission, SubmissionQueue } from './submission-queue.ts';
import { SubmissionResult } from './submission-result.ts';

/** Submissions that may wait for their result at a time. */
const waitersMax = 10_000;

/** These say nothing against an envelope. If it was sent to the others before, one of them may still carry it. */
export const codesOfThisOrderer: ReadonlySet<RejectionCode> = new Set([
  'shutting-down',
  'recovering',
  'not-a-consenter',
]);

/** Verdicts on the signatures of a list. They hold only in the epoch in which they were made. */
type Verified = { readonly verdicts: Uint8Array; readonly epoch: AdmissionDependencies };

export class Admission {
  #dependencies: AdmissionDependencies;
  /** The way of all lists that clients submit. */
  readonly queue = new SubmissionQueue((submissions) => this.admit(submissions));
  readonly #waits: StageWaits;
  readonly #incoming = { envelopes: 0, bytes: 0 };
  /** Set between two epochs. */
  #pause: { readonly over: Promise<undefined>; readonly end: () => void } | undefined;
  readonly resubmitter = new Resubmitter((list) =>
    this.submit(list, { wait: 'admitted', timeoutMs: 0 }),
  );
  /** Reads the chain of the current epoch. */
  readonly #chainView: ChainView;

  constructor(dependencies: AdmissionDependencies) {
    this.#dependencies = dependencies;
    const getChain = (): ChainLookup => this.#dependencies.chain;
    this.#chainView = {
      height: () => getChain().height(),
      mayReportDecided: () => getChain().mayReportDecided(),
      get recentEnvelopeIds() {
        return getChain().recentEnvelopeIds;
      },
    };
    this.#waits = new StageWaits(this.#chainView);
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
    return this.#chainView.mayReportDecided();
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.resubmitter.isBusy;
  }

  tick(): void {
    if (this.isBusy) this.resubmitter.resubmit().catch(this.#dependencies.onFatal);
  }

  /** Envelopes that wait for the next epoch or for the verification of their signatures. */
  get incoming(): { readonly envelopes: number; readonly bytes: number } {
    return this.#incoming;
  }

  get waiters(): number {
    return this.#waits.count;
  }

  /**
   * Admits a list at once, without the queue. The bytes must not change until the promise is settled. Undefined if
   * they cannot be split into envelopes.
   */
  submit(list: Uint8Array, options: SubmitOptions): Promise<SubmissionResult | undefined> {
    return new Promise((resolve, reject) =>
      this.admit([{ list, count: countExactItems(list), options, resolve, reject }]),
    );
  }

  /** Admits the lists in one pass, and settles each submission when its result is known. */
  admit(submissions: readonly Submission[]): void {
    try {
      const joined =
        submissions.length === 1
          ? (submissions[0] as Submission).list
          : Buffer.concat(submissions.map(({ list }) => list));
      this.#admitJoined(joined, submissions, undefined);
    } catch (error) {
      for (const { reject } of submissions) reject(error);
    }
  }

  /** `verified`: the verdicts of a worker thread, for which an earlier call has waited. */
  #admitJoined(
    list: Uint8Array,
    submissions: readonly Submission[],
    verified: Verified | undefined,
  ): void {
    if (this.#pause !== undefined) {
      void this.#admitAfter(this.#pause.over, list, submissions);
      return;
    }
    const dependencies = this.#dependencies;
    const { rows, signatureVerifiers } = dependencies;
    const count = scanList(dependencies, list);
    if (count < 0) {
      for (const { resolve } of submissions) resolve(undefined);
      return;
    }
    const waits = submissions.map(({ options }) => options.wait);
    const waiters = waits.filter((wait) => wait !== 'admitted').length;
    let rejection = dependencies.closedReason() ?? this.#checkWaiters(waiters);
    let verdicts = verified?.epoch === dependencies ? verified.verdicts : undefined;
    if (signatureVerifiers !== undefined && rejection === undefined && verdicts === undefined) {
      const answer = hasValidRow(rows, count)
        ? signatureVerifiers.verify('clients', list)
        : new Uint8Array(count);
      if (answer instanceof Promise) {
        void this.#admitAfter(answer, list, submissions);
        return;
      }
      if (answer === undefined) rejection = 'pool-full';
      verdicts = answer;
    }
    const envelopeIds = rows.envelopeId.slice(0, 32 * count);
    const result = new SubmissionResult(
      envelopeIds,
      count,
      waits.includes('certified'),
      this.#chainView,
    );
    if (rejection === undefined) {
      admitRows(dependencies, list, count, verdicts, result);
      dependencies.onAdmitted();
    } else for (let row = 0; row < count; row++) result.reject(row, rejection);
    let from = 0;
    for (const submission of submissions) {
      const to = from + submission.count;
      this.#settle(submission, submissions.length === 1 ? result : result.slice(from, to));
      from = to;
    }
  }

  #checkWaiters(count: number): RejectionCode | undefined {
    return count > 0 && this.#waits.count + count > waitersMax ? 'too-many-waiters' : undefined;
  }

  /** Admits the list when a pause is over, or its signatures are verified. */
  async #admitAfter(
    event: Promise<Uint8Array | undefined>,
    list: Uint8Array,
    submissions: readonly Submission[],
  ): Promise<void> {
    const epoch = this.#dependencies;
    const count = countItems(list);
    this.#incoming.envelopes += count;
    this.#incoming.bytes += list.length;
    try {
      const verdicts = await event;
      this.#incoming.envelopes -= count;
      this.#incoming.bytes -= list.length;
      this.#admitJoined(list, submissions, verdicts && { verdicts, epoch });
    } catch (error) {
      for (const { reject } of submissions) reject(error);
    }
  }

  /** Looks up possible duplicates in the chain, and waits for the requested stage. */
  #settle(submission: Submission, result: SubmissionResult): void {
    const { options, resolve, reject } = submission;
    const unresolved = result.takeUnresolved();
    if (unresolved !== undefined) {
      this.#admitPossibleDuplicates(submission, unresolved, result)
        .then(() => this.#settle(submission, result))
        .catch(reject);
      return;
    }
    if (result.rejectedCount > 0) this.#explainRejections(result);
    if (options.wait === 'admitted') resolve(result);
    else this.#waitFor(options, submission, result);
  }

  #waitFor(options: SubmitOptions, submission: Submission, result: SubmissionResult): void {
    const { resolve, reject } = submission;
    const batches = result.pendingBatches();
    this.#waits.add(batches, options, (isComplete) => {
      result.isComplete = isComplete;
      if (batches.some(mayRejectLate)) this.#rejectLate(submission, result).then(resolve, reject);
      else resolve(result);
    });
  }

  /** Looks up the unresolved rows in the ledger, and admits those that are not in the chain. */
  async #admitPossibleDuplicates(
    { list, options }: Submission,
    defects: ReadonlyMap<number, RejectionCode | undefined>,
    result: SubmissionResult,
  ): Promise<void> {
    const dependencies = this.#dependencies;
    const { chain, rows } = dependencies;
    const searchedHeight = chain.storedHeight();
    const { places, newRows } = await findPlaces(chain, [...defects.keys()], result);
    for (const [row, place] of places) result.markOrdered(row, place);
    const conflicts = await findConflicts(chain, list, places, options.timeoutMs);
    for (const { row, place, code } of conflicts) {
      const defect = code === 'identity-conflict' ? defects.get(row) : undefined;
      if (defect === undefined) result.reject(row, code, place);
      else result.reject(row, defect);
    }
    if (newRows.length === 0) return;
    // Other lists have overwritten `rows` meanwhile.
    scanList(this.#dependencies, list);
    const isOutdated = dependencies !== this.#dependencies || this.#pause !== undefined;
    for (const row of newRows) {
      const defect = defects.get(row);
      // Its verdicts belong to another config: the client has to submit it again.
      if (isOutdated) result.reject(row, 'pool-full');
      else if (defect !== undefined) result.reject(row, defect);
      else if (rows.code[row] === validationCodes.valid)
        admitRun(this.#dependencies, list, row, row + 1, result, searchedHeight);
      else admitConfig(this.#dependencies, list, row, result, true);
    }
    this.#dependencies.onAdmitted();
  }

  /**
   * Finds out what became of envelopes whose batches have not simply taken effect. One is rejected only if
   * it is certain that it was not ordered. If that is unknown, it stays `admitted`.
   */
  async #rejectLate(
    { list, options }: Submission,
    result: SubmissionResult,
  ): Promise<SubmissionResult> {
    // The chain is read only after the turn of the channel in which the wait has ended.
    await Promise.resolve();
    const [earlyRejections, hasTimedOut] = [result.rejectedCount, !result.isComplete];
    // An envelope ID that the chain had before may belong to an envelope with other content. Its block
    // may have left the duplicate window.
    const { chain } = this.#dependencies;
    const lateCodes = result.doubtfulRows();
    const { places, newRows } = await findPlaces(chain, [...lateCodes.keys()], result);
    for (const [row, place] of places) result.markPlaced(row, place);
    for (const row of newRows) {
      const code = lateCodes.get(row);
      if (code === undefined || codesOfThisOrderer.has(code)) result.markUnconfirmed(row);
      else result.reject(row, code);
    }
    const timeoutMs = hasTimedOut ? 0 : options.timeoutMs;
    for (const { row, place, code } of await findConflicts(chain, list, places, timeoutMs)) {
      if (code === 'catching-up') result.markUnconfirmed(row);
      else result.reject(row, code, place);
    }
    if (result.rejectedCount > earlyRejections) this.#explainRejections(result);
    return result;
  }

  /** The log has one line for each code. */
  #explainRejections(result: SubmissionResult): void {
    const { trace } = this.#dependencies;
    if (trace === undefined) return;
    for (const [reason, envelopes] of result.rejectionCounts())
      trace('envelopes rejected', { reason, envelopes, submitted: result.count });
  }
}

const mayRejectLate = (batch: PendingBatch): boolean => batch.hasRejections || batch.hasDuplicates;
