/**
 * Requests missing batches: those that a proposal *needs*, and those that a replica *offers* by its attestation. It
 * asks one holder at a time, and the next one after a round trip and twice the time that such a batch has lately taken
 * (`response-times.ts`). The origin is asked last: if it were willing and able, its push would have arrived.
 *
 * A faulty replica may offer or propose batches that do not exist, or name the digest of a real batch with another
 * number or size. Such a false claim must not delay the request for the real batch. So all offers of one batch ID share
 * a request, each needed reference has a request of its own, and the limits are counted for each holder.
 */

import { comesBefore } from '../consensus/references.ts';
import type { BatchId, Digest, Reference, ReplicaId, Trace } from '../consensus/types.ts';
import type { PayloadOptions, PayloadPort } from './port.ts';
import { ResponseTimes } from './response-times.ts';

type FetcherPort = Pick<PayloadPort, 'canTakeEffect' | 'onVotable' | 'roundTicks'> & {
  /** False if the holder is not connected. */
  sendRequest(holder: ReplicaId, digest: Digest): boolean;
  /** True if the batch could be stored now, if this holder sent it. */
  hasRoom(id: BatchId, holder: ReplicaId): boolean;
  /** True if b+1 replicas offer the batch under this ID, so that it exists. */
  isCertain(id: BatchId): boolean;
  isPrimary(): boolean;
  nowMs(): number;
  readonly trace?: Trace | undefined;
};

type Request = {
  readonly key: string;
  readonly id: BatchId;
  /** The replicas that may have the batch. The first is asked next. */
  readonly holders: ReplicaId[];
  /** The replica against whose limit the request counts. Undefined if it is for a proposal. */
  readonly offeredBy: ReplicaId | undefined;
  /** `isVoted`: b+1 replicas have voted for the proposal. */
  need: { readonly reference: Reference; readonly isVoted: boolean; untilTick: number } | undefined;
  /** On the monotonic clock. */
  readonly sinceMs: number;
  /** The time before which nobody is asked, because a copy may be arriving. */
  arrivingUntilMs: number;
  attempts: number;
  /** The ticks of the last attempt, and of the next one. */
  askedTick: number | undefined;
  nextTick: number;
};

/** The first tick may follow at once, so this is the shortest wait that is certain to last a whole tick. */
const responseTicksMin = 2;

/** A batch counts as needed for this long. The core repeats its request at least every 10 ticks. */
const neededTicks = 50;

/** A push is late if it follows the proposal by more than a fixed time, a time for reading it, and that of a transfer. */
const pushMsMax = 3;
const pushMsPerByte = 2 ** -15;

/** For this long after one of its batches was late or had to be fetched, the pushes of an origin are not waited for. */
const distrustTicks = 100;

/** An offer is given up after this many attempts: its holder is gone, has lost the batch, or never had it. */
const attemptsMax = 30;

/** For each holder: requests in one tick, and offers that are open at a time. */
const requestsPerTickMax = 256;
const offersMax = 1024;

const keyOf = ({ origin, incarnation, number, digest }: BatchId): string =>
  `${origin} ${incarnation} ${number} ${digest}`;

const neededKeyOf = (reference: Reference): string =>
  `${keyOf(reference)} ${reference.count} ${reference.bytes}`;

export class BatchFetcher {
  readonly responseTimes: ResponseTimes;
  readonly #liarsMax: number;
  readonly #port: FetcherPort;
  readonly #requests = new Map<string, Request>();
  /** By replica. */
  readonly #offerCounts: number[];
  readonly #requestCounts: number[];
  /** By origin: the last tick in which one of its batches arrived late, or from a holder. */
  readonly #fetchedTicks: number[];
  #ticks = 0;

  constructor({ n, faultModel }: PayloadOptions, port: FetcherPort) {
    this.#liarsMax = faultModel.b;
    this.responseTimes = new ResponseTimes(n, faultModel.b, port.nowMs);
    this.#port = port;
    this.#offerCounts = Array.from({ length: n }, () => 0);
    this.#fetchedTicks = Array.from({ length: n }, () => Number.NEGATIVE_INFINITY);
    this.#requestCounts = Array.from({ length: n }, () => 0);
  }

  /** True while a request depends on ticks. An offer without room waits for a decision. */
  get isBusy(): boolean {
    for (const { id, holders, need } of this.#requests.values())
      if (need !== undefined || holders.some((holder) => this.#port.hasRoom(id, holder)))
        return true;
    return false;
  }

  #needOf(batch: BatchId | Reference): Request['need'] {
    if (this.#requests.size === 0 || !('bytes' in batch)) return undefined;
    return this.#requests.get(neededKeyOf(batch))?.need;
  }

  isNeeded(batch: BatchId | Reference): boolean {
    return this.#needOf(batch) !== undefined;
  }

  isVoted(reference: Reference): boolean {
    return this.#needOf(reference)?.isVoted === true;
  }

  /** The first request waits a moment, because the push of the origin is usually on its way. */
  #ticksForPush({ origin }: BatchId): number {
    return this.#ticks >= this.#fetchedTicks[origin]! + distrustTicks ? responseTicksMin : 0;
  }

  onOffer(id: BatchId, holder: ReplicaId, waitTicks = this.#ticksForPush(id)): void {
    const existing = this.#requests.get(keyOf(id));
    // Faulty origins can make a correct holder reach its limit, by batches that they give to that holder only.
    const isFull = this.#offerCounts[holder]! >= offersMax;
    if (existing === undefined && isFull && !this.#port.isCertain(id)) {
      this.#explain('too many batches that this replica offers are missing', id, holder);
      return;
    }
    const request = existing ?? this.#create(keyOf(id), id, holder, waitTicks);
    if (request.holders.includes(holder)) return;
    // Faulty replicas that offered the batch before must not have used up the attempts of a correct one.
    request.attempts = 0;
    request.nextTick = Math.min(request.nextTick, this.#ticks + waitTicks);
    if (holder === id.origin) request.holders.push(holder);
    else request.holders.unshift(holder);
  }

  /** A proposal names the batch. Repeat the call while that is so. `holders`: the likeliest first. */
  onNeeded(reference: Reference, holders: readonly ReplicaId[], isVoted: boolean): void {
    const key = neededKeyOf(reference);
    const request =
      this.#requests.get(key) ??
      this.#create(key, reference, undefined, this.#ticksForPush(reference));
    const isNew = request.need === undefined;
    request.need = { reference, isVoted, untilTick: this.#ticks + neededTicks };
    for (const holder of holders)
      if (!request.holders.includes(holder)) request.holders.push(holder);
    if (isNew && this.#isDue(request)) this.#askNextHolder(request);
  }

  #create(key: string, id: BatchId, offeredBy: ReplicaId | undefined, waitTicks: number): Request {
    const nextTick = this.#ticks + waitTicks;
    const sinceMs = this.#port.nowMs();
    const request = {
      key,
      id,
      holders: [],
      offeredBy,
      need: undefined,
      sinceMs,
      arrivingUntilMs: sinceMs + (waitTicks === 0 ? 0 : this.#transferMs(id)),
      attempts: 0,
      askedTick: undefined,
      nextTick,
    };
    this.#requests.set(key, request);
    if (offeredBy !== undefined) this.#offerCounts[offeredBy]!++;
    return request;
  }

  /** An offer does not tell the size of its batch. */
  #transferMs(batch: BatchId | Reference): number {
    return this.responseTimes.estimateMs('bytes' in batch ? batch.bytes : Number.POSITIVE_INFINITY);
  }

  /** The batch has arrived: by a push, or from a holder. False if it was not requested. */
  onArrived(reference: Reference, isPushed: boolean): boolean {
    if (this.#requests.size === 0) return false;
    const offered = this.#requests.get(keyOf(reference));
    const needed = this.#requests.get(neededKeyOf(reference));
    if (offered === undefined && needed === undefined) return false;
    const allowedMs = pushMsMax + pushMsPerByte * reference.bytes + this.#transferMs(reference);
    const isLate = needed !== undefined && this.#port.nowMs() > needed.sinceMs + allowedMs;
    if (!isPushed || isLate) this.#fetchedTicks[reference.origin] = this.#ticks;
    for (const request of [offered, needed]) if (request !== undefined) this.#cancel(request);
    return true;
  }

  #cancel({ key, offeredBy }: Request): void {
    if (offeredBy !== undefined) this.#offerCounts[offeredBy]!--;
    this.#requests.delete(key);
  }

  tick(): void {
    this.#ticks++;
    this.#requestCounts.fill(0);
    if (this.#requests.size === 0) return;
    const open = [...this.#requests.values()].filter((request) => this.#staysOpen(request));
    const due = open.filter((request) => this.#isDue(request));
    for (const request of due) if (request.need !== undefined) this.#askNextHolder(request);
    // A batch that is both needed and offered has two requests, and a backup pauses the one for the offers. The primary
    // does not: it is blamed for offered batches, and the need may be left over from a false proposal of an earlier view.
    const needed = this.#port.isPrimary() ? [] : open.filter(({ need }) => need !== undefined);
    const paused = new Set(needed.map(({ id }) => keyOf(id)));
    const offers = due.filter(({ key, need }) => need === undefined && !paused.has(key));
    // There may be room only for the first responses, and the backups wait for the lowest numbers.
    offers.sort((a, b) => (comesBefore(a.id, b.id) ? -1 : 1));
    for (const request of offers) this.#askNextHolder(request);
  }

  /** Ends the request if it is of no further use. */
  #staysOpen(request: Request): boolean {
    const { id, need } = request;
    const isWanted =
      need === undefined ? request.attempts < attemptsMax : this.#ticks < need.untilTick;
    const canTakeEffect = this.#port.canTakeEffect(id);
    if (canTakeEffect && isWanted) return true;
    this.#cancel(request);
    this.#explain(canTakeEffect ? 'no holder returned it' : 'its number has taken effect', id);
    // The number of a needed batch has taken effect, so its payload is needed no more.
    if (!canTakeEffect && need !== undefined) this.#port.onVotable(need.reference, 'any');
    return false;
  }

  #isDue({ nextTick, arrivingUntilMs }: Request): boolean {
    return this.#ticks >= nextTick && this.#port.nowMs() >= arrivingUntilMs;
  }

  /** Each round through the holders waits longer than the last, because the network may be slow. */
  #askNextHolder(request: Request): void {
    const { id, holders, need } = request;
    const candidates = holders.filter(
      (holder) =>
        this.#requestCounts[holder]! < requestsPerTickMax && this.#port.hasRoom(id, holder),
    );
    if (candidates.length === 0) return;
    const isRepeatedOffer = need === undefined && request.askedTick !== undefined;
    // While other batches of the origin arrive, this one only waits for its turn, and must not be given up.
    if (isRepeatedOffer && this.#fetchedTicks[id.origin]! >= request.askedTick!)
      request.attempts = 0;
    request.askedTick = this.#ticks;
    const rounds = Math.min(Math.floor(request.attempts++ / holders.length), attemptsMax);
    request.nextTick = this.#ticks + responseTicksMin + this.#port.roundTicks() + rounds;
    request.arrivingUntilMs = this.#port.nowMs() + 2 * this.#transferMs(id);
    // The backups would suspect a primary that waited for one faulty holder after the other.
    let holdersToAsk = isRepeatedOffer && this.#port.isPrimary() ? this.#liarsMax : 1;
    for (const holder of candidates) {
      if (!this.#port.sendRequest(holder, id.digest)) continue;
      this.#requestCounts[holder]!++;
      this.responseTimes.onRequest(holder, id.digest);
      holders.push(...holders.splice(holders.indexOf(holder), 1));
      if (--holdersToAsk <= 0) return;
    }
  }

  #explain(reason: string, { origin, number }: BatchId, replica?: ReplicaId): void {
    this.#port.trace?.('batch not fetched', { reason, replica, origin, number });
  }
}
