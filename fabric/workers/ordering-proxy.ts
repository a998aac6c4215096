/** The `Ordering` of a worker: passes the envelopes of one turn to the main thread in one message. */
import type { MessagePort } from 'node:worker_threads';
import type { Caller } from '../../orderer/host/channels/thread-calls.ts';
import type { OnOrderResult, OrderResult } from '../channels/channel.ts';
import type { SubmissionResult } from '../channels/envelope-filters.ts';
import { EnvelopeList } from '../channels/envelope-list.ts';
import { pendingBytesMax, tooManyPending } from '../channels/pending-orders.ts';
import type { Ordering } from '../grpc/options.ts';
import type { OrderHead, ToMirror } from './messages.ts';

const accepted: OrderResult = { kind: 'accepted' };
/** Several channels can fill their own limits. Beyond this, the main thread does not keep up. */
const unansweredBytesMax = 4 * pendingBytesMax;
/** How often a wait for the rate limit looks whether its call was cancelled. */
const cancelCheckMs = 250;

export class OrderingProxy implements Ordering {
  readonly #port: MessagePort;
  readonly #caller: Caller;
  readonly #connections = new WeakMap<object, number>();
  readonly #envelopes = new EnvelopeList();
  readonly #heads: OrderHead[] = [];
  #unansweredBytes = 0;
  /** Of connections and waits. */
  #nextNumber = 0;

  constructor(port: MessagePort, caller: Caller) {
    this.#port = port;
    this.#caller = caller;
  }

  async waitForRate(
    client: string,
    organisation: string,
    isCancelled: () => boolean,
  ): Promise<void> {
    const number = this.#nextNumber++;
    const endIfCancelled = () => isCancelled() && this.#caller.call('endRateWait', [number]);
    const timer = setInterval(endIfCancelled, cancelCheckMs);
    await this.#caller.call('waitForRate', [number, client, organisation]);
    clearInterval(timer);
  }

  order(
    channel: string,
    envelope: Uint8Array,
    nonce: number,
    connection: object,
    onResult: OnOrderResult,
  ): void {
    const bytes = envelope.length;
    if (this.#unansweredBytes + bytes > unansweredBytesMax) {
      onResult({ kind: 'unavailable', why: tooManyPending });
      return;
    }
    if (!this.#connections.has(connection)) this.#connections.set(connection, this.#nextNumber++);
    this.#unansweredBytes += bytes;
    this.#envelopes.add(envelope);
    if (this.#heads.length === 0) setImmediate(this.#sendEnvelopes);
    const resolve = (result: OrderResult = accepted): void => {
      this.#unansweredBytes -= bytes;
      onResult(result);
    };
    const reject = ({ message }: Error): void => resolve({ kind: 'unavailable', why: message });
    const id = this.#caller.expect({ resolve, reject });
    this.#heads.push([id, channel, nonce, this.#connections.get(connection)!]);
  }

  updateConfig(channel: string, envelope: Uint8Array): Promise<SubmissionResult> {
    // An update must not overtake the envelopes that came before it.
    this.#sendEnvelopes();
    const answer = this.#caller.call('updateConfig', [channel, Uint8Array.from(envelope)]);
    return answer as Promise<SubmissionResult>;
  }

  readonly #sendEnvelopes = (): void => {
    if (this.#heads.length === 0) return;
    const list = this.#envelopes.take();
    const message: ToMirror = { kind: 'order', heads: this.#heads.splice(0), list };
    this.#port.postMessage(message, [list.buffer as ArrayBuffer]);
  };
}
