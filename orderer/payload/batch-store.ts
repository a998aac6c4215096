/**
 * Keeps the batches of all origins in memory and in the journal, and bounds that memory. `batch-life.ts` says
 * what their states mean.
 *
 * Until it is settled, a batch counts against an *account*. Each origin has one, so that an origin that floods the
 * store crowds out only its own batches. A batch that a proposal needs is stored even if that account is full; the
 * window bounds those.
 *
 * A faulty origin can fill its account at the primary with batches that are never ordered, and give others to the
 * backups. So a batch that a replica offers may use one of two further accounts, until it is decided:
 *
 * - If b+1 replicas attest it, that is a second account of its origin. Such a batch is valid, so it makes room soon.
 * - Otherwise it is an account of the replica that offers it. In `hybrid`, one correct holder can make a batch due.
 */

import type { Digest, ReplicaId } from '../consensus/types.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import type { Batch } from './batch.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

export type BatchState =
  'unsigned' | 'held' | 'verifying' | 'valid' | 'ready' | 'ordered' | 'settled' | 'obsolete';

export type StoredBatch = {
  readonly batch: Batch;
  account: Account;
  state: BatchState;
  /** Ticks since the batch entered its state. */
  stateTicks: number;
  /** True while an own batch waits for the links (`batch-sender.ts`). */
  isUnsent: boolean;
  /** True if the core has asked for the batch, because a proposal names it. */
  isNeeded: boolean;
  /** True if it is verified in the queue for proposals, and not only in that of its origin. */
  isUrgent: boolean;
  /** The journal keeps the batch until it is trimmed beyond this sequence. */
  journalled: number;
  /** The sequence that made the batch settled or obsolete; 0 before that. */
  endSequence: number;
};

/** The stored bytes and batches, and their limits. The last batch that is stored can exceed them. */
export type Account = {
  bytes: number;
  batches: number;
  readonly bytesMax: () => number;
  readonly batchesMax: number;
};

export const isUnordered = (state: BatchState): boolean =>
  state !== 'ordered' && state !== 'settled' && state !== 'obsolete';

export const hasRoom = ({ bytes, batches, bytesMax, batchesMax }: Account): boolean =>
  bytes < bytesMax() && batches < batchesMax;

/** Digests of invalid batches that are remembered, so that they are not fetched again. */
const invalidDigestsMax = 1024;

const memoryOf = ({ buffer }: Batch): number => buffer.length;

export class BatchStore {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  /** By replica. */
  readonly originAccounts: readonly Account[];
  readonly attestedAccounts: readonly Account[];
  readonly offerAccounts: readonly Account[];
  readonly #readyCounts: number[];
  readonly #byDigest = new Map<Digest, StoredBatch>();
  readonly #unordered = new Set<StoredBatch>();
  /** By ascending `endSequence`. */
  readonly #settled: StoredBatch[] = [];
  #settledBytes = 0;
  readonly #invalid = new Set<Digest>();

  constructor(options: PayloadOptions, dependencies: PayloadDependencies) {
    const { n, window, perOriginBytesMax, blockBytesPreferred } = options;
    const accounts = (bytesMax: () => number, batchesMax: number): Account[] =>
      Array.from({ length: n }, () => ({ bytes: 0, batches: 0, bytesMax, batchesMax }));
    this.#options = options;
    this.#dependencies = dependencies;
    this.originAccounts = accounts(perOriginBytesMax, 4 * window);
    // Room for all that can be due at once, or the primary would have to fetch that in many rounds.
    this.attestedAccounts = accounts(
      () => Math.min(perOriginBytesMax(), 2 * blockBytesPreferred),
      window,
    );
    this.offerAccounts = accounts(() => perOriginBytesMax() / 8, window);
    this.#readyCounts = Array.from({ length: n }, () => 0);
  }

  get(digest: Digest): StoredBatch | undefined {
    return this.#byDigest.get(digest);
  }

  get all(): Iterable<StoredBatch> {
    return this.#byDigest.values();
  }

  /** The batches that may still take effect, in the order of their arrival. */
  get unordered(): ReadonlySet<StoredBatch> {
    return this.#unordered;
  }

  /** True if the batch is not here with its signature, and is not known to be invalid. */
  isMissing(digest: Digest): boolean {
    const stored = this.#byDigest.get(digest);
    return stored === undefined ? !this.#invalid.has(digest) : stored.state === 'unsigned';
  }

  /** Remembers that the batch with this digest is invalid. */
  remember(digest: Digest): void {
    if (this.#invalid.size >= invalidDigestsMax) this.#invalid.clear();
    this.#invalid.add(digest);
  }

  /** False if the core has as many ready batches of this origin as it remembers. */
  mayAddReady(origin: ReplicaId): boolean {
    return this.#readyCounts[origin]! < 4 * this.#options.window;
  }

  /**
   * Stores a batch, and appends it to the journal. By default it counts against its origin.
   * `journalled` is given for a batch that comes from the journal.
   */
  add(
    batch: Batch,
    account = this.originAccounts[batch.reference.origin]!,
    journalled?: number,
  ): StoredBatch {
    const stored: StoredBatch = {
      batch,
      account,
      state: 'unsigned',
      stateTicks: 0,
      isUnsent: false,
      isNeeded: false,
      isUrgent: false,
      journalled: journalled ?? 0,
      endSequence: 0,
    };
    this.#byDigest.set(batch.reference.digest, stored);
    this.#count(stored, 1);
    if (journalled === undefined) this.journal(stored);
    return stored;
  }

  move(stored: StoredBatch, state: BatchState, endSequence: number): void {
    this.#count(stored, -1);
    stored.state = state;
    stored.stateTicks = 0;
    stored.endSequence = endSequence;
    this.#count(stored, 1);
    if (state !== 'settled') return;
    this.#settled.push(stored);
    this.#deleteOldestSettled(endSequence);
  }

  /** False if the batch counts against that account already. */
  moveToOriginAccount(stored: StoredBatch): boolean {
    const account = this.originAccounts[stored.batch.reference.origin]!;
    if (stored.account === account) return false;
    this.#count(stored, -1);
    stored.account = account;
    this.#count(stored, 1);
    return true;
  }

  /** Adds the batch to the sums of its state, or takes it out of them. */
  #count(stored: StoredBatch, sign: 1 | -1): void {
    const { state, batch, account } = stored;
    if (state === 'ready') this.#readyCounts[batch.reference.origin]! += sign;
    if (sign === 1 && isUnordered(state)) this.#unordered.add(stored);
    else if (sign === 1) this.#unordered.delete(stored);
    if (state === 'settled') this.#settledBytes += sign * memoryOf(batch);
    else {
      account.bytes += sign * memoryOf(batch);
      account.batches += sign;
    }
  }

  /**
   * A settled batch is kept until all peers have passed its sequence. Beyond that it is kept while there is room,
   * and while the core remembers its decision: a peer that lacks older ones needs a state transfer anyway.
   */
  #deleteOldestSettled(sequence: number): void {
    const { window, settledBytesMax } = this.#options;
    for (let oldest = this.#settled[0]; oldest !== undefined; oldest = this.#settled[0]) {
      const isRecent = oldest.endSequence > sequence - 2 * window;
      if (isRecent && this.#settledBytes <= settledBytesMax()) return;
      if (oldest.endSequence > this.#dependencies.port.lowestPeerSequence()) return;
      this.#settled.shift();
      this.delete(oldest);
    }
  }

  delete(stored: StoredBatch): void {
    this.#count(stored, -1);
    this.#unordered.delete(stored);
    this.#byDigest.delete(stored.batch.reference.digest);
    this.#dependencies.bufferPool.release(stored.batch.buffer);
  }

  /** Makes sure that the journal has the batch as long as any sequence that is open now. */
  keepForWindow(stored: StoredBatch): void {
    if (stored.journalled < this.#dependencies.port.highWatermark()) this.journal(stored);
  }

  journal(stored: StoredBatch): void {
    const { journal, port } = this.#dependencies;
    stored.journalled = port.highWatermark();
    journal.append(recordKinds.batch, stored.journalled, 0, [stored.batch.bytes]);
  }

  /** Releases all buffers. The store must not be used afterwards. */
  clear(): void {
    for (const stored of this.#byDigest.values()) this.delete(stored);
    this.#settled.length = 0;
  }
}
