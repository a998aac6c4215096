/**
 * Joins the lists that clients submit in one turn of the event loop, so that many small requests
 * cost one pass of admission. Large lists are spread over turns, because they would delay consensus.
 * A lone client has nothing to be joined with: its list is admitted at once.
 *
 * Queued envelopes count towards the limit of the pool: a separate limit would make clients wait for
 * two full queues.
 */
import type { SubmitOptions } from '../../api/port.ts';
import { countExactItems } from '../../ledger/envelope.ts';
import type { SubmissionResult } from './submission-result.ts';

/** A client's list on its way through admission. */
export type Submission = {
  readonly list: Uint8Array;
  /** Its envelopes; −1 if it cannot be split. */
  readonly count: number;
  readonly options: SubmitOptions;
  readonly resolve: (result: SubmissionResult | undefined) => void;
  readonly reject: (error: unknown) => void;
};

/** The members of `Admission` that the queue uses. */
type AdmissionPort = {
  readonly isIdle: boolean;
  admit(submissions: readonly Submission[]): void;
};

/** Envelopes that are admitted in one turn, unless a single list has more: a full batch. */
const envelopesPerTurn = 500;

export class SubmissionQueue {
  readonly #admission: AdmissionPort;
  envelopes = 0;
  bytes = 0;
  readonly #waiting: Submission[] = [];
  /**
   * True if the last list found this orderer idle. Of clients that submit together, the first one
   * finds it idle, too, but the last one does not.
   */
  #wasAlone = false;

  constructor(admission: AdmissionPort) {
    this.#admission = admission;
  }

  /** As `Admission.submit`, at once or in one of the next turns. */
  submit(
    list: Uint8Array,
    options: SubmitOptions,
    count = countExactItems(list),
  ): Promise<SubmissionResult | undefined> {
    return new Promise((resolve, reject) => {
      const submission: Submission = { list, count, options, resolve, reject };
      const isAlone = this.#waiting.length === 0 && this.#admission.isIdle;
      if (isAlone && this.#wasAlone && submission.count < envelopesPerTurn) {
        this.#admission.admit([submission]);
        // Rejected lists leave the orderer idle, and a flood of them must share its passes, too.
        this.#wasAlone = !this.#admission.isIdle;
      } else {
        this.#wasAlone = isAlone;
        this.#count(submission);
        this.#enqueue(submission);
      }
    });
  }

  #count({ count, list }: Submission): void {
    this.envelopes += Math.max(0, count);
    this.bytes += list.length;
  }

  #enqueue(submission: Submission): void {
    if (this.#waiting.push(submission) === 1) setImmediate(this.#admitNext);
  }

  readonly #admitNext = (): void => {
    const submissions = this.#takeTurn();
    if (this.#waiting.length > 0) setImmediate(this.#admitNext);
    // The number of clients that wait is limited, and the others are not concerned.
    const waiting: Submission[] = [];
    const others: Submission[] = [];
    for (const submission of submissions) {
      // A list that cannot be split would spoil those that are joined with it.
      if (submission.count <= 0) this.#admission.admit([submission]);
      else (submission.options.wait === 'admitted' ? others : waiting).push(submission);
    }
    if (waiting.length > 0) this.#admission.admit(waiting);
    if (others.length > 0) this.#admission.admit(others);
  };

  /** Takes the submissions of one turn from the queue. */
  #takeTurn(): readonly Submission[] {
    let taken = 0;
    let envelopes = 0;
    for (const { count, list } of this.#waiting) {
      if (taken > 0 && envelopes + count > envelopesPerTurn) break;
      taken++;
      envelopes += Math.max(0, count);
      this.bytes -= list.length;
    }
    this.envelopes -= envelopes;
    return this.#waiting.splice(0, taken);
  }
}
