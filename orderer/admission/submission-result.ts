/**
 * The result of one client's list. Rejected rows and duplicates are few and stored singly; all
 * others are stored as runs of rows that went into one batch. `item` makes the result of a single
 * envelope on demand.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { ItemResult } from '../../api/port.ts';
import type { Place } from '../../ledger/types.ts';
import { toHex } from '../encoding/bytes.ts';
import { type ChainView, findPlace } from './chain-lookup.ts';
import type { PendingBatch } from './pending-batch.ts';

type EnvelopeResult =
  Extract<ItemResult, { kind: 'admitted' }> | (Rejection & { readonly id: string | undefined });

/** Rows [from, to) were added to `pending`. */
type Run = { readonly from: number; readonly to: number; readonly pending: PendingBatch };

/** `why`: the cause, if the code does not say all. `place`: where the chain has its ID. */
type Rejection = {
  readonly kind: 'rejected';
  readonly code: RejectionCode;
  readonly why: string | undefined;
  readonly place: Place | undefined;
};

/** With any other code the envelope may be a stranger's, who must not learn that the chain has its ID. */
const codesWithPlace: readonly RejectionCode[] = ['identity-conflict', 'pruned', 'catching-up'];

/** What is known of a row that was not simply added to a batch. */
type Exception =
  | Rejection
  /** The same envelope is in the pool already, in this batch. */
  | { readonly kind: 'pending'; readonly pending: PendingBatch }
  /** The same envelope is in the chain already, at this place. */
  | { readonly kind: 'ordered'; readonly place: Place }
  /** It was added to a batch, and the chain has its ID at this place. */
  | { readonly kind: 'placed'; readonly place: Place }
  /** It was added to a batch, and whether the chain has it cannot be told yet. */
  | { readonly kind: 'unconfirmed'; readonly duplicate: boolean }
  /**
   * Only the ledger can tell if the chain has this envelope already, or one that comes before it in its list.
   * If the chain lacks it, `defect` rejects it.
   */
  | { readonly kind: 'unresolved'; readonly defect: RejectionCode | undefined };

export class SubmissionResult {
  readonly count: number;
  /** True if a client of this list waits for the certificate. The batches that get its envelopes must know. */
  readonly isCertificateAwaited: boolean;
  /** True if the rows are only judged, and none is added to a batch. */
  isTrial = false;
  readonly runs: Run[] = [];
  rejectedCount = 0;
  /** True if every admitted envelope has reached the stage that the client waits for. */
  isComplete = true;
  /** 32 bytes per row, from row `#firstId` on. The results of joined lists share them. */
  readonly #envelopeIds: Uint8Array;
  #firstId = 0;
  readonly #getChain: () => ChainView;
  /** By row. Most lists have none. */
  #exceptions: Map<number, Exception> | undefined;

  constructor(
    envelopeIds: Uint8Array,
    count: number,
    isCertificateAwaited: boolean,
    getChain: () => ChainView,
  ) {
    this.#envelopeIds = envelopeIds;
    this.count = count;
    this.isCertificateAwaited = isCertificateAwaited;
    this.#getChain = getChain;
  }

  /** A copy of the result for rows [from, to), the list of one client among several. */
  slice(from: number, to: number): SubmissionResult {
    const part = new SubmissionResult(
      this.#envelopeIds,
      to - from,
      this.isCertificateAwaited,
      this.#getChain,
    );
    part.#firstId = this.#firstId + from;
    for (const run of this.runs) {
      if (run.from < to && run.to > from)
        part.addRun(Math.max(run.from, from) - from, Math.min(run.to, to) - from, run.pending);
    }
    for (let row = from; this.#exceptions !== undefined && row < to; row++) {
      const exception = this.#exceptions.get(row);
      if (exception !== undefined) part.#setException(row - from, exception);
    }
    return part;
  }

  /** Takes over the result of a list that consisted of these rows, in this order. */
  adopt(rows: readonly number[], part: SubmissionResult): void {
    for (const { from, to, pending } of part.runs) {
      // Rows that were neighbours in that list need not be neighbours in this one.
      let start = from;
      for (let at = from; at < to; at++) {
        if (at + 1 < to && rows[at + 1] === rows[at]! + 1) continue;
        this.addRun(rows[start]!, rows[at]! + 1, pending);
        start = at + 1;
      }
    }
    for (const [at, exception] of part.#exceptions ?? []) this.#setException(rows[at]!, exception);
    for (const pending of part.pendingBatches())
      pending.isCertificateAwaited ||= this.isCertificateAwaited;
  }

  get admittedCount(): number {
    return this.count - this.rejectedCount;
  }

  /** 32 bytes for each row. */
  get envelopeIds(): Uint8Array {
    return this.#envelopeIds.subarray(32 * this.#firstId, 32 * (this.#firstId + this.count));
  }

  envelopeId(row: number): Uint8Array {
    const at = 32 * (this.#firstId + row);
    return this.#envelopeIds.subarray(at, at + 32);
  }

  // What admission has done with a row. A later call replaces an earlier one.

  addRun(from: number, to: number, pending: PendingBatch): void {
    this.runs.push({ from, to, pending });
  }

  reject(row: number, code: RejectionCode, place?: Place, why?: string): void {
    this.#setException(row, { kind: 'rejected', code, why, place });
  }

  markPending(row: number, pending: PendingBatch): void {
    this.#setException(row, { kind: 'pending', pending });
  }

  markOrdered(row: number, place: Place): void {
    this.#setException(row, { kind: 'ordered', place });
  }

  markPlaced(row: number, place: Place): void {
    this.#setException(row, { kind: this.#isDuplicate(row) ? 'ordered' : 'placed', place });
  }

  markUnconfirmed(row: number): void {
    this.#setException(row, { kind: 'unconfirmed', duplicate: this.#isDuplicate(row) });
    this.isComplete = false;
  }

  markUnresolved(row: number, defect?: RejectionCode): void {
    this.#setException(row, { kind: 'unresolved', defect });
  }

  #isDuplicate(row: number): boolean {
    const exception = this.#exceptions?.get(row);
    if (exception?.kind === 'unconfirmed') return exception.duplicate;
    return exception?.kind === 'ordered' || exception?.kind === 'pending';
  }

  #setException(row: number, exception: Exception): void {
    this.#exceptions ??= new Map();
    if (this.#exceptions.get(row)?.kind === 'rejected') this.rejectedCount--;
    if (exception.kind === 'rejected') this.rejectedCount++;
    this.#exceptions.set(row, exception);
  }

  /** Returns the unresolved rows with their defects, which the caller resolves. Undefined if there are none. */
  takeUnresolved(): ReadonlyMap<number, RejectionCode | undefined> | undefined {
    if (this.#exceptions === undefined) return undefined;
    const rows = new Map<number, RejectionCode | undefined>();
    for (const [row, exception] of this.#exceptions)
      if (exception.kind === 'unresolved') rows.set(row, exception.defect);
    for (const row of rows.keys()) this.#exceptions.delete(row);
    return rows.size > 0 ? rows : undefined;
  }

  rejections(): [row: number, Rejection][] {
    const all = [...(this.#exceptions ?? [])];
    return all.filter((each): each is [number, Rejection] => each[1].kind === 'rejected');
  }

  /** The batches that hold the admitted envelopes: a client waits for their progress. */
  pendingBatches(): readonly PendingBatch[] {
    const batches = this.runs.map(({ pending }) => pending);
    if (this.#exceptions !== undefined) {
      for (const exception of this.#exceptions.values())
        if (exception.kind === 'pending') batches.push(exception.pending);
    }
    return batches.length > 1 ? [...new Set(batches)] : batches;
  }

  /**
   * The rows whose batches have not simply taken effect: the chain may have had their IDs before, or they
   * were rejected after admission, with this code.
   */
  doubtfulRows(): ReadonlyMap<number, RejectionCode | undefined> {
    const rows = new Map<number, RejectionCode | undefined>();
    const addRow = (row: number, pending: PendingBatch): void => {
      const code = pending.hasRejections
        ? pending.rejections.get(toHex(this.envelopeId(row)))
        : undefined;
      if (code !== undefined || pending.hasDuplicates) rows.set(row, code);
    };
    for (const { from, to, pending } of this.runs)
      for (let row = from; row < to; row++) addRow(row, pending);
    for (const [row, exception] of this.#exceptions ?? [])
      if (exception.kind === 'pending') addRow(row, exception.pending);
    return rows;
  }

  item(row: number): EnvelopeResult {
    const id = toHex(this.envelopeId(row));
    const exception = this.#exceptions?.get(row);
    if (exception?.kind === 'rejected') {
      const place = codesWithPlace.includes(exception.code) ? exception.place : undefined;
      return { ...exception, id: exception.code === 'bad-envelope' ? undefined : id, place };
    }
    const chain = this.#getChain();
    const duplicate = this.#isDuplicate(row);
    const pending =
      exception?.kind === 'pending'
        ? exception.pending
        : this.runs.find(({ from, to }) => from <= row && row < to)?.pending;
    let place = exception !== undefined && 'place' in exception ? exception.place : undefined;
    if (pending?.progress !== 'admitted' && exception?.kind !== 'unconfirmed')
      place ??=
        findPlace(chain.recentEnvelopeIds, this.envelopeId(row)) ??
        pending?.findInBlock(this.envelopeId(row));
    const status = place !== undefined && place.block < chain.height() ? 'certified' : 'decided';
    if (place === undefined || (status === 'decided' && !chain.mayReportDecided()))
      return { kind: 'admitted', id, duplicate, status: 'admitted', place: undefined };
    return status === 'certified' && pending?.block?.number === place.block
      ? { kind: 'admitted', id, duplicate, status, place, block: pending.block }
      : { kind: 'admitted', id, duplicate, status, place };
  }
}
