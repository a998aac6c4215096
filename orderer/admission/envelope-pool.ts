/**
 * Holds this orderer's envelopes from admission to the certificate of their block: the open batch,
 * and own batches that are sealed. One `PendingBatch` stands for hundreds of envelopes; there is no
 * object per envelope. The pool is bounded, and clients are rejected with `pool-full` beyond that.
 *
 * An envelope goes directly into the open batch; there is no second pool in front of it. The pool
 * admits about as much as is certified in half a second, because a longer queue adds latency and no
 * throughput. So while nothing is ordered, clients are soon rejected.
 */

import type { BulkOperations, Columns, EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { readU32 } from '../encoding/bytes.ts';
import type { Batch, UnsealedBatch } from '../payload/batch.ts';
import type { BatchBuffer } from '../payload/batch-buffer.ts';
import { PendingBatch } from './pending-batch.ts';

/** From this size on, a batch is *large*: its envelopes cost about as much as the batch itself. */
export const largeBatchEnvelopes = 500;
/** Large batches that may wait at first. The limit grows while batches are certified in time. */
const queuedBatchesMin = 16;
/** If the links are too narrow for that, the limit falls to this: one that they carry, and the next one. */
const queuedBatchesMinOfLinks = 2;
/** A batch that takes longer from sealing to its certificate lowers the limit. */
const queueDelayMsMax = 500;

type PoolLimits = {
  readonly batchEnvelopesMax: number;
  readonly batchBytesMax: number;
  /** Only a batch of a single envelope exceeds this. Default: `batchBytesMax`. */
  readonly batchBytesPreferred?: number | undefined;
  /** Bytes of own envelopes that may wait for their certificate. */
  readonly poolBytesMax: () => number;
  readonly poolEnvelopesMax: number;
};

export class EnvelopePool {
  readonly #bulk: BulkOperations;
  readonly #limits: PoolLimits;
  readonly #clock: () => number;
  readonly #memory: BatchBuffer;
  readonly #lengths: Uint32Array;
  readonly #envelopeIds: Uint8Array;
  /** ID of each envelope in the pool → (`PendingBatch.id`, row). */
  readonly pendingEnvelopeIds: EnvelopeIdTable;
  /** By `PendingBatch.id`. */
  readonly #pendingBatches = new Map<number, PendingBatch>();
  /** Sealed batches by batch number, ascending. */
  readonly #sealedByNumber = new Map<number, PendingBatch>();
  /** Numbers of the batches that are sealed and not decided, ascending. */
  readonly #undecided: number[] = [];
  #nextId = 0;
  openBatch: PendingBatch;
  /** Large batches that may wait now. */
  #queuedBatchesMax = queuedBatchesMin;
  /** Envelopes that are sealed and not certified, and their bytes. */
  #sealedEnvelopes = 0;
  #sealedBytes = 0;

  constructor(bulk: BulkOperations, memory: BatchBuffer, limits: PoolLimits, clock: () => number) {
    this.#bulk = bulk;
    this.#limits = limits;
    this.#clock = clock;
    this.#memory = memory;
    this.#lengths = new Uint32Array(limits.batchEnvelopesMax);
    this.#envelopeIds = new Uint8Array(32 * limits.batchEnvelopesMax);
    this.pendingEnvelopeIds = bulk.envelopeIdTable(limits.poolEnvelopesMax);
    this.openBatch = this.#createPending();
  }

  #createPending(): PendingBatch {
    const pending = new PendingBatch(this.#nextId++);
    this.#pendingBatches.set(pending.id, pending);
    return pending;
  }

  getById(id: number): PendingBatch | undefined {
    return this.#pendingBatches.get(id);
  }

  /** The own batch with this number, until it is certified. */
  getByNumber(batchNumber: number): PendingBatch | undefined {
    return this.#sealedByNumber.get(batchNumber);
  }

  /** Number of batches that are sealed and not decided. */
  get undecidedCount(): number {
    return this.#undecided.length;
  }

  /** Batches that are sealed and not certified, by ascending batch number. */
  get sealedBatches(): readonly PendingBatch[] {
    return [...this.#sealedByNumber.values()];
  }

  /** The lowest number of an own batch that is not decided. */
  get oldestUndecided(): number | undefined {
    return this.#undecided[0];
  }

  get bytes(): number {
    return this.#sealedBytes + this.openBatch.bytes;
  }

  get envelopes(): number {
    return this.#sealedEnvelopes + this.openBatch.count;
  }

  /**
   * True if the pool, together with submissions on their way to it, has reached its limit. A longer
   * queue would not raise the throughput, only the latency, so the limit adapts to what is
   * certified in time.
   */
  isFull(incomingEnvelopes = 0, incomingBytes = 0): boolean {
    const bytes = this.bytes + incomingBytes;
    const batches = this.#sizeInBatches(this.envelopes + incomingEnvelopes, bytes);
    return batches >= this.#queuedBatchesMax || bytes >= this.#limits.poolBytesMax();
  }

  /** Size in large batches, or full ones if these are smaller, as a fraction. */
  #sizeInBatches(envelopes: number, bytes: number): number {
    const { batchEnvelopesMax, batchBytesMax } = this.#limits;
    return Math.max(
      envelopes / Math.min(batchEnvelopesMax, largeBatchEnvelopes),
      bytes / batchBytesMax,
    );
  }

  /**
   * True if the pool's limits allow these envelopes. The last envelope may exceed the limit on bytes. Otherwise a large
   * one would find room only in a nearly empty pool, and never under load.
   */
  hasRoom(bytes: number, count: number): boolean {
    const { poolBytesMax, poolEnvelopesMax } = this.#limits;
    const fits = count === 1 ? this.bytes < poolBytesMax() : this.bytes + bytes <= poolBytesMax();
    return fits && this.envelopes + count <= poolEnvelopesMax;
  }

  /** How many of the rows [from, to) fit into the open batch. 0 if it must be sealed first. */
  countFitting(rows: Columns, from: number, to: number): number {
    const { batchEnvelopesMax, batchBytesMax, batchBytesPreferred = batchBytesMax } = this.#limits;
    if (this.openBatch.isFull) return 0;
    // The other orderers scan a batch into columns like these, and reject one with more envelopes.
    const countMax = Math.min(batchEnvelopesMax, rows.rowsMax);
    const end = Math.min(to, from + countMax - this.openBatch.count);
    const firstBytes = this.openBatch.count === 0 && from < end ? rows.length[from]! : 0;
    let room =
      Math.min(batchBytesMax, Math.max(batchBytesPreferred, firstBytes)) - this.openBatch.bytes;
    let row = from;
    while (row < end && rows.length[row]! <= room) room -= rows.length[row++]!;
    return row - from;
  }

  /**
   * Copies scanned envelopes, rows [from, from + count), into the open batch. False, with nothing
   * added, if one of them is in the pool already or occurs twice in these rows.
   */
  add(bytes: Uint8Array, rows: Columns, from: number, count: number): boolean {
    const { openBatch } = this;
    const added = this.pendingEnvelopeIds.add(
      rows.envelopeId,
      from,
      count,
      openBatch.id,
      openBatch.count,
    );
    if (added < count) {
      // Remove only what this call added: the other envelope IDs belong to earlier envelopes.
      if (added > 0) this.#removeAdded(rows, from, count, openBatch.id, openBatch.count);
      return false;
    }
    const offsets = rows.offset.subarray(from, from + count);
    const lengths = rows.length.subarray(from, from + count);
    const size = { count: openBatch.count + count, bytes: openBatch.bytes };
    for (let row = 0; row < count; row++) size.bytes += lengths[row]!;
    this.#memory.reserve(size, openBatch.bytes);
    const room = this.#memory.envelopes.subarray(openBatch.bytes);
    this.#lengths.set(lengths, openBatch.count);
    openBatch.bytes += this.#bulk.gather(bytes, offsets, lengths, room);
    openBatch.count += count;
    const envelopeIds = rows.envelopeId.subarray(32 * from, 32 * (from + count));
    this.#envelopeIds.set(envelopeIds, 32 * (openBatch.count - count));
    return true;
  }

  #removeAdded(rows: Columns, from: number, count: number, id: number, firstRow: number): void {
    for (let row = from; row < from + count; row++) {
      const place = this.pendingEnvelopeIds.find(rows.envelopeId.subarray(32 * row, 32 * row + 32));
      if (place?.high === id && place.low >= firstRow)
        this.pendingEnvelopeIds.remove(rows.envelopeId, row, 1);
    }
  }

  /** The contents of the open batch, not copied. */
  unsealedBatch(): UnsealedBatch {
    const { count, bytes, hasConfig: isConfig } = this.openBatch;
    const { buffer } = this.#memory;
    const envelopes = this.#memory.envelopes.subarray(0, bytes);
    return {
      count,
      buffer,
      envelopes,
      lengths: this.#lengths,
      envelopeIds: this.#envelopeIds,
      isConfig,
    };
  }

  /** The bytes of one envelope in the pool. */
  envelope(pending: PendingBatch, row: number): Uint8Array {
    const { batch } = pending;
    let at = 0;
    for (let i = 0; i < row; i++) at += this.#lengthOf(pending, i);
    return (batch?.envelopes ?? this.#memory.envelopes).subarray(
      at,
      at + this.#lengthOf(pending, row),
    );
  }

  #lengthOf({ batch }: PendingBatch, row: number): number {
    return batch === undefined ? this.#lengths[row]! : readU32(batch.lengths, 4 * row);
  }

  /** All envelopes of a batch, copied into a list as clients submit it. */
  encodeEnvelopes(pending: PendingBatch): Uint8Array {
    const bytes = pending.batch?.envelopes ?? this.#memory.envelopes;
    const envelopes: Uint8Array[] = [];
    for (let row = 0, at = 0; row < pending.count; row++) {
      const end = at + this.#lengthOf(pending, row);
      envelopes.push(bytes.subarray(at, end));
      at = end;
    }
    return encodeList(envelopes);
  }

  /** Non-empty batches that are not certified, the open one included, oldest first. */
  get uncertifiedBatches(): readonly PendingBatch[] {
    return [...this.#pendingBatches.values()].filter(({ count }) => count > 0);
  }

  /** Records that the open batch was sealed as `batch`, and opens a new one. */
  markSealed(batch: Batch): void {
    const pending = this.openBatch;
    this.#memory.onSealed(pending);
    pending.batch = batch;
    pending.sealedAtMs = this.#clock();
    this.#sealedEnvelopes += pending.count;
    this.#sealedBytes += pending.bytes;
    this.#sealedByNumber.set(batch.reference.number, pending);
    this.#undecided.push(batch.reference.number);
    this.openBatch = this.#createPending();
  }

  /** Records that a sealed batch has waited for the links until now. */
  markSent(batchNumber: number): void {
    const pending = this.getByNumber(batchNumber);
    if (pending !== undefined) pending.linkWaitMs = this.#clock() - pending.sealedAtMs;
  }

  /** Records that a sealed batch took effect, and tells the clients that wait for that. */
  markDecided(pending: PendingBatch): void {
    this.#removeUndecided(pending.batch as Batch);
    pending.advanceTo('decided');
  }

  #removeUndecided({ reference }: Batch): void {
    const index = this.#undecided.indexOf(reference.number);
    if (index === 0) this.#undecided.shift();
    else if (index > 0) this.#undecided.splice(index, 1);
  }

  /** Removes a sealed batch and its envelope IDs from the pool. */
  release(pending: PendingBatch): void {
    const { batch } = pending;
    if (batch === undefined || !this.#pendingBatches.delete(pending.id)) return;
    this.#adaptQueueLimit(pending);
    this.#removeUndecided(batch);
    this.#sealedByNumber.delete(batch.reference.number);
    this.#sealedEnvelopes -= pending.count;
    this.#sealedBytes -= pending.bytes;
    this.pendingEnvelopeIds.remove(batch.envelopeIds, 0, pending.count);
    pending.batch = undefined;
  }

  /**
   * Lowers the limit if this batch took too long, and otherwise raises it if the pool was at least half full. Only a wait
   * for the links lowers it below `queuedBatchesMin`, because a shorter queue does not help against distance or a slow disk.
   */
  #adaptQueueLimit({ sealedAtMs, linkWaitMs, count, bytes }: PendingBatch): void {
    const batches = this.#sizeInBatches(count, bytes);
    const limit = this.#queuedBatchesMax;
    const floor = linkWaitMs >= queueDelayMsMax ? queuedBatchesMinOfLinks : queuedBatchesMin;
    if (this.#clock() - sealedAtMs >= queueDelayMsMax && limit >= floor)
      this.#queuedBatchesMax = Math.max(floor, limit - batches);
    else if (2 * this.#sizeInBatches(this.envelopes, this.bytes) >= limit)
      this.#queuedBatchesMax += batches;
  }
}
