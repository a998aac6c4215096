/**
 * Selects the size of the rings for each peer. Both ends of a connection must have the same, and each opens
 * its regions before it hears from the other. So it goes by what the peer told in its last handshake. If
 * the sizes differ, the handshake is repeated.
 */
import type { Halvings } from '../../rdma-binding/interface.ts';
import {
  earlierConsentersMax,
  largeChannelProtocolMin,
  sharedBudgetProtocolMin,
} from '../encoding/protocol-versions.ts';
import type { Identity } from './handshake.ts';
import { fullLinkSize, type LinkSize, linkSizes, selectLinkSize } from './memory-budget.ts';
import type { PeerId } from './transport.ts';

/** The halvings of the regions that the sender has opened, and those that its budget requires. */
export const sizeFieldBytes = 2;

export class LinkSizes {
  readonly #identity: Identity;
  readonly #requiredHalvings: () => Halvings;
  /** The size with which this channel alone stays within the budget. */
  readonly #channelSize: LinkSize;
  readonly #told = new Map<PeerId, { protocol: number; requiredHalvings: Halvings }>();

  /** `requiredHalvings`: how often rings must be halved, so that all channels fit into the budget. */
  constructor(identity: Identity, requiredHalvings: () => Halvings = () => 0) {
    const { keys, registerCount } = identity;
    this.#identity = identity;
    this.#requiredHalvings = requiredHalvings;
    this.#channelSize = selectLinkSize([{ peerCount: keys.length - 1, registerCount }]);
  }

  /** The smaller of the sizes that both ends allow. An earlier protocol has a fixed size, which may be larger. */
  sizeFor(peer: PeerId): LinkSize {
    const { keys, version } = this.#identity;
    const { protocol = version.newestProtocol, requiredHalvings = 0 } = this.#told.get(peer) ?? {};
    // No earlier version runs a larger channel, so a peer gains no memory there by claiming to be one.
    if (protocol < largeChannelProtocolMin && keys.length <= earlierConsentersMax)
      return fullLinkSize;
    if (protocol < sharedBudgetProtocolMin) return this.#channelSize;
    return linkSizes[
      Math.max(this.#channelSize.halvings, this.#requiredHalvings(), requiredHalvings)
    ]!;
  }

  encodeField(opened: LinkSize): Uint8Array {
    return Uint8Array.of(opened.halvings, this.#requiredHalvings());
  }

  /** Keeps what a peer has told. Returns the size that it has opened; undefined if the field is invalid. */
  onHandshake(peer: PeerId, protocol: number, field: Uint8Array): LinkSize | undefined {
    if (protocol < sharedBudgetProtocolMin) {
      this.#told.set(peer, { protocol, requiredHalvings: 0 });
      return this.sizeFor(peer);
    }
    const [opened, required] = Array.from(field, (halvings) => linkSizes[halvings]);
    if (opened === undefined || required === undefined) return undefined;
    this.#told.set(peer, { protocol, requiredHalvings: required.halvings });
    return opened;
  }
}
