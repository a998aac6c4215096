/**
 * Answers a client whose list is admitted: at once for `wait=admitted`, and otherwise when the batches with its
 * envelopes have reached the requested stage, or the time is up.
 */
import type { RejectionCode } from '../../api/json-types.ts';
import { findConflicts, findPlaces } from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import type { PendingBatch } from './pending-batch.ts';
import type { Submission } from './submission-queue.ts';
import type { SubmissionResult } from './submission-result.ts';

/** These say nothing against an envelope. If it was sent to the others before, they may order it, or have done so. */
export const codesOfThisOrderer: ReadonlySet<RejectionCode> = new Set([
  'shutting-down',
  'recovering',
  'not-a-consenter',
  'pruned',
]);

export class Answers {
  /** The number of clients that wait. */
  waitingCount = 0;
  readonly #getDependencies: () => AdmissionDependencies;

  /** `getDependencies` returns those of the current epoch, which may change while a client waits. */
  constructor(getDependencies: () => AdmissionDependencies) {
    this.#getDependencies = getDependencies;
  }

  /** Settles the submission with `result`, in which admission has recorded what it did with each envelope. */
  answer(submission: Submission, result: SubmissionResult): void {
    const { options, resolve, reject } = submission;
    const { timeoutMs, signal } = options;
    if (result.rejectedCount > 0) this.#logRejections(result);
    if (options.wait === 'admitted') {
      resolve(result);
      return;
    }
    const batches = result.pendingBatches();
    let stage = options.wait;
    /** The first batch that has not reached the stage. */
    let awaited: PendingBatch | undefined;

    const waitForNextBatch = (): void => {
      awaited = batches.find((batch) => !batch.hasReached(stage));
      if (awaited !== undefined) awaited.whenReached(stage, waitForNextBatch);
      else if (stage === 'certified' || this.#getDependencies().chain.mayReportDecided()) end();
      else {
        // This orderer may not report a decision now, so the client waits for the certificate.
        stage = 'certified';
        waitForNextBatch();
      }
    };
    const end = (): void => {
      this.waitingCount--;
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      awaited?.forget(waitForNextBatch);
      result.isComplete = awaited === undefined;
      const isDoubtful = batches.some((batch) => batch.hasRejections || batch.hasDuplicates);
      if (isDoubtful) this.#rejectLate(submission, result).then(resolve, reject);
      else resolve(result);
    };

    this.waitingCount++;
    const timer = setTimeout(end, timeoutMs);
    signal?.addEventListener('abort', end);
    waitForNextBatch();
    if (awaited !== undefined && signal?.aborted) end();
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
    const { chain } = this.#getDependencies();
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
      if (code === 'identity-conflict') result.reject(row, code, place);
      else result.markUnconfirmed(row);
    }
    if (result.rejectedCount > earlyRejections) this.#logRejections(result);
    return result;
  }

  /** The log has one line for each code. */
  #logRejections(result: SubmissionResult): void {
    const { trace } = this.#getDependencies();
    if (trace === undefined) return;
    const counts = new Map<RejectionCode, number>();
    for (const [, { code }] of result.rejections()) counts.set(code, (counts.get(code) ?? 0) + 1);
    for (const [reason, envelopes] of counts)
      trace('envelopes rejected', { reason, envelopes, submitted: result.count });
  }
}
