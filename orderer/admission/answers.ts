/**
 * Answers a client whose list of envelopes is admitted.
 *
 * A client says how long it wants to wait: until its envelopes are `admitted`, `decided` or `certified`. But the envelopes
 * of one list may be in several batches, and each batch advances by itself. So the client waits for one batch after the
 * other. It is answered when the last one has reached the stage, when its time is up, or when it has hung up.
 *
 * Usually that is all, and the place of each envelope follows from its batch. But a batch can also take effect without
 * one of its envelopes: another orderer may have had the same ID ordered first, or a new config may have removed the
 * writer. For such a batch, `#rejectLate` looks into the chain before it answers.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import { findConflicts, findPlaces } from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import type { PendingBatch } from './pending-batch.ts';
import type { Submission } from './submission-queue.ts';
import type { SubmissionResult } from './submission-result.ts';

/**
 * These rejections describe the state of this orderer, and say nothing against the envelope. Suppose that an envelope was
 * sent to the others in a batch, and this orderer cannot admit it again because it is shutting down. The others may still
 * order it. So the client must not get one of these codes, which it would take to mean "in no block".
 */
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
        // This orderer does not vote at present, and a chain restart could give the decided place to another
        // envelope. Only a certified place is final then, so the client waits for that.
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
   * Finds out what became of envelopes whose batches have not simply taken effect. A client that gets a rejection may send
   * the same payment again under a new ID, so a rejection must be certain. There are four cases:
   *
   * - The chain has the ID with the same bytes. The client gets that place.
   * - The chain has the ID with other bytes. The envelope is rejected as an `identity-conflict`.
   * - The chain lacks the ID, and validation has rejected the envelope when it was admitted again. The client gets that code.
   * - Anything else is *unconfirmed*, for example if the block cannot be read. The envelope stays `admitted`.
   */
  async #rejectLate(
    { list, options }: Submission,
    result: SubmissionResult,
  ): Promise<SubmissionResult> {
    // The wait ends in the middle of a turn of the channel, which is still changing the chain. So that turn ends first.
    await Promise.resolve();
    const [earlyRejections, hasTimedOut] = [result.rejectedCount, !result.isComplete];
    const { chain } = this.#getDependencies();
    const lateCodes = result.doubtfulRows();
    const { places, newRows } = await findPlaces(chain, [...lateCodes.keys()], result);
    for (const [row, place] of places) result.markPlaced(row, place);
    for (const row of newRows) {
      const code = lateCodes.get(row);
      if (code === undefined || codesOfThisOrderer.has(code)) result.markUnconfirmed(row);
      else result.reject(row, code);
    }
    // Comparing the bytes needs the certified block. A client whose time is up does not wait for it once more.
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
