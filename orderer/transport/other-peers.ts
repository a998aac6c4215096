/**
 * Writes the same record or register to all connected peers. The device takes up to 32 recipients in one
 * call, so the peers form groups. In a *mask*, bit i stands for the i-th peer of a group.
 */
import {
  type ConnectionId,
  type Device,
  type RingId,
  recipientsMax,
} from '../../rdma-binding/interface.ts';
import type { PeerId } from './transport.ts';

/** `connectionIds` has the order of `ids`, and 0 for a peer that is not connected. */
type Group = { readonly ids: readonly PeerId[]; readonly connectionIds: Int32Array };

/** The arguments of `Device.pushRecord`. */
export type OutgoingRecord = {
  readonly ring: RingId;
  readonly bytes: Uint8Array;
  readonly split?: number;
  readonly word1?: number;
  readonly word2?: number;
  readonly hash2?: Uint8Array | undefined;
};

const noPeers: readonly PeerId[] = [];

export class OtherPeers {
  /** In ascending order, without this orderer. */
  readonly ids: readonly PeerId[];
  readonly #groups: Group[] = [];

  constructor(ids: readonly PeerId[]) {
    this.ids = ids;
    for (let first = 0; first < ids.length; first += recipientsMax) {
      const members = ids.slice(first, first + recipientsMax);
      this.#groups.push({ ids: members, connectionIds: new Int32Array(members.length) });
    }
  }

  /** `connectionId`: 0 if the connection has ended. */
  setConnection(peer: PeerId, connectionId: ConnectionId): void {
    for (const { ids, connectionIds } of this.#groups)
      if (ids.includes(peer)) connectionIds[ids.indexOf(peer)] = connectionId;
  }

  writeRegister(device: Device | undefined, register: number, bytes: Uint8Array): void {
    for (const group of this.#groups) device?.writeRegister(group.connectionIds, register, bytes);
  }

  /** Returns the peers that did not get the record: they are not connected, or have no room. */
  pushRecord(device: Device | undefined, record: OutgoingRecord): readonly PeerId[] {
    if (device === undefined) return this.ids;
    const { ring, bytes, split = 0, word1 = 0, word2 = 0, hash2 } = record;
    let skipped = noPeers;
    for (const { ids, connectionIds: to } of this.#groups) {
      const sentMask = device.pushRecord(to, ring, bytes, split, word1, word2, hash2);
      if (sentMask === -1 >>> (recipientsMax - ids.length)) continue;
      skipped = skipped.concat(ids.filter((_, i) => (sentMask & (1 << i)) === 0));
    }
    return skipped;
  }
}
