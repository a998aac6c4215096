/**
 * Requests missing batches, from one holder at a time, and from the next one after a time-out. The
 * payload stage checks a response by its digest, so any holder will do. Requests are limited in
 * number and time: a Byzantine replica may attest or propose batches that do not exist.
 */
import type { Trace } from '../consensus/trace.ts';
import type { BatchId, Digest, ReplicaId } from '../consensus/types.ts';
import type { UnprovenSenders } from './provenance.ts';

export type FetcherPort = {
  /** False if the holder is not connected. */
  sendRequest(holder: ReplicaId, digest: Digest): boolean;
  /** True if the batch may be among those that wait for a job (`push-queue.ts`). */
  mayHaveArrived?(id: BatchId): boolean;
  /** False if the batch is of no use any more. */
  canTakeEffect(id: BatchId): boolean;
  /** True if a batch of this size could be stored now. An attested one without room is requested later. */
  hasRoom(id: BatchId, bytes: number): boolean;
  readonly trace?: Trace | undefined;
};

type FetchRequest = {
  readonly id: BatchId;
  /** Replicas that may have the batch; asked in turn. */
  readonly holders: ReplicaId[];
  /** Size of the batch; 1 until it has arrived once. */
  bytes: number;
  attempts: number;
  /** Ticks until the next holder is asked. */
  waitTicks: number;
  /** The first replica that attested the batch. */
  attestedBy: ReplicaId | undefined;
  /** By attester: the ID that it gave the digest. A Byzantine one may give an alias, which must hide no other. */
  readonly attestedIds: Map<ReplicaId, BatchId>;
  /** Ticks for which the batch still counts as needed. */
  neededTicks: number;
  /**
   * The IDs under which b+1 replicas voted for this digest. They may be aliases, for which replicas vote
   * without the payload. If the batch has one of them, then in the fault model `byzantine` it is accepted from
   * any sender: perhaps only one correct replica has it, and without a valid signature of its origin.
   */
  readonly votedIds: Set<string>;
  readonly unprovenSenders: UnprovenSenders;
};

/** Ticks to wait for a response before the next holder is asked. */
const responseTimeoutTicks = 5;
/** Ticks to wait after an attestation: the origin's push is usually on its way. */
const pushGraceTicks = 2;
/** Further ticks to wait for jobs. Bounded, because a Byzantine origin can always keep some waiting. */
const jobGraceTicks = 4;
/** A batch counts as needed for this long. The core repeats its request at least every 10 ticks. */
const neededTicksMax = 50;
/**
 * Requests per tick for needed batches, and as many for attested ones. A Byzantine replica may name
 * thousands.
 */
const requestsPerTickMax = 64;
/**
 * Requests after which an attested batch is given up: its holder lost it in a crash, or never had
 * it.
 */
const requestsPerBatchMax = 100;
/**
 * Attested batches of one replica that are fetched at a time. Invented ones crowd out only its own.
 */
const attestationsPerReplicaMax = 1024;
/**
 * Voted IDs of one digest, after which all are forgotten: a Byzantine primary can keep adding aliases. The core
 * repeats those that it still needs. With the default settings, a window has half as many references.
 */
const votedIdsMax = 32_768;

const keyOf = ({ origin, incarnation, number }: BatchId): string =>
  `${origin} ${incarnation} ${number}`;

export class BatchFetcher {
  readonly #port: FetcherPort;
  readonly #requests = new Map<Digest, FetchRequest>();
  /** By replica: requests for batches that it was the first to attest. */
  readonly #attestedCounts = new Map<ReplicaId, number>();

  constructor(port: FetcherPort) {
    this.#port = port;
  }

  get size(): number {
    return this.#requests.size;
  }

  /**
   * True while a request depends on ticks. An attested batch without room waits for other events.
   */
  get isBusy(): boolean {
    for (const request of this.#requests.values())
      if (request.neededTicks > 0 || this.#hasRoom(request)) return true;
    return false;
  }

  #hasRoom({ attestedIds, bytes }: FetchRequest): boolean {
    for (const id of attestedIds.values()) if (this.#port.hasRoom(id, bytes)) return true;
    return false;
  }

  isFetching(digest: Digest): boolean {
    return this.#requests.has(digest);
  }

  /**
   * True if an accepted proposal references the batch: it is stored even if its origin has no room
   * left.
   */
  isNeeded(digest: Digest): boolean {
    return (this.#requests.get(digest)?.neededTicks ?? 0) > 0;
  }

  /** True if b+1 replicas voted for the batch: it is valid and comes from its origin. */
  isKnownValid(id: BatchId): boolean {
    return this.#requests.get(id.digest)?.votedIds.has(keyOf(id)) === true;
  }

  /** `holder` attests the batch, so it can be requested there. */
  onAttested(id: BatchId, holder: ReplicaId): void {
    const { origin, number } = id;
    const attestedCount = this.#attestedCounts.get(holder) ?? 0;
    const existing = this.#requests.get(id.digest);
    if (existing === undefined && attestedCount >= attestationsPerReplicaMax) {
      const reason = 'too many attested batches are missing';
      this.#port.trace?.('batch not fetched', { reason, replica: holder, origin, number });
      return;
    }
    const request = this.#getOrCreate(id, [holder], pushGraceTicks);
    request.attestedIds.set(holder, id);
    if (request.attestedBy !== undefined) return;
    request.attestedBy = holder;
    this.#attestedCounts.set(holder, attestedCount + 1);
  }

  /** This replica has no use for an unsigned copy of the batch. Its origin signs it on request. */
  requestSigned(id: BatchId): void {
    this.onAttested(id, id.origin);
    const request = this.#requests.get(id.digest);
    if (request?.attempts === 0) this.#requestFromNext(id.digest, request);
  }

  /** The batch arrived, and there was no room for it: it is requested again when there is. */
  onNoRoom(digest: Digest, bytes: number): void {
    const request = this.#requests.get(digest);
    if (request === undefined) return;
    request.bytes = bytes;
    request.attempts = 0;
  }

  /** An accepted proposal references the batch. Must be repeated while that is so. */
  markNeeded(id: BatchId, holders: readonly ReplicaId[], isKnownValid: boolean): void {
    const request = this.#getOrCreate(id, holders, 1);
    request.neededTicks = neededTicksMax;
    if (request.votedIds.size >= votedIdsMax) request.votedIds.clear();
    if (isKnownValid) request.votedIds.add(keyOf(id));
  }

  #getOrCreate(id: BatchId, holders: readonly ReplicaId[], waitTicks: number): FetchRequest {
    const request: FetchRequest = this.#requests.get(id.digest) ?? {
      id,
      holders: [],
      bytes: 1,
      attempts: 0,
      waitTicks,
      attestedBy: undefined,
      attestedIds: new Map(),
      neededTicks: 0,
      votedIds: new Set(),
      unprovenSenders: new Map(),
    };
    this.#requests.set(id.digest, request);
    for (const holder of holders)
      if (!request.holders.includes(holder)) request.holders.push(holder);
    return request;
  }

  /** As `cancel`, unless the digest is also wanted under another ID: this one may be an alias. */
  cancelExact(id: BatchId): void {
    const request = this.#requests.get(id.digest);
    if (request === undefined) return;
    const ids = [request.id, ...request.attestedIds.values()];
    if (ids.every((other) => keyOf(other) === keyOf(id))) this.cancel(id.digest);
  }

  /** Ends the request: the batch arrived, or is not needed any more. */
  cancel(digest: Digest): void {
    const holder = this.#requests.get(digest)?.attestedBy;
    if (holder !== undefined)
      this.#attestedCounts.set(holder, (this.#attestedCounts.get(holder) as number) - 1);
    this.#requests.delete(digest);
  }

  /** Undefined unless the batch is being fetched. The caller adds to them. */
  unprovenSenders(digest: Digest): UnprovenSenders | undefined {
    return this.#requests.get(digest)?.unprovenSenders;
  }

  tick(): void {
    if (this.#requests.size === 0) return;
    const budget = { needed: requestsPerTickMax, attested: requestsPerTickMax };
    for (const [digest, request] of [...this.#requests]) {
      request.neededTicks = Math.max(0, request.neededTicks - 1);
      request.waitTicks--;
      if (request.waitTicks > 0) continue;
      const isFirstWait = request.attempts === 0 && -request.waitTicks < jobGraceTicks;
      if (isFirstWait && this.#port.mayHaveArrived?.(request.id)) continue;
      const isWorthFetching =
        request.attempts < requestsPerBatchMax &&
        [...request.attestedIds.values()].some((id) => this.#port.canTakeEffect(id));
      const reason = request.neededTicks > 0 ? 'needed' : 'attested';
      if (reason === 'attested' && !isWorthFetching) {
        const { origin, number } = request.id;
        const isLost = request.attempts >= requestsPerBatchMax;
        const cause = isLost ? 'no holder returned it' : 'it can no longer take effect';
        this.#port.trace?.('batch not fetched', { reason: cause, origin, number });
        this.cancel(digest);
      } else if (budget[reason] > 0 && (reason === 'needed' || this.#hasRoom(request))) {
        budget[reason]--;
        this.#requestFromNext(digest, request);
      }
    }
  }

  #requestFromNext(digest: Digest, request: FetchRequest): void {
    request.waitTicks = responseTimeoutTicks;
    // Move the request to the end of the map, so that each one has its turn.
    this.#requests.delete(digest);
    this.#requests.set(digest, request);
    for (let triesLeft = request.holders.length; triesLeft > 0; triesLeft--) {
      const holder = request.holders[request.attempts++ % request.holders.length] as ReplicaId;
      if (this.#port.sendRequest(holder, digest)) return;
    }
    const { origin, number } = request.id;
    this.#port.trace?.('batch not fetched yet', {
      reason: 'no holder is connected',
      origin,
      number,
    });
  }
}
