/**
 * Stores the batches of all origins, by digest. *Waiting* batches are limited per origin, so that
 * an origin that floods the store crowds out only its own. *Settled* batches are certified or can
 * never take effect. They are kept for peers that lack them: until all peers have passed their
 * sequence, and beyond that while there is room and the sequence is recent.
 */
import type { Digest, ReplicaId } from '../consensus/types.ts';
import type { BufferPool } from '../runtime/buffer-pool.ts';
import type { Batch } from './batch.ts';

export type StoredBatch = {
  readonly batch: Batch;
  /** True if the batch consists of one config envelope. */
  readonly isConfig: boolean;
  /** True if the batch was verified here, or b+1 replicas attest it. */
  isValid: boolean;
  /** True if the batch is valid, and is not reported as ready before b+1 replicas attest it. */
  awaitsAttestations: boolean;
  /** True if the batch took effect in a decided sequence. */
  isOrdered: boolean;
  /** The journal keeps this batch until it is trimmed beyond this sequence. */
  journalled: number;
  /** True while the signatures of its envelopes are verified here. */
  isVerifying: boolean;
  /** Ticks since the batch arrived. */
  ageTicks: number;
  /** Ticks since the batch arrived, or since an earlier one of its origin was ordered. */
  idleTicks: number;
  /**
   * True if b+1 replicas may have voted for the batch before it arrived. Replicas vote for a batch number
   * that is already ordered without reading the payload. Such votes do not prove the origin, so an
   * invalid copy must not ban it.
   */
  hadVotes: boolean;
  /** True if the core has asked for the batch, because a proposal references it. */
  isProposed: boolean;
  /**
   * True if this orderer has sealed the batch since its start, and sent it unsigned. It signs no other: one that
   * was fetched or replayed may be a forgery in its name, and the signature would be evidence against it.
   */
  owesSignature: boolean;
  /** The sequence that settled the batch; 0 while it waits. */
  settledSequence: number;
};

export type BatchStoreLimits = {
  readonly bytesPerOrigin: number;
  readonly batchesPerOrigin: number;
  readonly settledBytes: number;
  readonly settledSequences: number;
};

/** Digests of rejected batches that are remembered, so that they are not fetched again. */
const rejectedDigestsMax = 1024;

/** A small buffer counts as a page, because it keeps others alive with which it shares its memory. */
const memoryOf = ({ buffer }: Batch): number => Math.max(4096, buffer.length);

export class BatchStore {
  readonly #bufferPool: BufferPool;
  readonly #limits: BatchStoreLimits;
  readonly #lowestPeerSequence: () => number;
  readonly #byDigest = new Map<Digest, StoredBatch>();
  readonly #waiting = new Set<StoredBatch>();
  readonly #unordered = new Set<StoredBatch>();
  readonly #waitingBytes: number[];
  readonly #waitingBatches: number[];
  /** By ascending `settledSequence`. */
  readonly #settled: StoredBatch[] = [];
  readonly #rejected = new Set<Digest>();
  #settledBytes = 0;

  constructor(
    n: number,
    bufferPool: BufferPool,
    limits: BatchStoreLimits,
    /** The highest sequence that all peers have passed, or can pass without payload. */
    lowestPeerSequence: () => number,
  ) {
    this.#bufferPool = bufferPool;
    this.#limits = limits;
    this.#lowestPeerSequence = lowestPeerSequence;
    this.#waitingBytes = Array.from({ length: n }, () => 0);
    this.#waitingBatches = Array.from({ length: n }, () => 0);
  }

  get(digest: Digest): StoredBatch | undefined {
    return this.#byDigest.get(digest);
  }

  /** True if the batch is stored here or was rejected. */
  isKnown(digest: Digest): boolean {
    return this.#byDigest.has(digest) || this.#rejected.has(digest);
  }

  /** Memory used by this origin's waiting batches. */
  waitingBytes(origin: ReplicaId): number {
    return this.#waitingBytes[origin] as number;
  }

  /**
   * True if the limits of this origin allow another batch. Needed batches are stored regardless.
   */
  hasRoom(origin: ReplicaId, bytes: number): boolean {
    const batches = this.#waitingBatches[origin] as number;
    return (
      batches < this.#limits.batchesPerOrigin &&
      this.waitingBytes(origin) + bytes <= this.#limits.bytesPerOrigin
    );
  }

  add(batch: Batch, journalled: number): StoredBatch {
    const stored = {
      batch,
      isConfig: batch.isConfig,
      isValid: false,
      awaitsAttestations: false,
      isOrdered: false,
      journalled,
      isVerifying: false,
      ageTicks: 0,
      idleTicks: 0,
      hadVotes: false,
      isProposed: false,
      owesSignature: false,
      settledSequence: 0,
    };
    this.#byDigest.set(batch.reference.digest, stored);
    this.#addWaiting(stored);
    return stored;
  }

  /** Lets a settled batch wait again, because a proposal may give it effect. False if it waits already. */
  revive(stored: StoredBatch): boolean {
    if (this.#waiting.has(stored)) return false;
    this.#settled.splice(this.#settled.indexOf(stored), 1);
    this.#settledBytes -= memoryOf(stored.batch);
    stored.settledSequence = 0;
    stored.idleTicks = 0;
    this.#addWaiting(stored);
    return true;
  }

  #addWaiting(stored: StoredBatch): void {
    const { batch } = stored;
    const { origin } = batch.reference;
    this.#waiting.add(stored);
    this.#unordered.add(stored);
    this.#waitingBytes[origin] = this.waitingBytes(origin) + memoryOf(batch);
    this.#waitingBatches[origin] = (this.#waitingBatches[origin] as number) + 1;
  }

  /** Batches that are not settled, in the order of their arrival. */
  get waiting(): ReadonlySet<StoredBatch> {
    return this.#waiting;
  }

  /** The waiting batches that have not taken effect. Under load, most others wait for signatures. */
  get unordered(): ReadonlySet<StoredBatch> {
    return this.#unordered;
  }

  /** The batch took effect in a decided sequence. */
  markOrdered(digest: Digest): void {
    const stored = this.#byDigest.get(digest);
    if (stored === undefined) return;
    stored.isOrdered = true;
    this.#unordered.delete(stored);
  }

  /**
   * Batches that a replica needs to continue after this sequence: waiting ones, and those settled
   * above it.
   */
  *neededAbove(sequence: number): Generator<StoredBatch> {
    yield* this.#waiting;
    for (const stored of this.#settled) if (stored.settledSequence > sequence) yield stored;
  }

  /**
   * The batch is not needed here after `sequence`: its block is certified, or it can never take
   * effect.
   */
  settle(digest: Digest, sequence: number): void {
    const stored = this.#byDigest.get(digest);
    if (stored === undefined || !this.#removeWaiting(stored)) return;
    stored.settledSequence = sequence;
    const before = this.#settled.findLastIndex((other) => other.settledSequence <= sequence);
    if (before === this.#settled.length - 1) this.#settled.push(stored);
    else this.#settled.splice(before + 1, 0, stored);
    this.#settledBytes += memoryOf(stored.batch);
    for (let oldest = this.#settled[0]; oldest !== undefined; oldest = this.#settled[0]) {
      const isRecent = oldest.settledSequence > sequence - this.#limits.settledSequences;
      if (isRecent && this.#settledBytes <= this.#limits.settledBytes) break;
      if (oldest.settledSequence > this.#lowestPeerSequence()) break;
      this.#settled.shift();
      this.#settledBytes -= memoryOf(oldest.batch);
      this.#delete(oldest);
    }
  }

  /** Releases all buffers. The store must not be used afterwards. */
  clear(): void {
    for (const stored of this.#byDigest.values()) this.#delete(stored);
    this.#waiting.clear();
    this.#unordered.clear();
    this.#settled.length = 0;
  }

  /** Removes a batch with invalid envelopes. It is not accepted again from any sender. */
  reject(digest: Digest): void {
    if (this.#rejected.size >= rejectedDigestsMax) this.#rejected.clear();
    this.#rejected.add(digest);
    this.drop(digest);
  }

  /** Removes this copy of a waiting batch. The batch may arrive again from another sender. */
  drop(digest: Digest): void {
    const stored = this.#byDigest.get(digest);
    if (stored !== undefined && this.#removeWaiting(stored)) this.#delete(stored);
  }

  #removeWaiting(stored: StoredBatch): boolean {
    const { reference } = stored.batch;
    if (!this.#waiting.delete(stored)) return false;
    this.#unordered.delete(stored);
    const { origin } = reference;
    this.#waitingBytes[origin] = this.waitingBytes(origin) - memoryOf(stored.batch);
    this.#waitingBatches[origin] = (this.#waitingBatches[origin] as number) - 1;
    return true;
  }

  #delete({ batch }: StoredBatch): void {
    const { reference, buffer } = batch;
    this.#byDigest.delete(reference.digest);
    this.#bufferPool.release(buffer);
  }
}
