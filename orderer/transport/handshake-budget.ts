/**
 * Divides the handshakes that a transport answers among the addresses that begin them. Each answer costs a signature,
 * and a hello proves nothing, so answers are limited. If the first to come got them all, a faulty orderer could request
 * a new epoch, in which all must connect again, and keep the others apart with a few hundred hellos a second.
 */
import { networkOf } from '../../base/limits/network-of.ts';

/** The heartbeats of a transport fall on the multiples of this interval, by the wall clock. */
export const heartbeatMs = 500;
export const handshakesPerHeartbeatMax = 128;

export class HandshakeBudget {
  readonly #perHeartbeatMax: number;
  readonly #takenByNetwork = new Map<string, number>();
  #left = 0;
  #heartbeat: number | undefined;

  constructor(perHeartbeatMax = handshakesPerHeartbeatMax) {
    this.#perHeartbeatMax = perHeartbeatMax;
  }

  /** An address gets no more than it leaves to the others: half of all, if it is the only one. */
  take(address: string): boolean {
    const heartbeat = Math.floor(Date.now() / heartbeatMs);
    if (heartbeat !== this.#heartbeat) {
      this.#heartbeat = heartbeat;
      this.#left = this.#perHeartbeatMax;
      this.#takenByNetwork.clear();
    }
    const network = networkOf(address);
    const taken = this.#takenByNetwork.get(network) ?? 0;
    if (taken >= this.#left) return false;
    this.#takenByNetwork.set(network, taken + 1);
    this.#left--;
    return true;
  }
}
