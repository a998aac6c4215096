/**
 * Validates the envelopes of a client's list and adds the valid ones to the open batch. The checks,
 * in this order: one pass over the bytes (shape, channel, size, type, writer), the signature,
 * duplicates under way or in the chain, room in the pool. Rejected envelopes are not stored
 * anywhere. A config envelope is validated against the config in force and gets a batch of its own.
 * All this happens in one call, unless a list must wait for a worker thread or the next epoch.
 *
 * One instance serves all epochs of a channel, so that a waiting client gets its response even if
 * the config changes meanwhile. Next steps: `own-batches.ts` seals the open batch, and `answers.ts` lets the
 * client wait.
 */

import type { RejectionCode } from '../../api/json-types.ts';
import type { SubmitOptions } from '../../api/port.ts';
import { countExactItems, countItems } from '../../ledger/envelope.ts';
import { admitRows, hasValidRow, scanList } from './admit-rows.ts';
import { Answers } from './answers.ts';
import type { ChainLookup, ChainView } from './chain-lookup.ts';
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
  readonly #answers: Answers;
  readonly #incoming = { envelopes: 0, bytes: 0 };
  /** Set between two epochs. */
  #pause: { readonly over: Promise<undefined>; readonly end: () => void } | undefined;
  readonly resubmitter = new Resubmitter(({ list, pending }) =>
    this.submit(list, { wait: 'admitted', timeoutMs: 0 }, pending.searchedHeight),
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
    this.#answers = new Answers(() => this.#dependencies);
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

  /** Awaits nothing, unless the channel is between two epochs, or another thread verifies the signatures. */
  async #admitTogether(submissions: readonly Submission[]): Promise<void> {
    const lists = submissions.map(({ list }) => list);
    const list = lists.length === 1 ? lists[0]! : Buffer.concat(lists);
    while (this.#pause !== undefined) await this.#countAsIncoming(list, this.#pause.over);
    const dependencies = this.#dependencies;
    const { rows, signatureVerifiers } = dependencies;
    const count = scanList(dependencies, list);
    if (count < 0) {
      for (const { resolve } of submissions) resolve(undefined);
      return;
    }

    let obstacle = this.#findObstacle(submissions);
    /** For each envelope, 1 if its signature is valid. Undefined if none has to be verified. */
    let verdicts: Uint8Array | undefined;
    // Lists of strangers have no valid row, and so take no room in the queue of the verifiers.
    if (obstacle === undefined && signatureVerifiers !== undefined && hasValidRow(rows, count)) {
      const verification = signatureVerifiers.verify('clients', list);
      if (verification instanceof Promise) {
        verdicts = await this.#countAsIncoming(list, verification);
        // The next config may have other writers.
        if (this.#hasEnded(dependencies)) return this.#admitTogether(submissions);
        // Other lists have overwritten `rows` meanwhile, and may have filled the pool.
        scanList(dependencies, list);
        obstacle = this.#findObstacle(submissions);
      } else if (verification === undefined) obstacle = 'pool-full';
      else verdicts = verification;
    }

    const isAwaited = submissions.some(({ options }) => options.wait === 'certified');
    const envelopeIds = rows.envelopeId.slice(0, 32 * count);
    const result = new SubmissionResult(envelopeIds, count, isAwaited, this.#chainView);
    if (obstacle === undefined) {
      admitRows(dependencies, list, count, submissions, verdicts, result);
      // The clients begin to wait only after this turn. That misses nothing: a batch remembers its stage.
      dependencies.runTurn();
    } else for (let row = 0; row < count; row++) result.reject(row, obstacle);

    let from = 0;
    for (const submission of submissions) {
      const to = from + submission.count;
      this.#answer(submission, submissions.length === 1 ? result : result.slice(from, to));
      from = to;
    }
  }

  /** Why all envelopes of these submissions are rejected now, if they are. */
  #findObstacle(submissions: readonly Submission[]): RejectionCode | undefined {
    // A list that this orderer submits again comes alone.
    if (mayBePruned(submissions[0]!, this.#dependencies.chain)) return 'pruned';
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

  /** Possible duplicates are looked up in the ledger first. */
  #answer(submission: Submission, result: SubmissionResult): void {
    const unresolved = result.takeUnresolved();
    if (unresolved === undefined) this.#answers.answer(submission, result);
    else {
      const dependencies = this.#dependencies;
      const hasEnded = () => this.#hasEnded(dependencies);
      admitPossibleDuplicates(dependencies, submission, unresolved, result, hasEnded)
        .then(() => this.#answer(submission, result))
        .catch(submission.reject);
    }
  }
}
