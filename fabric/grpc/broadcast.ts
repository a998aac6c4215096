/**
 * Broadcast: each request of a call is an envelope, and gets one response. The first response with
 * another status than 200 ends the call.
 */
import { isDuplicateAnswer } from '../channels/order-result.ts';
import type { Call, CallHandler } from './http2/call.ts';
import { encodeBroadcastResponse, malformedMessage } from './responses.ts';
import {
  type BroadcastResult,
  isFromWriter,
  notAnEnvelope,
  type SubmissionDependencies,
  submit,
} from './submission.ts';

/**
 * Envelopes of one call that may wait for their responses, so that a client can send many without
 * waiting. The responses have the order of the requests.
 */
const pendingMax = 256;
const pendingBytesMax = 4 << 20;
/** A reason may quote a part of the request. */
const loggedCharactersMax = 1_000;

type Pending = { readonly bytes: number; result: BroadcastResult | undefined };

/** Resolves when the client may have its next envelope processed; perhaps never if it is cancelled before. */
export type LimitRate = (isCancelled: () => boolean) => Promise<void>;

export class BroadcastCall implements CallHandler {
  readonly #call: Call;
  readonly #dependencies: SubmissionDependencies;
  readonly #limitRate: LimitRate | undefined;
  readonly #pending: Pending[] = [];
  #pendingBytes = 0;
  /** True after the last request, or the first that failed. */
  #isComplete = false;
  #isLimited = false;

  constructor(dependencies: SubmissionDependencies, call: Call, limitRate?: LimitRate) {
    this.#dependencies = dependencies;
    this.#call = call;
    this.#limitRate = limitRate;
  }

  onMessage(envelope: Buffer): void {
    if (this.#isComplete) return;
    // Any client can make up certificates, and each would reduce the share of the others.
    if (this.#limitRate === undefined || !this.#authenticate(envelope)) {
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

  /** True if the client has shown credentials, with this envelope at the latest. */
  #authenticate(envelope: Buffer): boolean {
    const { port } = this.#call;
    if (port.isAnonymous && isFromWriter(this.#dependencies, envelope)) port.onAuthenticated();
    return !port.isAnonymous;
  }

  #accept(envelope: Buffer): void {
    const entry: Pending = { bytes: envelope.length, result: undefined };
    this.#pending.push(entry);
    this.#pendingBytes += entry.bytes;
    const result = submit(this.#dependencies, envelope, this.#call.port, (later) => {
      entry.result = later;
      this.#respond();
    });
    if (result === undefined) this.#updateFlow();
    else {
      entry.result = result;
      // What follows a refused envelope is not ordered.
      this.#isComplete ||= result.status !== 200;
      this.#respond();
    }
  }

  /** Sends the responses that no earlier one holds up. */
  #respond(): void {
    for (let first = this.#pending[0]; first?.result !== undefined; first = this.#pending[0]) {
      this.#pending.shift();
      this.#pendingBytes -= first.bytes;
      const { result } = first;
      if (result === notAnEnvelope) this.#call.end(malformedMessage);
      else this.#call.write(encodeBroadcastResponse(result));
      if (result.status === 200) continue;
      this.#logRefusal(result);
      this.#pending.length = 0;
      this.#isComplete = true;
    }
    if (this.#isComplete && this.#pending.length === 0) this.#call.end();
    else this.#updateFlow();
  }

  #logRefusal({ status, info, signer }: BroadcastResult): void {
    // Gateways send duplicates all the time.
    if (isDuplicateAnswer(info)) return;
    const { log } = this.#dependencies;
    const client = this.#call.port.socket.remoteAddress;
    const why = info.slice(0, loggedCharactersMax);
    log({ level: 'warn', message: 'Broadcast request refused', client, status, why, ...signer });
  }

  #updateFlow(): void {
    const isFull = this.#pending.length >= pendingMax || this.#pendingBytes >= pendingBytesMax;
    if (this.#isComplete || this.#isLimited || isFull || this.#call.isFull) this.#call.pause();
    else this.#call.resume();
  }
}
