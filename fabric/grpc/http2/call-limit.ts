/**
 * Limits the calls of all connections together. Clients without credentials have a limit of their
 * own. Above it, the oldest call of the connection that has the most is reset, so that such clients
 * cannot keep out one whose first call would show its credentials.
 */
import { EvictionOrder } from '../../../base/limits/eviction-order.ts';
import type { Call, CallPort } from './call.ts';

type CallCounts = {
  /** Calls of clients that have shown credentials. */
  readonly callsMax: number;
  readonly anonymousCallsMax: number;
};

export class CallLimit {
  readonly #limits: CallCounts;
  readonly #anonymous = new EvictionOrder<Call, CallPort>();
  #authenticatedCount = 0;

  constructor(limits: CallCounts) {
    this.#limits = limits;
  }

  /** True if a new call has to be refused. */
  get isFull(): boolean {
    return this.#authenticatedCount >= this.#limits.callsMax;
  }

  add(call: Call): void {
    if (!call.port.isAnonymous) {
      this.#authenticatedCount++;
      return;
    }
    this.#anonymous.add(call, call.port);
    if (this.#anonymous.size <= this.#limits.anonymousCallsMax) return;
    const evicted = this.#anonymous.first as Call;
    evicted.port.reset(evicted);
  }

  /** The client of the call has shown credentials. */
  onAuthenticated(call: Call): void {
    if (this.#anonymous.delete(call)) this.#authenticatedCount++;
  }

  remove(call: Call): void {
    if (!this.#anonymous.delete(call)) this.#authenticatedCount--;
  }
}
