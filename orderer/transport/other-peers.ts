/**
 * The connections to all peers, in the form in which the device takes the recipients of one write.
 * In a *mask*, bit i stands for the i-th of them.
 */
import type { ConnectionId } from '../../rdma-binding/interface.ts';
import type { PeerId } from './transport.ts';

const noPeers: readonly PeerId[] = [];

export class OtherPeers {
  /** In ascending order, without this orderer. */
  readonly ids: readonly PeerId[];
  /** In the same order; 0 for a peer that is not connected. */
  readonly connectionIds: Int32Array;
  readonly #allMask: number;
  #connectedMask = 0;

  constructor(ids: readonly PeerId[]) {
    this.ids = ids;
    this.connectionIds = new Int32Array(ids.length);
    this.#allMask = 2 ** ids.length - 1;
  }

  get connectedMask(): number {
    return this.#connectedMask;
  }

  /** `connectionId`: 0 if the connection has ended. */
  setConnection(peer: PeerId, connectionId: ConnectionId): void {
    this.connectionIds[this.ids.indexOf(peer)] = connectionId;
    this.#connectedMask = this.maskWithout(this.ids.filter((_, i) => this.connectionIds[i] === 0));
  }

  /** The mask of all peers except these. */
  maskWithout(peers: readonly PeerId[]): number {
    let mask = 0;
    for (let i = 0; i < this.ids.length; i++) if (!peers.includes(this.ids[i]!)) mask |= 1 << i;
    return mask >>> 0;
  }

  /** The peers that are not in the mask. */
  missingIn(mask: number): readonly PeerId[] {
    return mask === this.#allMask ? noPeers : this.ids.filter((_, i) => (mask & (1 << i)) === 0);
  }
}
