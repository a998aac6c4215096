/**
 * Lets the channels of an orderer share one budget of registered memory, in whatever threads they run. The
 * transport of each channel *claims* memory for its connections. The main thread adds up the claims, and
 * tells all transports how often they must halve their rings.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Halvings } from '../../rdma-binding/interface.ts';
import { type MemoryDemand, selectLinkSize, totalBytesOf } from './memory-budget.ts';

/** A claim lasts until `events` is closed. */
export type ClaimRequest = { readonly demand: MemoryDemand; readonly events: MessagePort };

/** `totalBytes`: what all channels register together, with rings of that size. */
type Allotment = { readonly halvings: Halvings; readonly totalBytes: number };

/** The allotment changes when other channels come and go. */
export type MemoryClaim = Allotment & { release(): void };

/** The side of the main thread. */
export class MemoryClaims {
  readonly #byChannel = new Map<object, ClaimRequest>();

  /** Replaces the claim of the channel's previous epoch, whose release may arrive later. */
  add(channel: object, claim: ClaimRequest): void {
    this.#byChannel.set(channel, claim);
    // Also emitted when the thread of the transport ends.
    claim.events.once('close', () => {
      if (this.#byChannel.get(channel) !== claim) return;
      this.#byChannel.delete(channel);
      this.#allot();
    });
    this.#allot();
  }

  #allot(): void {
    const claims = [...this.#byChannel.values()];
    const demands = claims.map(({ demand }) => demand);
    const size = selectLinkSize(demands);
    const allotment: Allotment = {
      halvings: size.halvings,
      totalBytes: totalBytesOf(size, demands),
    };
    for (const { events } of claims) events.postMessage(allotment);
  }
}

/** The side of a transport. `sharedPorts` comes from `SharedPorts.connectChannel`. */
export function claimMemory(sharedPorts: MessagePort, demand: MemoryDemand): Promise<MemoryClaim> {
  const { port1: own, port2: events } = new MessageChannel();
  sharedPorts.postMessage({ demand, events } satisfies ClaimRequest, [events]);
  const claim = { release: () => own.close() };
  return new Promise((resolve, reject) => {
    own.once('close', () => reject(new Error('the shared ports of this orderer are closed')));
    own.on('message', (allotment: Allotment) => resolve(Object.assign(claim, allotment)));
  });
}
