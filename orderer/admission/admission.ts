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
import { validationCodes } from '../../ledger/envelope-rule.ts';
import { admitConfig, admitRows, admitRun, hasValidRow, scanList } from './admit-rows.ts';
import { Answers } from './answers.ts';
import {
  type ChainLookup,
  type ChainView,
  findConflicts,
  findPlaces,
  selectSuspectedRows,
} from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import { Resubmitter } from './resubmission.ts';
import { type Submission, SubmissionQueue } from './submission-queue.ts';
import { SubmissionResult } from './submission-result.ts';

/** Submissions that may wait for their result at a time. */
const waitersMax = 10_000;

/** For each envelope of a list, 1 if its signature is valid. Undefined if anyone may write. */
type Verdicts = Uint8Array | undefined;

/** Verdicts that came from another thread. They hold only in the epoch that has these dependencies. */
type LateVerdicts = { readonly verdicts: Uint8Array; readonly dependencies: AdmissionDependencies };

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
    this.#answers = new Answers(this.#chainView, () => this.#dependencies);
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
    try {
      const lists = submissions.map(({ list }) => list);
      this.#check(lists.length === 1 ? lists[0]! : Buffer.concat(lists), submissions);
    } catch (error) {
      for (const { reject } of submissions) reject(error);
    }
  }

  /**
   * Scans the joined list and verifies its signatures. If it has to wait, for the next epoch or for another thread,
   * it is called again afterwards and begins anew, because the config and the scanned rows may have changed.
   */
  #check(list: Uint8Array, submissions: readonly Submission[], late?: LateVerdicts): void {
    if (this.#pause !== undefined) {
      void this.#checkAfter(this.#pause.over, list, submissions);
      return;
    }
    const count = scanList(this.#dependencies, list);
    if (count < 0) {
      for (const { resolve } of submissions) resolve(undefined);
      return;
    }
    const outcome = this.#findObstacle(submissions) ?? this.#verifySignatures(list, count, late);
    if (outcome instanceof Promise) void this.#checkAfter(outcome, list, submissions);
    else this.#addToPool(list, count, submissions, outcome);
  }

  /** Why all envelopes of these submissions are rejected now, if they are. */
  #findObstacle(submissions: readonly Submission[]): RejectionCode | undefined {
    if (this.#mayBePruned(submissions[0]!)) return 'pruned';
    const waiters = submissions.filter(({ options }) => options.wait !== 'admitted').length;
    const hasRoom = waiters === 0 || this.waiters + waiters <= waitersMax;
    return this.#dependencies.closedReason() ?? (hasRoom ? undefined : 'too-many-waiters');
  }

  /** True for a list that this orderer submits again, and that may be in a block that it cannot search. Such a list comes alone. */
  #mayBePruned({ searchedHeight }: Submission): boolean {
    return (
      searchedHeight !== undefined && searchedHeight < this.#dependencies.chain.firstSearchable()
    );
  }

  #verifySignatures(
    list: Uint8Array,
    count: number,
    late: LateVerdicts | undefined,
  ): Verdicts | Promise<Verdicts> | 'pool-full' {
    const { rows, signatureVerifiers } = this.#dependencies;
    if (late?.dependencies === this.#dependencies) return late.verdicts;
    if (signatureVerifiers === undefined) return undefined;
    if (!hasValidRow(rows, count)) return new Uint8Array(count);
    return signatureVerifiers.verify('clients', list) ?? 'pool-full';
  }

  async #checkAfter(
    event: Promise<Verdicts>,
    list: Uint8Array,
    submissions: readonly Submission[],
  ): Promise<void> {
    const dependencies = this.#dependencies;
    const count = countItems(list);
    this.#incoming.envelopes += count;
    this.#incoming.bytes += list.length;
    try {
      const verdicts = await event;
      this.#incoming.envelopes -= count;
      this.#incoming.bytes -= list.length;
      this.#check(list, submissions, verdicts && { verdicts, dependencies });
    } catch (error) {
      for (const { reject } of submissions) reject(error);
    }
  }

  /** Adds the valid envelopes to the open batch, or rejects all with a code. Each client gets its part of the result. */
  #addToPool(
    list: Uint8Array,
    count: number,
    submissions: readonly Submission[],
    outcome: Verdicts | RejectionCode,
  ): void {
    const envelopeIds = this.#dependencies.rows.envelopeId.slice(0, 32 * count);
    const isAwaited = submissions.some(({ options }) => options.wait === 'certified');
    const result = new SubmissionResult(envelopeIds, count, isAwaited, this.#chainView);
    if (typeof outcome === 'string') {
      for (let row = 0; row < count; row++) result.reject(row, outcome);
    } else {
      admitRows(this.#dependencies, list, count, submissions, outcome, result);
      // The clients begin to wait only after this turn. That misses nothing: a batch remembers its stage.
      this.#dependencies.runTurn();
    }
    let from = 0;
    for (const submission of submissions) {
      const to = from + submission.count;
      this.#answer(submission, submissions.length === 1 ? result : result.slice(from, to));
      from = to;
    }
  }

  /** Possible duplicates are looked up in the ledger first. */
  #answer(submission: Submission, result: SubmissionResult): void {
    const unresolved = result.takeUnresolved();
    if (unresolved === undefined) this.#answers.answer(submission, result);
    else {
      this.#admitPossibleDuplicates(submission, unresolved, result)
        .then(() => this.#answer(submission, result))
        .catch(submission.reject);
    }
  }

  /** Looks up the unresolved rows in the ledger, and admits those that are not in the chain. */
  async #admitPossibleDuplicates(
    submission: Submission,
    defects: ReadonlyMap<number, RejectionCode | undefined>,
    result: SubmissionResult,
  ): Promise<void> {
    const dependencies = this.#dependencies;
    const { chain, rows } = dependencies;
    const { list, options } = submission;
    const searchedHeight = chain.storedHeight();
    const suspected = selectSuspectedRows(chain, [...defects.keys()], result);
    const { places } = await findPlaces(chain, suspected, result);
    const orderedRows = new Set(places.map(([row]) => row));
    const newRows = [...defects.keys()].filter((row) => !orderedRows.has(row));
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
    // Blocks may have been pruned during the lookups.
    const mayBePruned = this.#mayBePruned(submission);
    const isValid = (row: number): boolean =>
      defects.get(row) === undefined && rows.code[row] === validationCodes.valid;
    for (let at = 0; at < newRows.length; at++) {
      const row = newRows[at]!;
      const defect = defects.get(row);
      // Its verdicts belong to another config: the client has to submit it again.
      if (isOutdated) result.reject(row, 'pool-full');
      else if (mayBePruned) result.reject(row, 'pruned');
      else if (defect !== undefined) result.reject(row, defect);
      else if (isValid(row)) {
        let end = row + 1;
        for (; newRows[at + 1] === end && isValid(end); at++) end++;
        admitRun(this.#dependencies, list, row, end, result, searchedHeight);
      } else admitConfig(this.#dependencies, list, row, result, true);
    }
    this.#dependencies.runTurn();
  }
}
