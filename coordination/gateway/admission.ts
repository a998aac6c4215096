/**
 * Decides which connections may have a session. A session needs no credentials, so that one address
 * must not be able to lock out the others: at a full gateway, the address with the most connections
 * loses one to an address that has fewer.
 */
import { keepConnection } from '../../base/limits/connection-limit.ts';
import { EvictionOrder } from '../../base/limits/eviction-order.ts';
import type { LimitName } from './limit-log.ts';
import type { ServedClient } from './served-client.ts';

type Applicant = Pick<ServedClient, 'network' | 'socket' | 'closeAtLimit'>;

type AdmissionLimits = { readonly all: number; readonly perAddress: number };

/** A session outlives a connection that was dropped, and the service has a limit for all of them. */
const sessionsPerConnection = 2;
const sessionsPerAddressMin = 10_000;

export class Admission {
  readonly limits: AdmissionLimits;
  readonly #sessionsMax: number;
  /** Connections, and the sessions that were opened here, by address. */
  readonly #admitted = new EvictionOrder<Applicant, string>();
  readonly #sessions = new EvictionOrder<number, string>();

  constructor(limits: AdmissionLimits) {
    this.limits = limits;
    this.#sessionsMax = Math.max(sessionsPerAddressMin, sessionsPerConnection * limits.all);
  }

  /** Returns the limit that keeps the connection out, if any. */
  admit(applicant: Applicant, isNewSession: boolean): LimitName | undefined {
    const { network, socket } = applicant;
    const count = this.#admitted.sizeOf(network);
    if (isNewSession && this.#sessions.sizeOf(network) >= this.#sessionsMax)
      return 'sessions_per_address';
    const { all, perAddress } = this.limits;
    if (count >= perAddress) return perAddress < all ? 'connections_per_address' : 'connections';
    if (this.#admitted.size >= all || !keepConnection(socket)) {
      const oldest = this.#admitted.first;
      if (!oldest || this.#admitted.sizeOf(oldest.network) <= count + 1) return 'connections';
      // Its file descriptor is free only then.
      oldest.socket.once('close', () => keepConnection(socket));
      oldest.closeAtLimit('connections');
    }
    this.#admitted.add(applicant, network);
    return undefined;
  }

  release(applicant: Applicant): void {
    this.#admitted.delete(applicant);
  }

  onSessionOpened(session: number, network: string): void {
    this.#sessions.add(session, network);
  }

  onSessionEnd(session: number): void {
    this.#sessions.delete(session);
  }
}
