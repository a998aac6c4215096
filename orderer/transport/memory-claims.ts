/**
 * Lets the channels of an orderer share one budget of memory for rings, in whatever threads they run. Each
 * transport of a channel *claims* memory for its connections. The main thread adds up the claims, and tells all
 * transports how often they must halve their rings.
 *
 * `verbs` pins its rings at once, so a claim that exceeds the budget with the smallest rings is refused. Those of
 * the other providers take memory only as they are used, and have no fallback, so their claims are always granted.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { type Budget, budget } from '../../base/limits/budget.ts';
import type { Halvings } from '../../rdma-binding/interface.ts';
import {
  linkSizes,
  type MemoryDemand,
  registeredBytesMax,
  selectLinkSize,
  totalBytesOf,
} from './memory-budget.ts';

export type RingBudget = Pick<Budget, 'ringBytes' | 'pinnedBytes'>;

/** A claim lasts until `events` is closed. */
export type ClaimRequest = {
  readonly demand: MemoryDemand;
  readonly provider: string;
  readonly events: MessagePort;
};

/** `totalBytes`: what all channels needed together, when the rings got that size. */
type Allotment = { readonly halvings: Halvings; readonly totalBytes: number };

/** The allotment changes when other channels come and go. */
export type MemoryClaim = Allotment & { release(): void };

/** `halvings`: what its transport was told last. */
type GrantedClaim = ClaimRequest & { readonly channel: object; halvings?: Halvings };

const isPinned = ({ provider }: ClaimRequest): boolean => provider === 'verbs';

/** The side of the main thread. */
export class MemoryClaims {
  readonly #budget: RingBudget;
  #claims: readonly GrantedClaim[] = [];

  constructor(ringBudget: RingBudget = budget) {
    this.#budget = ringBudget;
  }

  /** Replaces the claim of the channel's previous epoch, whose release may arrive later. */
  add(channel: object, request: ClaimRequest): void {
    const claim: GrantedClaim = { ...request, channel };
    const claims = this.#claims
      .filter((other) => other.channel !== channel || other.provider !== claim.provider)
      .concat(claim);
    const pinnedBytes = totalBytesOf(linkSizes.at(-1)!, demandsOf(claims.filter(isPinned)));
    if (pinnedBytes > this.#budget.pinnedBytes) {
      claim.events.postMessage(describeRefusal(pinnedBytes, this.#budget.pinnedBytes));
      return;
    }
    // Also emitted when the thread of the transport ends.
    claim.events.once('close', () => this.#allot(this.#claims.filter((other) => other !== claim)));
    this.#allot(claims);
  }

  #allot(claims: readonly GrantedClaim[]): void {
    this.#claims = claims;
    const pinnedBytesMax = Math.min(registeredBytesMax, this.#budget.pinnedBytes);
    const pinned = allotmentOf(claims.filter(isPinned), pinnedBytesMax);
    const unpinned = allotmentOf(claims, this.#budget.ringBytes);
    for (const claim of claims) {
      const allotment = isPinned(claim) ? pinned : unpinned;
      if (claim.halvings !== allotment.halvings) claim.events.postMessage(allotment);
      claim.halvings = allotment.halvings;
    }
  }
}

/** A channel counts once, because its fallback connects only the peers that its provider does not reach. */
function demandsOf(claims: readonly GrantedClaim[]): MemoryDemand[] {
  return [...new Map(claims.map(({ channel, demand }) => [channel, demand])).values()];
}

function allotmentOf(claims: readonly GrantedClaim[], bytesMax: number): Allotment {
  const demands = demandsOf(claims);
  const size = selectLinkSize(demands, bytesMax);
  return { halvings: size.halvings, totalBytes: totalBytesOf(size, demands) };
}

function describeRefusal(bytes: number, bytesMax: number): string {
  const [needed, allowed] = [Math.ceil(bytes / 2 ** 20), Math.floor(bytesMax / 2 ** 20)];
  const bound = 'a quarter of its memory, or its limit on locked memory if that is lower';
  return `with this channel the orderer would pin ${needed} MiB, and it may pin ${allowed} MiB (${bound}): raise that limit, or let the channel use the fallback to TCP`;
}

/** The side of a transport. `sharedPorts` comes from `SharedPorts.connectChannel`. Rejects if it is refused. */
export function claimMemory(
  sharedPorts: MessagePort,
  demand: MemoryDemand,
  provider: string,
): Promise<MemoryClaim> {
  const { port1: own, port2: events } = new MessageChannel();
  sharedPorts.postMessage({ demand, provider, events } satisfies ClaimRequest, [events]);
  const claim = { release: () => own.close() };
  return new Promise((resolve, reject) => {
    own.once('close', () => reject(new Error('the shared ports of this orderer are closed')));
    own.on('message', (answer: Allotment | string) => {
      if (typeof answer !== 'string') return resolve(Object.assign(claim, answer));
      reject(new Error(answer));
      own.close();
    });
  });
}
