/**
 * Rate limit for requests that are cheap to send and expensive to answer, because the response is
 * large or read from disk. Each peer gets at most one response per tick. One further request waits
 * for the next tick; others are dropped, and the peer must repeat them.
 */
import type { Services } from '../services/services.ts';
import type { PeerId } from '../transport/transport.ts';

/** Reads the response and passes each of its frames to `send`, which copies it. */
type Respond = (send: (frame: Uint8Array) => void) => Promise<void>;

type ThrottleServices = Pick<Services, 'transport' | 'log' | 'trace'>;
type Request = { readonly kind: number; readonly respond: Respond };

export class RequestThrottle {
  readonly #services: ThrottleServices;
  readonly #requests = new Map<PeerId, Request>();
  readonly #inProgress = new Set<PeerId>();
  /** Peers that were answered since the last tick. */
  readonly #served = new Set<PeerId>();

  constructor(services: ThrottleServices) {
    this.#services = services;
  }

  /** True while a request waits for the next tick. */
  get isBusy(): boolean {
    return this.#requests.size > 0;
  }

  /** Sends the peer the frames of `respond`, now or at the next tick. */
  serve(peer: PeerId, kind: number, respond: Respond): void {
    if (this.#inProgress.has(peer) || this.#requests.has(peer)) {
      const reason = 'an earlier request of this peer is not answered yet';
      this.#services.trace?.('request ignored', { reason, replica: peer, kind });
      return;
    }
    if (this.#served.has(peer)) this.#requests.set(peer, { kind, respond });
    else void this.#respond(peer, { kind, respond });
  }

  tick(): void {
    // Only the requests of peers that were served wait.
    if (this.#served.size === 0) return;
    this.#served.clear();
    for (const [peer, request] of this.#requests) void this.#respond(peer, request);
    this.#requests.clear();
  }

  async #respond(peer: PeerId, { kind, respond }: Request): Promise<void> {
    const { transport, log } = this.#services;
    this.#inProgress.add(peer);
    this.#served.add(peer);
    try {
      await respond((frame) => transport.send(peer, kind, frame));
      transport.flush();
    } catch (error) {
      const why = (error as Error).message;
      log({
        level: 'warn',
        message: 'request of a peer failed: cannot read the ledger',
        why,
      });
    }
    this.#inProgress.delete(peer);
  }
}
