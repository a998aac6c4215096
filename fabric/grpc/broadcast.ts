/**
 * Broadcast: each request of a call is an envelope, and gets one response. The first response with
 * another status than 200 ends the call.
 */
import type { SubmissionResult } from '../channels/envelope-filters.ts';
import type { LimitRate } from './client-rates.ts';
import type { Call, CallHandler } from './http2/call.ts';
import { encodeBroadcastResponse, malformedMessage } from './responses.ts';

/**
 * Envelopes of one call that may wait for their responses, so that a client can send many without
 * waiting. The responses have the order of the requests.
 */
const pendingMax = 256;
const pendingBytesMax = 4 << 20;

/** `malformed`: the message was no envelope. */
type Pending = { readonly bytes: number; result: SubmissionResult | 'malformed' | undefined };

/** Returns undefined if the message is no envelope. */
export type Submit = (message: Buffer) => SubmissionResult | Promise<SubmissionResult> | undefined;

export class BroadcastCall implements CallHandler {
  readonly #call: Call;
  readonly #submit: Submit;
  readonly #onRefused: (result: SubmissionResult) => void;
  readonly #limitRate: LimitRate | undefined;
  readonly #pending: Pending[] = [];
  #pendingBytes = 0;
  /** True after the last request, or the first that failed. */
  #isComplete = false;
  #isLimited = false;

  /** `onRefused` gets the response that ends the call. */
  constructor(
    call: Call,
    submit: Submit,
    onRefused: (result: SubmissionResult) => void,
    limitRate?: LimitRate,
  ) {
    this.#onRefused = onRefused;
    this.#call = call;
    this.#submit = submit;
    this.#limitRate = limitRate;
  }

  onMessage(envelope: Buffer): void {
    if (this.#isComplete) return;
    // Any client can make up certificates, and each would reduce the share of the others.
    if (this.#limitRate === undefined || this.#call.port.isAnonymous) {
      this.#accept(envelope);
      return;
    }
    this.#isLimited = true;
    this.#call.pause(envelope.length);
    void this.#limitRate(() => this.#isComplete).then(() => {
      this.#isLimited = false;
      if (!this.#isComplete) this.#accept(envelope);
    });
  }

  onHalfClose(): void {
    this.#isComplete = true;
    if (this.#pending.length === 0) this.#call.end();
  }

  onWritable(): void {
    this.#updateFlow();
  }

  onClose(): void {
    this.#isComplete = true;
    this.#pending.length = 0;
  }

  #accept(envelope: Buffer): void {
    const entry: Pending = { bytes: envelope.length, result: undefined };
    this.#pending.push(entry);
    this.#pendingBytes += entry.bytes;
    const result = this.#submit(envelope);
    if (result instanceof Promise) {
      void result.then((later) => {
        entry.result = later;
        this.#respond();
      });
      this.#updateFlow();
    } else {
      entry.result = result ?? 'malformed';
      // What follows a refused envelope is not ordered.
      this.#isComplete ||= result?.status !== 200;
      this.#respond();
    }
  }

  /** Sends the responses that no earlier one holds up. */
  #respond(): void {
    for (let first = this.#pending[0]; first?.result !== undefined; first = this.#pending[0]) {
      this.#pending.shift();
      this.#pendingBytes -= first.bytes;
      const { result } = first;
      if (result === 'malformed') this.#call.end(malformedMessage);
      else this.#call.write(encodeBroadcastResponse(result));
      if (result !== 'malformed' && result.status === 200) continue;
      this.#onRefused(
        result === 'malformed' ? { status: 400, info: malformedMessage.details } : result,
      );
      this.#pending.length = 0;
      this.#isComplete = true;
    }
    if (this.#isComplete && this.#pending.length === 0) this.#call.end();
    else this.#updateFlow();
  }

  #updateFlow(): void {
    const isFull = this.#pending.length >= pendingMax || this.#pendingBytes >= pendingBytesMax;
    if (this.#isComplete || this.#isLimited || isFull || this.#call.isFull) this.#call.pause();
    else this.#call.resume();
  }
}
