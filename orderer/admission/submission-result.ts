/**
 * The result of one client's list. Rejected rows and duplicates are few and stored singly; all
 * others are stored as runs of rows that went into one batch. `item` makes the result of a single
 * envelope on demand.
 */
import type { RejectionCode } from '../../api/json-types.ts';
import type { ItemResult } from '../../api/port.ts';
import type { EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { Place } from '../../ledger/types.ts';
import { toHex } from '../encoding/bytes.ts';
import type { PendingBatch } from './envelope-pool.ts';

export type EnvelopeResult =
  | Extract<ItemResult, { kind: 'admitted' }>
  | {
      readonly kind: 'rejected';
      readonly id: string | undefined;
      readonly code: RejectionCode;
      /** What is wrong with a config. */
      readonly why: string | undefined;
      readonly place: Place | undefined;
    };

/** The chain, as far as results depend on it. */
export interface ChainView {
  /** Number of certified blocks. */
  height(): number;
  /** Envelope IDs in the duplicate window → (block, index). */
  readonly recentEnvelopeIds: EnvelopeIdTable;
}

/** Rows [from, to) were added to `pending`. */
type Run = { readonly from: number; readonly to: number; readonly pending: PendingBatch };

/** What is known of each row of a list. Results of several clients can share it. */
class Rows {
  readonly envelopeIds: Uint8Array;
  readonly rejections = new Map<number, RejectionCode>();
  readonly reasons = new Map<number, string>();
  /** Places in the chain of rows that are duplicates or conflicts. */
  readonly places = new Map<number, Place>();
  /** Rows that repeat an envelope in the pool, with the batch that has it. */
  readonly pendingDuplicates = new Map<number, PendingBatch>();
  readonly runs: Run[] = [];
  /** Rows that may be in the chain already, until they were looked up there. */
  unresolved: number[] = [];

  constructor(envelopeIds: Uint8Array) {
    this.envelopeIds = envelopeIds;
  }
}

export class SubmissionResult {
  readonly count: number;
  readonly #rows: Rows;
  /** The first one of `#rows` that belongs to this result. */
  readonly #first: number;
  readonly #chain: ChainView;
  /** True if every admitted envelope has reached the stage that the client waits for. */
  isComplete = true;

  private constructor(rows: Rows, first: number, count: number, chain: ChainView) {
    this.#rows = rows;
    this.#first = first;
    this.count = count;
    this.#chain = chain;
  }

  /** `envelopeIds`: 32 bytes per row. */
  static create(envelopeIds: Uint8Array, chain: ChainView): SubmissionResult {
    return new SubmissionResult(new Rows(envelopeIds), 0, envelopeIds.length / 32, chain);
  }

  /** The result for rows [from, to), the list of one client among several. */
  slice(from: number, to: number): SubmissionResult {
    return new SubmissionResult(this.#rows, this.#first + from, to - from, this.#chain);
  }

  /** True if this row of `#rows` belongs to this result. */
  #has(row: number): boolean {
    return row >= this.#first && row < this.#first + this.count;
  }

  get rejectedCount(): number {
    const { rejections } = this.#rows;
    if (rejections.size === 0 || this.count === this.#rows.envelopeIds.length / 32)
      return rejections.size;
    return [...rejections.keys()].filter((row) => this.#has(row)).length;
  }

  rejectionCounts(): ReadonlyMap<RejectionCode, number> {
    const counts = new Map<RejectionCode, number>();
    for (const [row, code] of this.#rows.rejections)
      if (this.#has(row)) counts.set(code, (counts.get(code) ?? 0) + 1);
    return counts;
  }

  get admittedCount(): number {
    return this.count - this.rejectedCount;
  }

  envelopeId(row: number): Uint8Array {
    const at = 32 * (this.#first + row);
    return this.#rows.envelopeIds.subarray(at, at + 32);
  }

  addRun(from: number, to: number, pending: PendingBatch): void {
    this.#rows.runs.push({ from: this.#first + from, to: this.#first + to, pending });
  }

  reject(row: number, code: RejectionCode, place?: Place): void {
    this.#rows.rejections.set(this.#first + row, code);
    if (place !== undefined) this.#rows.places.set(this.#first + row, place);
  }

  rejectConfig(row: number, { code, why }: ConfigRejection): void {
    this.reject(row, code);
    this.#rows.reasons.set(this.#first + row, why);
  }

  /** The same envelope is in the pool already, in this batch. */
  markPending(row: number, pending: PendingBatch): void {
    this.#rows.pendingDuplicates.set(this.#first + row, pending);
  }

  /** The same envelope is in the chain already, at this place. */
  markOrdered(row: number, place: Place): void {
    this.#rows.places.set(this.#first + row, place);
  }

  /** Only the ledger can tell if the chain has this envelope already. */
  markUnresolved(row: number): void {
    this.#rows.unresolved.push(this.#first + row);
  }

  /** Returns the unresolved rows, which the caller resolves. */
  takeUnresolved(): readonly number[] {
    const { unresolved } = this.#rows;
    if (unresolved.length === 0) return unresolved;
    this.#rows.unresolved = unresolved.filter((row) => !this.#has(row));
    return unresolved.filter((row) => this.#has(row)).map((row) => row - this.#first);
  }

  /** Rows [from, to) were added to `pending`. */
  get runs(): readonly Run[] {
    const { runs } = this.#rows;
    const end = this.#first + this.count;
    return runs
      .filter(({ from, to }) => from < end && to > this.#first)
      .map(({ from, to, pending }) => ({
        from: Math.max(0, from - this.#first),
        to: Math.min(to, end) - this.#first,
        pending,
      }));
  }

  /** The batches that hold the admitted envelopes: a client waits for their progress. */
  pendingBatches(): readonly PendingBatch[] {
    const batches = this.runs.map(({ pending }) => pending);
    for (const [row, pending] of this.#rows.pendingDuplicates)
      if (this.#has(row)) batches.push(pending);
    return batches.length > 1 ? [...new Set(batches)] : batches;
  }

  /** Rows that were rejected after admission. */
  lateRejections(): [number, RejectionCode][] {
    const pendingBatches = this.pendingBatches().filter(({ rejections }) => rejections.size > 0);
    if (pendingBatches.length === 0) return [];
    const rejections: [number, RejectionCode][] = [];
    for (let row = 0; row < this.count; row++) {
      const id = toHex(this.envelopeId(row));
      const pending = pendingBatches.find(({ rejections }) => rejections.has(id));
      if (pending !== undefined)
        rejections.push([row, pending.rejections.get(id) as RejectionCode]);
    }
    return rejections;
  }

  /** Rows whose envelope ID may have been in the chain before their batch took effect. */
  possibleDuplicates(): readonly number[] {
    return this.runs.flatMap(({ from, to, pending }) =>
      pending.hasDuplicates ? Array.from({ length: to - from }, (_, i) => from + i) : [],
    );
  }

  item(row: number): EnvelopeResult {
    const { rejections, places, reasons, pendingDuplicates, runs } = this.#rows;
    const sharedRow = this.#first + row;
    const code = rejections.get(sharedRow);
    const knownPlace = places.get(sharedRow);
    const envelopeId = this.envelopeId(row);
    const id = toHex(envelopeId);
    if (code !== undefined) {
      const why = reasons.get(sharedRow);
      const reportedId = code === 'bad-envelope' ? undefined : id;
      return { kind: 'rejected', id: reportedId, code, why, place: knownPlace };
    }
    const joined = pendingDuplicates.get(sharedRow);
    const duplicate = knownPlace !== undefined || joined !== undefined;
    const pending =
      joined ?? runs.find(({ from, to }) => from <= sharedRow && sharedRow < to)?.pending;
    const found =
      pending?.progress === 'admitted' ? undefined : this.#chain.recentEnvelopeIds.find(envelopeId);
    const place = knownPlace ?? (found && { block: found.high, index: found.low });
    if (place === undefined) return { kind: 'admitted', id, duplicate, status: 'admitted', place };
    const status = place.block < this.#chain.height() ? 'certified' : 'decided';
    return { kind: 'admitted', id, duplicate, status, place };
  }
}
