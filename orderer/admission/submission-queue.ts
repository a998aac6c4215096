/**
 * Collects the lists that clients submit in one pass of the event loop, and gives them to admission together. Many
 * small requests then share one scan, one call of the signature verifier and one turn of the channel. Next step:
 * `admission.ts`.
 */
import type { SubmitOptions } from '../../api/port.ts';
import { countExactItems } from '../../ledger/envelope.ts';
import type { SubmissionResult } from './submission-result.ts';

/** A client's list on its way through admission. */
export type Submission = {
  readonly list: Uint8Array;
  /** The number of its envelopes. It is negative if the list cannot be split. */
  readonly count: number;
  readonly options: SubmitOptions;
  /** Only for a list that this orderer submits again: it may have been ordered from this block on. */
  readonly searchedHeight?: number | undefined;
  /** The result is undefined if the list cannot be split into envelopes. */
  readonly resolve: (result: SubmissionResult | undefined) => void;
  readonly reject: (error: unknown) => void;
};

/** More envelopes wait for the next pass, so that votes are not delayed. A single list may have more. */
const envelopesPerPassMax = 500;

export class SubmissionQueue {
  /** What waits here. It counts towards the limit of the pool, so that clients do not wait in two full queues. */
  envelopes = 0;
  bytes = 0;
  readonly #admit: (submissions: readonly Submission[]) => void;
  readonly #waiting: Submission[] = [];

  /** `admit` joins the lists, and settles each submission when its result is known. */
  constructor(admit: (submissions: readonly Submission[]) => void) {
    this.#admit = admit;
  }

  /** The bytes must not change until the promise is settled. */
  submit(list: Uint8Array, options: SubmitOptions): Promise<SubmissionResult | undefined> {
    const count = countExactItems(list);
    return new Promise((resolve, reject) => {
      const submission = { list, count, options, resolve, reject };
      // A malformed list would spoil the lists that are joined with it, and a trial would leave them out.
      if (count <= 0 || options.isTrial) this.#admit([submission]);
      else this.#enqueue(submission);
    });
  }

  #enqueue(submission: Submission): void {
    this.envelopes += submission.count;
    this.bytes += submission.list.length;
    this.#waiting.push(submission);
    if (this.#waiting.length === 1) setImmediate(() => this.#admitNext());
  }

  #admitNext(): void {
    const submissions = this.#takeNext();
    if (this.#waiting.length > 0) setImmediate(() => this.#admitNext());
    // Admission rejects joined lists as a whole if too many clients wait for a stage. That must not
    // affect clients that wait for none.
    const waiting = submissions.filter(({ options }) => options.wait !== 'admitted');
    const notWaiting = submissions.filter(({ options }) => options.wait === 'admitted');
    if (waiting.length > 0) this.#admit(waiting);
    if (notWaiting.length > 0) this.#admit(notWaiting);
  }

  /** Removes the submissions for one pass from the queue: at least one. */
  #takeNext(): readonly Submission[] {
    let taken = 0;
    let envelopes = 0;
    for (const { count, list } of this.#waiting) {
      if (taken > 0 && envelopes + count > envelopesPerPassMax) break;
      taken++;
      envelopes += count;
      this.bytes -= list.length;
    }
    this.envelopes -= envelopes;
    return this.#waiting.splice(0, taken);
  }
}
