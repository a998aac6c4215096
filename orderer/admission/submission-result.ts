/**
 * The result of one client's list. Rejected rows and duplicates are few and stored singly; all
 * others are stored as runs of rows that went into one batch. `item` makes the result of a single
 * envelope on demand.
 */
import type { RejectionCode } from '../../api/json-types.ts';
import type { ItemResult } from '../../api/port.ts';
import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { Place } from '../../ledger/types.ts';
import { toHex } from '../encoding/bytes.ts';
import { type ChainView, findPlace } from './chain-lookup.ts';
import type { AwaitedStages, PendingBatch } from './pending-batch.ts';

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

/** Rows [from, to) were added to `pending`. */
type Run = { readonly from: number; readonly to: number; readonly pending: PendingBatch };

/** What is known of a row that was not simply added to a batch. */
type Exception =
  /** `why`: what is wrong with a config. `place`: where the chain has its ID. */
  | {
      readonly kind: 'rejected';
      readonly code: RejectionCode;
      readonly why: string | undefined;
      readonly place: Place | undefined;
    }
  /** The same envelope is in the pool already, in this batch. */
  | { readonly kind: 'pending'; readonly pending: PendingBatch }
  /** The same envelope is in the chain already, at this place. */
  | { readonly kind: 'ordered'; readonly place: Place }
  /** It was added to a batch, and the chain has its ID at this place. */
  | { readonly kind: 'placed'; readonly place: Place }
  /** Only the ledger can tell if the chain has this envelope already. */
  | { readonly kind: 'unresolved' };

/** An array that is passed to the addon for the first time is moved out of V8's heap. */
const itemId = new Uint8Array(32);

export class SubmissionResult {
  readonly count: number;
  /** What the clients of this list wait for. The batches that get its envelopes must know. */
  readonly awaited: AwaitedStages;
  readonly runs: Run[] = [];
  rejectedCount = 0;
  /** True if every admitted envelope has reached the stage that the client waits for. */
  isComplete = true;
  /** 32 bytes per row, from row `#firstId` on. The results of joined lists share them. */
  readonly #envelopeIds: Uint8Array;
  #firstId = 0;
  readonly #chain: ChainView;
  /** By row. Most lists have none. */
  #exceptions: Map<number, Exception> | undefined;

  constructor(envelopeIds: Uint8Array, count: number, awaited: AwaitedStages, chain: ChainView) {
    this.#envelopeIds = envelopeIds;
    this.count = count;
    this.awaited = awaited;
    this.#chain = chain;
  }

  /** A copy of the result for rows [from, to), the list of one client among several. */
  slice(from: number, to: number): SubmissionResult {
    const part = new SubmissionResult(this.#envelopeIds, to - from, this.awaited, this.#chain);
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

  get admittedCount(): number {
    return this.count - this.rejectedCount;
  }

  envelopeId(row: number): Uint8Array {
    const at = 32 * (this.#firstId + row);
    return this.#envelopeIds.subarray(at, at + 32);
  }

  // What admission has done with a row. A later call replaces an earlier one.

  addRun(from: number, to: number, pending: PendingBatch): void {
    this.runs.push({ from, to, pending });
  }

  reject(row: number, code: RejectionCode, place?: Place): void {
    this.#setException(row, { kind: 'rejected', code, why: undefined, place });
  }

  rejectConfig(row: number, { code, why }: ConfigRejection): void {
    this.#setException(row, { kind: 'rejected', code, why, place: undefined });
  }

  markPending(row: number, pending: PendingBatch): void {
    this.#setException(row, { kind: 'pending', pending });
  }

  markOrdered(row: number, place: Place): void {
    this.#setException(row, { kind: 'ordered', place });
  }

  markPlaced(row: number, place: Place): void {
    this.#setException(row, { kind: 'placed', place });
  }

  markUnresolved(row: number): void {
    this.#setException(row, { kind: 'unresolved' });
  }

  #setException(row: number, exception: Exception): void {
    this.#exceptions ??= new Map();
    if (this.#exceptions.get(row)?.kind === 'rejected') this.rejectedCount--;
    if (exception.kind === 'rejected') this.rejectedCount++;
    this.#exceptions.set(row, exception);
  }

  /** Returns the unresolved rows, which the caller resolves. Undefined if there are none. */
  takeUnresolved(): readonly number[] | undefined {
    if (this.#exceptions === undefined) return undefined;
    const rows: number[] = [];
    for (const [row, { kind }] of this.#exceptions) if (kind === 'unresolved') rows.push(row);
    for (const row of rows) this.#exceptions.delete(row);
    return rows.length > 0 ? rows : undefined;
  }

  rejectionCounts(): ReadonlyMap<RejectionCode, number> {
    const counts = new Map<RejectionCode, number>();
    for (const exception of this.#exceptions?.values() ?? []) {
      if (exception.kind === 'rejected')
        counts.set(exception.code, (counts.get(exception.code) ?? 0) + 1);
    }
    return counts;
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

  /** Rows that were rejected after admission. */
  lateRejections(): [number, RejectionCode][] {
    const pendingBatches = this.pendingBatches().filter(({ hasRejections }) => hasRejections);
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
    const at = 32 * (this.#firstId + row);
    for (let i = 0; i < 32; i++) itemId[i] = this.#envelopeIds[at + i] as number;
    const id = toHex(itemId);
    const exception = this.#exceptions?.get(row);
    if (exception?.kind === 'rejected') {
      const { code, why, place } = exception;
      return { kind: 'rejected', id: code === 'bad-envelope' ? undefined : id, code, why, place };
    }
    const duplicate = exception?.kind === 'ordered' || exception?.kind === 'pending';
    const pending =
      exception?.kind === 'pending'
        ? exception.pending
        : this.runs.find(({ from, to }) => from <= row && row < to)?.pending;
    let place = exception !== undefined && 'place' in exception ? exception.place : undefined;
    if (pending?.progress !== 'admitted')
      place ??= findPlace(this.#chain.recentEnvelopeIds, itemId);
    if (place === undefined) return { kind: 'admitted', id, duplicate, status: 'admitted', place };
    const status = place.block < this.#chain.height() ? 'certified' : 'decided';
    return status === 'certified' && pending?.block?.number === place.block
      ? { kind: 'admitted', id, duplicate, status, place, block: pending.block }
      : { kind: 'admitted', id, duplicate, status, place };
  }
}
