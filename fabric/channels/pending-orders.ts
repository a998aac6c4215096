/** Collects the envelopes of one turn for the thread of a channel, and waits for their results. */

import { writeVarint } from '../../ledger/protobuf.ts';
import { queuedBytesMax } from '../../orderer/host/channels/channel-memory.ts';
import {
  allocateList,
  bufferToReturn,
  releaseBuffer,
} from '../../orderer/host/channels/list-buffers.ts';
import type { OnOrderResult, OrderResult } from './channel.ts';
import { unknownOutcomeText } from './order-result.ts';

/** Envelopes that travel to the thread in one message. */
const listEnvelopesMax = 10_000;
/** Bytes of envelopes without a result, if the channel has enough memory. Above it, clients are turned away. */
export const pendingBytesMax = 64 << 20;
export const tooManyPending = 'too many transactions are under way';

/** True if an envelope may wait behind others of `pendingBytes`. The first one always may. */
export const mayWait = (bytes: number, pendingBytes: number): boolean =>
  pendingBytes === 0 || pendingBytes + bytes <= Math.min(pendingBytesMax, queuedBytesMax());

type Submission = {
  readonly bytes: number;
  readonly onResult: OnOrderResult;
};

/** Resolves to one result for each envelope of the list; undefined if it was accepted. */
export type OrderList = (list: Uint8Array) => Promise<readonly (OrderResult | undefined)[]>;

/** An `OrderList` between threads. The list is the first `bytes` of the buffer, which may come back. */
export type OrderCall = (
  buffer: Uint8Array,
  bytes: number,
) => Promise<readonly [results: Awaited<ReturnType<OrderList>>, buffer: Uint8Array | undefined]>;

/** For the thread of the channel. `order` must not read a list after it has resolved. */
export function toOrderCall(order: OrderList): OrderCall {
  return async (buffer, bytes) => {
    const list = buffer.subarray(0, bytes);
    return [await order(list), bufferToReturn(list)];
  };
}

export class PendingOrders {
  /** Since the start: envelopes that could not be taken. */
  failures = 0;
  readonly #send: OrderCall;
  /** Submitted in this turn. */
  #waiting: Submission[] = [];
  /** The envelopes of `#waiting`. */
  readonly #envelopes = new EnvelopeList();
  #pendingBytes = 0;

  constructor(send: OrderCall) {
    this.#send = send;
  }

  add(envelope: Uint8Array, onResult: OnOrderResult): void {
    const bytes = envelope.length;
    if (!mayWait(bytes, this.#pendingBytes)) {
      onResult(this.refuse(tooManyPending));
      return;
    }
    this.#pendingBytes += bytes;
    this.#envelopes.add(envelope);
    this.#waiting.push({ bytes, onResult });
    if (this.#waiting.length === 1) setImmediate(() => this.#sendWaiting());
    else if (this.#waiting.length === listEnvelopesMax) this.#sendWaiting();
  }

  /** The result of an envelope that the channel cannot take now. */
  refuse(why: string): OrderResult {
    this.failures++;
    return { kind: 'unavailable', why };
  }

  #sendWaiting(): void {
    const submissions = this.#waiting;
    if (submissions.length === 0) return;
    this.#waiting = [];
    const list = this.#envelopes.take();
    this.#send(new Uint8Array(list.buffer), list.length).then(
      ([results, buffer]) => {
        releaseBuffer(buffer);
        this.#settle(submissions, results);
      },
      ({ message }: Error) => {
        const why = `${message}: ${unknownOutcomeText}`;
        this.#settle(
          submissions,
          submissions.map(() => ({ kind: 'unavailable', why })),
        );
      },
    );
  }

  #settle(submissions: readonly Submission[], results: Awaited<ReturnType<OrderList>>): void {
    // First, because a client that gets its result may add further envelopes at once.
    for (const { bytes } of submissions) this.#pendingBytes -= bytes;
    submissions.forEach(({ onResult }, index) => {
      const result = results[index] ?? { kind: 'accepted' };
      if (result.kind === 'unavailable') this.failures++;
      onResult(result);
    });
  }
}

const lengthBytesMax = 8;
/** The buffer is used again unless a list made it larger than this. */
const keptBytesMax = 1 << 20;

/**
 * Collects envelopes as a list, each preceded by its length, for the thread of a channel. They are
 * copied into one buffer: a buffer for each would cost more in garbage collection than the copy.
 */
export class EnvelopeList {
  #buffer = new Uint8Array(0);
  #length = 0;

  add(envelope: Uint8Array): void {
    const needed = this.#length + lengthBytesMax + envelope.length;
    if (needed > this.#buffer.length) {
      const larger = new Uint8Array(2 * needed);
      larger.set(this.#buffer.subarray(0, this.#length));
      this.#buffer = larger;
    }
    this.#length = writeVarint(this.#buffer, this.#length, envelope.length);
    this.#buffer.set(envelope, this.#length);
    this.#length += envelope.length;
  }

  /** Returns the list in a buffer of its own, and begins the next one. */
  take(): Uint8Array {
    const list = allocateList(this.#length);
    list.set(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
    if (this.#buffer.length > keptBytesMax) this.#buffer = new Uint8Array(0);
    return list;
  }
}
