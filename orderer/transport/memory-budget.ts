/**
 * Divides the registered memory of a channel among its peers. With more peers, each carries a smaller
 * share of the load, so smaller rings suffice. The sizes follow from the channel's config alone, so both
 * ends of a connection choose the same. They are part of the protocol between orderers.
 */
import { type Halvings, readBytesMax, ringBytes } from '../../rdma-binding/interface.ts';

export const registeredBytesMax = 512 << 20;

export type LinkSize = { readonly halvings: Halvings; readonly rendezvousBytes: number };

/** The only size that protocols before 6 know. */
export const fullLinkSize: LinkSize = { halvings: 0, rendezvousBytes: 2 << 20 };

/** The largest first. The last one still has room for a batch of the default maximum, 1 MiB. */
const linkSizes: readonly LinkSize[] = [
  fullLinkSize,
  { halvings: 1, rendezvousBytes: 1 << 20 },
  { halvings: 2, rendezvousBytes: 256 << 10 },
];

/** A register with its MAC. */
const boardBytesPerRegister = 64;
/** An upper bound for the message slots of a queue pair, and for the rounding of boards to pages. */
const otherBytes = 320 << 10;

/**
 * What `verbs` pins for one peer: board and rings, their mirror from which the NIC writes to the peer,
 * the rendezvous buffer, and the destination of reads. The other providers map no more than that.
 */
export function registeredBytesOf(size: LinkSize, registerCount: number): number {
  const { halvings, rendezvousBytes } = size;
  const rings = ringBytes.reduce((sum, bytes) => sum + (bytes >> halvings), 0);
  const regions = registerCount * boardBytesPerRegister + rings;
  return 2 * regions + rendezvousBytes + Math.min(rendezvousBytes, readBytesMax) + otherBytes;
}

/** The largest size within the budget. Boards of a very large window exceed it even with the smallest. */
export function selectLinkSize(peerCount: number, registerCount: number): LinkSize {
  const fits = (size: LinkSize): boolean =>
    peerCount * registeredBytesOf(size, registerCount) <= registeredBytesMax;
  return linkSizes.find(fits) ?? linkSizes.at(-1)!;
}
