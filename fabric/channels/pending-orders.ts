/** Collects the envelopes of one turn for the thread of a channel, and waits for their results. */
import type { OrderResult } from './channel.ts';
import { EnvelopeList } from './envelope-list.ts';

/** Envelopes that travel to the thread in one message. */
const listEnvelopesMax = 10_000;
/** Bytes of envelopes without a result. Above it, clients are turned away. */
const pendingBytesMax = 64 << 20;

type Submission = {
  readonly bytes: number;
  readonly resolve: (result: OrderResult) => void;
};

type Send = (id: number, list: ReturnType<EnvelopeList['take']>) => void;

export class PendingOrders {
  /** Since the start: envelopes that were submitted, and those that could not be taken. */
  readonly counts = { transactions: 0, configs: 0, failures: 0 };
  readonly #send: Send;
  #nextId = 0;
  /** Submitted in this turn. */
  #waiting: Submission[] = [];
  /** The envelopes of `#waiting`. */
  readonly #envelopes = new EnvelopeList();
  #pendingBytes = 0;
  readonly #sent = new Map<number, readonly Submission[]>();

  constructor(send: Send) {
    this.#send = send;
  }

  add(envelope: Uint8Array): Promise<OrderResult> {
    const bytes = envelope.length;
    if (this.#pendingBytes + bytes > pendingBytesMax)
      return this.refuse('too many transactions are under way');
    this.#pendingBytes += bytes;
    this.#envelopes.add(envelope);
    return new Promise((resolve) => {
      this.#waiting.push({ bytes, resolve });
      if (this.#waiting.length === 1) setImmediate(() => this.#sendWaiting());
      else if (this.#waiting.length === listEnvelopesMax) this.#sendWaiting();
    });
  }

  /** The result of an envelope that the channel cannot take now. */
  refuse(why: string): Promise<OrderResult> {
    this.counts.failures++;
    return Promise.resolve({ kind: 'unavailable', why });
  }

  /** One result for each envelope of a list; undefined if it was accepted. */
  onResults(id: number, results: readonly (OrderResult | undefined)[]): void {
    this.#sent.get(id)?.forEach(({ bytes, resolve }, index) => {
      const result = results[index] ?? { kind: 'accepted' };
      this.#pendingBytes -= bytes;
      if (result.kind === 'unavailable') this.counts.failures++;
      resolve(result);
    });
    this.#sent.delete(id);
  }

  /** The thread has ended, and sends no more results. */
  failAll(why: string): void {
    const submissions = [...this.#sent.values(), this.#waiting].flat();
    for (const { resolve } of submissions) resolve({ kind: 'unavailable', why });
    this.counts.failures += submissions.length;
    this.#sent.clear();
    this.#waiting = [];
    this.#envelopes.take();
    this.#pendingBytes = 0;
  }

  #sendWaiting(): void {
    if (this.#waiting.length === 0) return;
    const id = this.#nextId++;
    this.#sent.set(id, this.#waiting);
    this.#waiting = [];
    this.#send(id, this.#envelopes.take());
  }
}
