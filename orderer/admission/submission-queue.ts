/**
 * Joins the lists that clients submit in one turn of the event loop, so that many small requests
 * cost one pass of admission. Large lists are spread over turns, because they would delay consensus.
 * Queued envelopes count towards the limit of the pool: a separate limit would make clients wait for
 * two full queues.
 */
import type { SubmitOptions } from '../../api/port.ts';
import { countExactItems } from '../../ledger/envelope.ts';
import type { SubmissionResult } from './submission-result.ts';

type Result = SubmissionResult | undefined;
/** The methods of `Admission` that the queue calls. */
type AdmissionSteps = {
  submit(list: Uint8Array, options: SubmitOptions): Promise<Result>;
  admit(list: Uint8Array, waiters: number): Promise<Result>;
  settle(list: Uint8Array, result: SubmissionResult, options: SubmitOptions): Promise<Result>;
};

type Submission = {
  readonly list: Uint8Array;
  /** 0 if the list cannot be split into envelopes: admission answers it alone. */
  readonly count: number;
  readonly options: SubmitOptions;
  readonly resolve: (result: Result | Promise<Result>) => void;
  readonly reject: (error: unknown) => void;
};

/** Envelopes that are admitted in one turn, unless a single list has more: a full batch. */
const envelopesPerTurn = 500;
/** Size of the buffer for joined lists that is used again. */
const keptBytes = 1 << 18;

export class SubmissionQueue {
  readonly #admission: AdmissionSteps;
  envelopes = 0;
  bytes = 0;
  #waiting: Submission[] = [];
  /** For joined lists. Undefined while an admission uses it. */
  #buffer: Uint8Array | undefined;

  constructor(admission: AdmissionSteps) {
    this.#admission = admission;
  }

  /** As `Admission.submit`, in one of the next turns. */
  submit(list: Uint8Array, options: SubmitOptions): Promise<Result> {
    return new Promise((resolve, reject) => {
      const count = Math.max(0, countExactItems(list));
      this.envelopes += count;
      this.bytes += list.length;
      if (this.#waiting.push({ list, count, options, resolve, reject }) === 1)
        setImmediate(() => this.#admitNext());
    });
  }

  #admitNext(): void {
    const submissions = this.#takeTurn();
    if (this.#waiting.length > 0) setImmediate(() => this.#admitNext());
    for (const { count, list } of submissions) {
      this.envelopes -= count;
      this.bytes -= list.length;
    }
    const joinable = submissions.filter(({ count }) => count > 0);
    // The number of clients that wait is limited, and the others are not concerned.
    const waiting = joinable.filter(({ options }) => options.wait !== 'admitted');
    const others = joinable.filter(({ options }) => options.wait === 'admitted');
    void this.#admitJoined(waiting, waiting.length);
    void this.#admitJoined(others, 0);
    for (const { count, list, options, resolve } of submissions)
      if (count === 0) resolve(this.#admission.submit(list, options));
  }

  /** Takes the submissions of one turn from the queue. */
  #takeTurn(): readonly Submission[] {
    let envelopes = 0;
    const next = this.#waiting.findIndex(({ count }, index) => {
      envelopes += count;
      return index > 0 && envelopes > envelopesPerTurn;
    });
    const submissions = this.#waiting;
    this.#waiting = next < 0 ? [] : submissions.splice(next);
    return submissions;
  }

  async #admitJoined(submissions: readonly Submission[], waiters: number): Promise<void> {
    const [first] = submissions;
    if (first === undefined) return;
    if (submissions.length === 1) {
      first.resolve(this.#admission.submit(first.list, first.options));
      return;
    }
    try {
      const buffer = this.#join(submissions);
      const bytes = submissions.reduce((sum, { list }) => sum + list.length, 0);
      const result = await this.#admission.admit(buffer.subarray(0, bytes), waiters);
      if (buffer.length === keptBytes) this.#buffer = buffer;
      let from = 0;
      for (const { list, count, options, resolve } of submissions) {
        const own = result?.slice(from, from + count);
        resolve(own && this.#admission.settle(list, own, options));
        from += count;
      }
    } catch (error) {
      for (const { reject } of submissions) reject(error);
    }
  }

  /** Copies the lists into a buffer, one after the other. */
  #join(submissions: readonly Submission[]): Uint8Array {
    const bytes = submissions.reduce((sum, { list }) => sum + list.length, 0);
    const spare = this.#buffer;
    this.#buffer = undefined;
    const buffer =
      spare !== undefined && spare.length >= bytes
        ? spare
        : new Uint8Array(Math.max(keptBytes, bytes));
    let at = 0;
    for (const { list } of submissions) {
      buffer.set(list, at);
      at += list.length;
    }
    return buffer;
  }
}
