/**
 * Connections whose handshake is not complete. Their number, lifetime and cost are bounded, and no
 * memory region is opened before the peer has authenticated. An established connection is handed to
 * `connections.ts`.
 */

import { isIP } from 'node:net';
import {
  type ConnectionId,
  type Device,
  type LinkTokens,
  linkTokensBytes,
  type RegionToken,
  tokenBytes,
} from '../../rdma-binding/interface.ts';
import {
  commonProtocol,
  decodeVersion,
  describeMismatch,
  encodeVersion,
  legacyVersion,
} from '../encoding/protocol-versions.ts';
import { cannotSign, whenSigned } from '../signing/orderer-signer.ts';
import {
  encodeDialRequest,
  Handshake,
  type Identity,
  messageTypes,
  senderOf,
} from './handshake.ts';
import { handshakesPerHeartbeatMax } from './handshake-budget.ts';
import { type LinkSizes, sizeFieldBytes } from './link-sizes.ts';
import type { LinkSize } from './memory-budget.ts';
import type { RendezvousTokens } from './rendezvous.ts';
import type { PeerId, PeerInfo } from './transport.ts';

/**
 * Limit of incoming connections; above it the oldest is closed. Outgoing connections do not count,
 * so a flood cannot end them.
 */
const incomingMax = 64;
/**
 * Time limit of a handshake. Orderers that start together make all their handshakes at once, so each takes time in
 * proportion to their number. Under a fixed limit, all of them would fail on a busy machine, and so would every repetition.
 */
const handshakeHeartbeatsMax = (orderers: number): number => Math.max(8, orderers);
/**
 * The last message of a handshake is padded to this length: more than two full packets of Ethernet.
 * If large packets are lost on the way, no connection is established that would carry votes and no
 * payload.
 */
const regionBytes = 4000;
/** The end of that message has room for the address of a NIC, as text that is padded with zeroes. */
const nicAddressBytes = 64;
/** Before it stands the field of `link-sizes.ts`, where earlier protocols have padding. */
const sizeFieldOffset = regionBytes - nicAddressBytes - sizeFieldBytes;

/** Why a connection was closed, by what was awaited. */
const rejectionReasons = {
  hello: 'invalid hello: cluster, ids or register counts differ, or the sender is banned',
  answer: 'the peer is not running, or its answer is invalid',
  proof: 'the initiator did not prove its identity',
  signature: 'the peer did not wait for the signature of this orderer',
  region: 'the peer opened no matching memory regions',
} as const;
const lostPackets =
  'small packets arrive, and large ones are lost: set the same MTU on all hosts and switches, unless the peer is only overloaded';
const otherLinkSize = 'the peer needs rings of another size: the next attempt has them';

type PendingConnection = {
  readonly id: ConnectionId;
  readonly isIncoming: boolean;
  /** Undefined after a dial request: the peer closes the connection. */
  awaited: keyof typeof rejectionReasons | undefined;
  handshake?: Handshake;
  size?: LinkSize;
  regions?: LinkTokens;
  rendezvousToken?: RegionToken;
  heartbeats: number;
};

/** `protocol`: the version that both sides speak on this connection. */
export type ConnectionVersion = Pick<PeerInfo, 'release' | 'protocol' | 'nicAddress'>;

type PendingConnectionEvents = {
  /** True if a connection of this peer may be accepted now. */
  isAllowed(peer: PeerId): boolean;
  /** The peer asks to be dialled. Not authenticated: any process can send this. */
  onDialRequest(peer: PeerId): void;
  /** The peer has authenticated, so an earlier connection with it must be closed. */
  onAuthenticated(peer: PeerId): void;
  onEstablished(
    peer: PeerId,
    connectionId: ConnectionId,
    rendezvousTokens: RendezvousTokens,
    version: ConnectionVersion,
    size: LinkSize,
  ): void;
  /** A handshake failed. `peer`: as dialled, or as claimed by the other side. */
  onRejected(peer: PeerId | undefined, connectionId: ConnectionId, reason: string): void;
};

export class PendingConnections {
  readonly #device: Device;
  readonly #identity: Identity;
  readonly #events: PendingConnectionEvents;
  readonly #connections = new Map<ConnectionId, PendingConnection>();
  readonly #sizes: LinkSizes;
  #answers = 0;

  constructor(
    device: Device,
    identity: Identity,
    sizes: LinkSizes,
    events: PendingConnectionEvents,
  ) {
    this.#sizes = sizes;
    this.#device = device;
    this.#identity = identity;
    this.#events = events;
  }

  /** Begins the handshake with a peer that was dialled. */
  sendHello(id: ConnectionId, peer: PeerId): void {
    const { handshake, hello } = Handshake.initiate(this.#identity, peer);
    this.#connections.set(id, {
      id,
      isIncoming: false,
      awaited: 'answer',
      handshake,
      heartbeats: 0,
    });
    if (!this.#device.send(id, hello)) this.reject(id);
  }

  /** Asks a peer to dial this orderer. */
  sendDialRequest(id: ConnectionId, peer: PeerId): void {
    this.#connections.set(id, { id, isIncoming: false, awaited: undefined, heartbeats: 0 });
    this.#device.send(id, encodeDialRequest(this.#identity, peer));
  }

  hasHandshakeWith(peer: PeerId): boolean {
    return [...this.#connections.values()].some(({ handshake }) => handshake?.peer === peer);
  }

  onAccepted(id: ConnectionId): void {
    const incoming = [...this.#connections].filter(([, { isIncoming }]) => isIncoming);
    if (incoming.length >= incomingMax) this.reject(incoming[0]![0]);
    this.#connections.set(id, { id, isIncoming: true, awaited: 'hello', heartbeats: 0 });
  }

  /** False if the connection is not pending. */
  onMessage(connectionId: ConnectionId, bytes: Uint8Array): boolean {
    const connection = this.#connections.get(connectionId);
    if (connection && !this.#advance(connection, bytes)) this.reject(connectionId);
    return connection !== undefined;
  }

  /** Closes a pending connection because its handshake failed, or the peer closed it. */
  reject(connectionId: ConnectionId, reason?: string): void {
    const connection = this.#connections.get(connectionId);
    if (connection === undefined) return;
    this.#remove(connectionId);
    if (connection.awaited === undefined) return;
    this.#events.onRejected(
      connection.handshake?.peer,
      connectionId,
      reason ?? rejectionReasons[connection.awaited],
    );
  }

  heartbeat(): void {
    this.#answers = 0;
    for (const [connectionId, connection] of this.#connections) {
      connection.heartbeats += 1;
      if (connection.heartbeats <= handshakeHeartbeatsMax(this.#identity.keys.length)) continue;
      const isRegionLost = connection.awaited === 'region' && connection.handshake!.hasVersions;
      this.reject(connectionId, isRegionLost ? lostPackets : undefined);
    }
  }

  /** A signature that arrives afterwards is not sent. */
  close(): void {
    this.#connections.clear();
  }

  #remove(connectionId: ConnectionId): void {
    this.#connections.delete(connectionId);
    this.#device.disconnect(connectionId);
  }

  /** Handles the awaited message. False if it is invalid. */
  #advance(connection: PendingConnection, bytes: Uint8Array): boolean {
    const handshake = connection.handshake!;
    switch (connection.awaited) {
      case 'hello':
        return this.#answerHello(connection, bytes);
      case 'answer':
        if (!handshake.verifyAnswer(bytes)) return false;
        this.#sendSigned(connection, handshake);
        return true;
      case 'proof':
        // The peer may have been banned since its hello.
        if (!this.#events.isAllowed(handshake.peer)) return false;
        return handshake.verifyProof(bytes) && this.#openRegions(connection, handshake);
      case 'region':
        return this.#establish(connection, handshake, bytes);
      case 'signature':
      case undefined:
        return false;
    }
  }

  #answerHello(connection: PendingConnection, bytes: Uint8Array): boolean {
    if (this.#identity.signer.device?.problem !== undefined) {
      this.reject(connection.id, cannotSign);
      return true;
    }
    const from = senderOf(this.#identity, bytes);
    if (from === undefined || !this.#events.isAllowed(from)) return false;
    if (bytes[0] === messageTypes.dialRequest) {
      this.#remove(connection.id);
      this.#events.onDialRequest(from);
      return true;
    }
    this.#answers += 1;
    const handshake =
      this.#answers <= handshakesPerHeartbeatMax && Handshake.accept(this.#identity, bytes);
    if (!handshake) return false;
    connection.handshake = handshake;
    this.#sendSigned(connection, handshake);
    return true;
  }

  /** Sends the answer or the proof when it is signed, and takes the next step. */
  #sendSigned(connection: PendingConnection, handshake: Handshake): void {
    const { isIncoming } = connection;
    // The initiator signs only for a peer that has authenticated.
    const purpose = isIncoming ? 'handshake' : 'ordering';
    connection.awaited = 'signature';
    whenSigned(this.#identity.signer.sign(handshake.bytesToSign, purpose), (signature) => {
      if (this.#connections.get(connection.id) !== connection) return;
      if (signature === undefined) return this.reject(connection.id, cannotSign);
      connection.awaited = isIncoming ? 'proof' : 'answer';
      const isSent = this.#device.send(connection.id, handshake.encodeSigned(signature));
      if (!isSent || !(isIncoming || this.#openRegions(connection, handshake)))
        this.reject(connection.id);
    });
  }

  #openRegions(connection: PendingConnection, handshake: Handshake): boolean {
    this.#events.onAuthenticated(handshake.peer);
    // At most one pending connection of each peer holds memory: a peer could otherwise authenticate
    // again and again without completing a handshake.
    for (const [other, { awaited, handshake: otherHandshake }] of this.#connections)
      if (awaited === 'region' && otherHandshake!.peer === handshake.peer) this.reject(other);
    const streamKeys = handshake.streamKeys();
    this.#device.protect(connection.id, streamKeys.sending, streamKeys.receiving);
    streamKeys.sending.fill(0);
    streamKeys.receiving.fill(0);
    const size = this.#sizes.sizeFor(handshake.peer);
    connection.size = size;
    try {
      connection.regions = this.#device.grantLinkRegions(
        connection.id,
        this.#identity.registerCount,
        size.halvings,
      );
      connection.rendezvousToken = this.#device.grant(connection.id, size.rendezvousBytes, 'read');
    } catch {
      return false; // The peer has disconnected, or memory is short. It may try again.
    }
    connection.awaited = 'region';
    const parts = [connection.regions, connection.rendezvousToken];
    const { version, nicAddress = '' } = this.#identity;
    const { hasVersions } = handshake;
    if (hasVersions) parts.push(encodeVersion(version));
    const region = Buffer.concat(parts, hasVersions ? regionBytes : undefined);
    if (hasVersions) {
      region.set(this.#sizes.encodeField(size), sizeFieldOffset);
      region.write(nicAddress, regionBytes - nicAddressBytes, 'latin1');
    }
    return this.#device.send(connection.id, handshake.encodeRegion(region));
  }

  #establish(connection: PendingConnection, handshake: Handshake, bytes: Uint8Array): boolean {
    const region = handshake.decodeRegion(bytes);
    const tokensBytes = linkTokensBytes + tokenBytes;
    if (region === undefined || region.length < tokensBytes) return false;
    if (!handshake.hasVersions && region.length > tokensBytes) return false;
    const version = handshake.hasVersions
      ? decodeVersion(region.subarray(tokensBytes))
      : legacyVersion;
    if (version === undefined) return false;
    const protocol = commonProtocol(this.#identity.version, version);
    if (protocol === undefined) {
      this.reject(connection.id, describeMismatch(this.#identity.version, version));
      return true;
    }
    const sizeField = region.subarray(sizeFieldOffset, sizeFieldOffset + sizeFieldBytes);
    const size = this.#sizes.onHandshake(handshake.peer, protocol, sizeField);
    if (size === undefined) return false;
    if (size !== connection.size) {
      // Only a side with the wrong size closes the connection. If the other one did, its message could
      // be lost, and the next attempt would fail in the same way.
      if (this.#sizes.sizeFor(handshake.peer) !== connection.size)
        this.reject(connection.id, otherLinkSize);
      return true;
    }
    const remoteRegions = region.subarray(0, linkTokensBytes);
    const remoteRendezvousToken = region.subarray(linkTokensBytes, tokensBytes);
    const { sending, receiving } = handshake.macKeys();
    const { registerCount } = this.#identity;
    const isLinked = this.#device.link(
      connection.id,
      registerCount,
      connection.regions!,
      remoteRegions,
      sending,
      receiving,
      size.halvings,
    );
    sending.fill(0);
    receiving.fill(0);
    if (!isLinked) return false;
    this.#connections.delete(connection.id);
    const rendezvousTokens = {
      local: connection.rendezvousToken!,
      remote: remoteRendezvousToken,
      bytes: size.rendezvousBytes,
    };
    const told = { release: version.release, protocol, ...decodeNicAddress(region) };
    this.#events.onEstablished(handshake.peer, connection.id, rendezvousTokens, told, size);
    return true;
  }
}

function decodeNicAddress(region: Uint8Array): Pick<PeerInfo, 'nicAddress'> {
  const field = Buffer.from(region.subarray(regionBytes - nicAddressBytes, regionBytes));
  const [nicAddress = ''] = field.toString('latin1').split('\0');
  return isIP(nicAddress) === 0 ? {} : { nicAddress };
}
