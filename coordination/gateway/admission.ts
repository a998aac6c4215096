/**
 * Decides which connections may have a session. A session needs no credentials, so that one address
 * must not be able to lock out the others: at a full gateway, the address with the most connections
 * loses one to an address that has fewer.
 */
import type { Socket } from 'node:net';
import { keepConnection } from '../../api/limits/connection-limit.ts';
import { EvictionOrder } from '../../api/limits/eviction-order.ts';
import type { LimitName } from './limit-log.ts';

export type Applicant = {
  /** The address to which limits apply. */
  readonly network: string;
  readonly socket: Socket;
  closeAtLimit(limit: LimitName): void;
};

export type AdmissionLimits = { readonly all: number; readonly perAddress: number };

/** A session outlives a connection that was dropped, and the service has a limit for all of them. */
const sessionsPerConnection = 2;
const sessionsPerAddressMin = 10_000;

function addCount(counts: Map<string, number>, network: string, amount: number): void {
  const count = (counts.get(network) ?? 0) + amount;
  if (count === 0) counts.delete(network);
  else counts.set(network, count);
}

export class Admission {
  readonly limits: AdmissionLimits;
  readonly #sessionsMax: number;
  readonly #admitted = new EvictionOrder<Applicant, string>();
  /** Both by address. */
  readonly #connectionCounts = new Map<string, number>();
  readonly #sessionCounts = new Map<string, number>();
  /** The addresses that have opened sessions here, by session. */
  readonly #openers = new Map<number, string>();

  constructor(limits: AdmissionLimits) {
    this.limits = limits;
    this.#sessionsMax = Math.max(sessionsPerAddressMin, sessionsPerConnection * limits.all);
  }

  /** Returns the limit that keeps the connection out, if any. */
  admit(applicant: Applicant, isNewSession: boolean): LimitName | undefined {
    const { network, socket } = applicant;
    const count = this.#connectionCounts.get(network) ?? 0;
    if (isNewSession && (this.#sessionCounts.get(network) ?? 0) >= this.#sessionsMax)
      return 'sessions_per_address';
    const { all, perAddress } = this.limits;
    if (count >= perAddress) return perAddress < all ? 'connections_per_address' : 'connections';
    if (this.#admitted.size >= all || !keepConnection(socket)) {
      const oldest = this.#admitted.first;
      if (!oldest || this.#connectionCounts.get(oldest.network)! <= count + 1) return 'connections';
      // Its file descriptor is free only then.
      oldest.socket.once('close', () => keepConnection(socket));
      oldest.closeAtLimit('connections');
    }
    this.#admitted.add(applicant, network);
    addCount(this.#connectionCounts, network, 1);
    return undefined;
  }

  release(applicant: Applicant): void {
    if (this.#admitted.delete(applicant)) addCount(this.#connectionCounts, applicant.network, -1);
  }

  onSessionOpened(session: number, network: string): void {
    this.#openers.set(session, network);
    addCount(this.#sessionCounts, network, 1);
  }

  onSessionEnd(session: number): void {
    const network = this.#openers.get(session);
    if (this.#openers.delete(session)) addCount(this.#sessionCounts, network!, -1);
  }
}
