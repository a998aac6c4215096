/**
 * Keeps one connection to every peer: dials, reconnects with growing delays, and bans peers that
 * violate the protocol. Of two orderers the one with the lower ID dials; the other one may ask it
 * to do so with a dial request. Handshakes are left to `pending-connections.ts`.
 *
 * An orderer that returns at a new address would wait for the DNS caches of those that dial it. So until such a peer
 * has reached it, it dials that peer too, after a pause in which the usual way succeeds if it can.
 *
 * Votes are not signed, so an orderer could go on voting after the device with its key is lost. But it could certify
 * no block and change no view, and the others would count on it. So it has no connections until the device is back.
 */

import type {
  ConnectionId,
  Device,
  DisconnectReason,
  Halvings,
} from '../../rdma-binding/interface.ts';
import { Dialer, type DialRoute } from './dialer.ts';
import type { LinkSizes } from './link-sizes.ts';
import type { LinkSize } from './memory-budget.ts';
import { type ConnectionVersion, PendingConnections } from './pending-connections.ts';
import type { RdmaSettings } from './rdma-options.ts';
import type { RendezvousTokens } from './rendezvous.ts';
import { type PeerId, type PeerInfo, unknownPeer } from './transport.ts';

/** A connection that lasts for less counts as a short one, and the delay before the next grows. */
const stableAfterMs = 1000;
/** The least pause before an orderer dials a peer with a lower ID. */
const reverseDialMs = 500;
/** Every rejected handshake is counted, but at most one in this interval is logged. */
const logIntervalHeartbeats = 20;

/** Any other reason means that the peer violated the protocol. */
const normalReasons: readonly DisconnectReason[] = ['none', 'hangUp', 'silence'];

/** The delays before a peer is dialled again. */
const retryMsMin = 10;
const retryMsMax = 2000;
const banMsMin = 1000;
const banMsMax = 600_000;

class Peer {
  readonly id: PeerId;
  /** 0 while not connected. */
  connectionId: ConnectionId = 0;
  /** Outgoing connection whose handshake is not complete, or 0. */
  pendingDial: ConnectionId = 0;
  /** The route of `pendingDial`, and those to try if it fails. */
  routes: readonly DialRoute[] = [];
  /** True if an attempt to connect waits until the connection is needed. */
  isDeferred = false;
  /** True if the peer has dialled the last connection, and so knows the address of this orderer. */
  hasDialled = false;
  retryTimer: NodeJS.Timeout | undefined;
  connectedAt = 0;
  /** How often the rings of the connection are halved. */
  halvings: Halvings = 0;
  /** Consecutive failures, from which the delays are computed. */
  failedDials = 0;
  shortConnections = 0;
  violations = 0;
  /** The version of the last connection, and why the last attempt to connect failed. */
  info: PeerInfo = unknownPeer;
  /** Handshakes of this peer are rejected before this time. */
  blockedUntil = 0;

  constructor(id: PeerId) {
    this.id = id;
  }
}

function retryMs(failures: number): number {
  return Math.min(retryMsMin * 2 ** failures, retryMsMax);
}

function banMs(violations: number): number {
  return Math.min(banMsMin * 4 ** violations, banMsMax);
}

type ConnectionEvents = {
  onConnected(peer: PeerId, connectionId: ConnectionId, rendezvousTokens: RendezvousTokens): void;
  onDisconnected(peer: PeerId): void;
  count(name: string): void;
};

export class Connections {
  readonly #device: Device;
  readonly #settings: RdmaSettings;
  readonly #sizes: LinkSizes;
  readonly #events: ConnectionEvents;
  readonly #pending: PendingConnections;
  readonly #dialer: Dialer;
  readonly #peers: readonly Peer[];
  readonly #peersByConnection = new Map<ConnectionId, Peer>();
  #logPauseHeartbeats = 0;

  constructor(device: Device, settings: RdmaSettings, sizes: LinkSizes, events: ConnectionEvents) {
    this.#device = device;
    this.#settings = settings;
    this.#sizes = sizes;
    this.#events = events;
    this.#dialer = new Dialer(device, settings);
    this.#peers = settings.peers.map((_, id) => new Peer(id));
    this.#pending = new PendingConnections(device, settings, sizes, {
      isAllowed: (id) => {
        const obstacle = this.#findObstacle(id);
        if (obstacle === undefined && performance.now() >= this.#peers[id]!.blockedUntil)
          return true;
        const reason = obstacle ?? 'banned, or back too soon';
        settings.trace?.('connection rejected', id, { reason });
        return false;
      },
      onDialRequest: (id) => {
        // A dial request is not authenticated, so dial the configured address: a forged one costs
        // one attempt.
        const peer = this.#peers[id]!;
        if (this.#shouldDial(peer) && !peer.connectionId && !peer.pendingDial) this.#dial(peer);
      },
      onAuthenticated: (id) => {
        const { pendingDial, routes } = this.#peers[id]!;
        if (pendingDial !== 0 && routes[0] === 'direct') this.#dialer.setRoute(id, 'direct');
        this.disconnect(id, 'replaced by a new connection');
      },
      onEstablished: (id, ...connection) => this.#addConnection(this.#peers[id]!, ...connection),
      onRejected: (id, connectionId, reason) => this.#onRejected(id, connectionId, reason),
    });
  }

  start(): void {
    for (const peer of this.#peers) if (peer.id !== this.#settings.self) this.#contact(peer);
  }

  /** Why there is to be no connection with this peer now. */
  #findObstacle(id: PeerId): string | undefined {
    const { signer, shouldConnect } = this.#settings;
    if (signer.device?.problem !== undefined) return 'the key of this orderer cannot sign';
    return shouldConnect(id) ? undefined : 'connected by the preferred transport';
  }

  /** Dials a peer with a higher ID, and sends another one a dial request. */
  #contact(peer: Peer): void {
    peer.isDeferred = this.#findObstacle(peer.id) !== undefined;
    if (peer.isDeferred || peer.connectionId !== 0) return;
    if (this.#shouldDial(peer)) {
      this.#dial(peer);
      return;
    }
    const [route = 'direct'] = this.#dialer.routesTo(peer.id, 0);
    const connectionId = this.#dialer.connect(peer.id, route);
    if (connectionId !== 0) this.#pending.sendDialRequest(connectionId, peer.id);
    this.#scheduleDial(peer, 0);
  }

  close(): void {
    for (const peer of this.#peers) clearTimeout(peer.retryTimer);
    this.#peersByConnection.clear();
    this.#pending.close();
  }

  /** 0 if the peer is not connected. */
  connectionIdOf(id: PeerId): ConnectionId {
    return this.#peers[id]?.connectionId ?? 0;
  }

  infoOf(id: PeerId): PeerInfo {
    return this.#peers[id]!.info;
  }

  /** Undefined if the connection has ended, or its handshake is not complete. */
  peerOf(connectionId: ConnectionId): PeerId | undefined {
    return this.#peersByConnection.get(connectionId)?.id;
  }

  onAccepted(connectionId: ConnectionId): void {
    this.#pending.onAccepted(connectionId);
  }

  onMessage(connectionId: ConnectionId, bytes: Uint8Array): void {
    if (this.#pending.onMessage(connectionId, bytes)) return;
    const id = this.peerOf(connectionId);
    if (id !== undefined) this.ban(id, 'handshake message on an established connection');
  }

  onDisconnected(connectionId: ConnectionId, reason: DisconnectReason): void {
    const peer = this.#peersByConnection.get(connectionId);
    const cause = this.#device.whyEnded(connectionId) || undefined;
    if (peer === undefined) {
      this.#pending.reject(connectionId, cause);
      return;
    }
    this.#events.count(reason);
    const why = cause === undefined ? reason : `${reason}: ${cause}`;
    this.#endConnection(peer, why, !normalReasons.includes(reason));
  }

  /** Must be called every 500 ms. */
  heartbeat(): void {
    this.#logPauseHeartbeats = Math.max(0, this.#logPauseHeartbeats - 1);
    for (const peer of this.#peers) {
      const obstacle = peer.connectionId === 0 ? undefined : this.#findObstacle(peer.id);
      if (obstacle !== undefined) this.disconnect(peer.id, obstacle);
      if (peer.isDeferred) this.#contact(peer);
    }
    const failure = this.#device.takeAcceptFailure();
    if (failure !== '') this.#reportRejection(undefined, failure, failure);
    this.#renewKeys();
    this.#shrinkRings();
    this.#pending.heartbeat();
  }

  /**
   * Replaces the oldest connection that is due. One in each heartbeat, so that the others carry the
   * votes meanwhile.
   */
  #renewKeys(): void {
    const now = performance.now();
    const isDue = (peer: Peer): boolean =>
      peer.connectionId !== 0 &&
      this.#shouldDial(peer) &&
      now - peer.connectedAt > this.#settings.connectionMsMax;
    const peer = this.#peers.find(isDue);
    if (peer !== undefined) this.disconnect(peer.id, 'renewal of its keys');
  }

  /**
   * Replaces one connection whose rings are too large since further channels share the budget. Each orderer
   * begins with its successor, so that not all of them leave the same peer at once.
   */
  #shrinkRings(): void {
    const due = this.#peers.filter(
      ({ id, connectionId, halvings }) =>
        connectionId !== 0 && halvings < this.#sizes.sizeFor(id).halvings,
    );
    const peer = due.find(({ id }) => id > this.#settings.self) ?? due[0];
    if (peer !== undefined) this.disconnect(peer.id, 'other channels need a part of its memory');
  }

  /** Disconnects a peer that violated the protocol, and rejects it for a growing time. */
  ban(id: PeerId, reason: string): void {
    const peer = this.#peers[id];
    if (peer?.connectionId) this.#endConnection(peer, reason, true);
  }

  /** Disconnects a peer that did not violate the protocol. It may reconnect soon. */
  disconnect(id: PeerId, reason: string): void {
    const peer = this.#peers[id];
    if (peer?.connectionId) this.#endConnection(peer, reason, false);
  }

  /** True if this orderer dials the peer, and not the other way round. */
  #shouldDial(peer: Peer): boolean {
    return peer.id > this.#settings.self;
  }

  #dial(peer: Peer, routes = this.#dialer.routesTo(peer.id, peer.failedDials)): void {
    clearTimeout(peer.retryTimer);
    // The end of that attempt schedules the next one.
    if (peer.pendingDial !== 0) return;
    peer.isDeferred = this.#findObstacle(peer.id) !== undefined;
    if (peer.isDeferred) return;
    peer.routes = routes;
    peer.pendingDial = this.#dialer.connect(peer.id, routes[0] ?? 'direct');
    if (peer.pendingDial !== 0) this.#pending.sendHello(peer.pendingDial, peer.id);
    // An outdated address in the settings may fail at once, and that in the config is its alternative.
    else if (typeof routes[1] === 'object') this.#dial(peer, routes.slice(1));
    else if (peer.connectionId === 0) {
      const problem = this.#dialer.explainFailure(peer.id, peer.failedDials);
      const isNew = problem !== peer.info.problem;
      peer.info = { ...peer.info, problem };
      // With the other providers, a dial fails at once whenever the peer is not running.
      if (isNew && this.#settings.provider === 'verbs')
        this.#settings.log('connection failed', peer.id, { why: problem });
      this.#settings.trace?.('connection failed', peer.id, { reason: problem });
      this.#scheduleDial(peer, retryMs(peer.failedDials++));
    }
  }

  #scheduleDial(peer: Peer, delayMs: number): void {
    clearTimeout(peer.retryTimer);
    if (this.#shouldDial(peer)) peer.retryTimer = setTimeout(() => this.#dial(peer), delayMs);
    else if (!peer.hasDialled)
      peer.retryTimer = setTimeout(() => this.#dialInReverse(peer), reverseDialMs + delayMs);
  }

  /** Two handshakes that cross can end each other, so this one waits while the peer's is under way. */
  #dialInReverse(peer: Peer): void {
    if (this.#pending.hasHandshakeWith(peer.id)) this.#scheduleDial(peer, 0);
    else this.#dial(peer);
  }

  #addConnection(
    peer: Peer,
    connectionId: ConnectionId,
    rendezvousTokens: RendezvousTokens,
    version: ConnectionVersion,
    { halvings }: LinkSize,
  ): void {
    this.disconnect(peer.id, 'replaced by a new connection');
    clearTimeout(peer.retryTimer);
    const isTunnel = peer.pendingDial === connectionId && peer.routes[0] === 'tunnel';
    peer.connectionId = connectionId;
    peer.hasDialled = peer.pendingDial !== connectionId;
    // The own attempt would replace this connection.
    if (peer.hasDialled) this.#pending.reject(peer.pendingDial);
    peer.pendingDial = 0;
    peer.failedDials = 0;
    peer.info = { ...version, problem: undefined };
    peer.connectedAt = performance.now();
    peer.halvings = halvings;
    this.#peersByConnection.set(connectionId, peer);
    this.#events.count('connections');
    this.#settings.log('connected', peer.id, {
      ...(isTunnel && { route: 'TLS' }),
      ...version,
      ...(halvings > 0 && { ringHalvings: halvings }),
    });
    this.#events.onConnected(peer.id, connectionId, rendezvousTokens);
    // The direct attempt may have failed only because the peer was not running yet. Now it runs.
    if (isTunnel && this.#dialer.setRoute(peer.id, 'tunnel')) this.#dial(peer, ['direct']);
  }

  #onRejected(id: PeerId | undefined, connectionId: ConnectionId, reason: string): void {
    const peer = this.#peers[id ?? -1];
    if (peer?.pendingDial !== connectionId) {
      this.#reportRejection(peer, reason, reason);
      return;
    }
    peer.pendingDial = 0;
    // A direct attempt beside a tunnel has failed, and the tunnel stays.
    if (peer.connectionId !== 0) return;
    const routes = peer.routes.slice(1);
    if (routes.length > 0) {
      this.#dial(peer, routes);
      return;
    }
    this.#reportRejection(peer, reason, this.#dialer.explainRejection(peer.id, reason));
    this.#scheduleDial(peer, retryMs(peer.failedDials++));
  }

  /** `why`: the reason with its details. */
  #reportRejection(peer: Peer | undefined, reason: string, why: string): void {
    this.#events.count('strangersRefused');
    if (this.#logPauseHeartbeats === 0) {
      this.#logPauseHeartbeats = logIntervalHeartbeats;
      this.#settings.log('handshake rejected', peer?.id, { why });
    } else this.#settings.trace?.('handshake rejected', peer?.id, { reason });
    if (peer !== undefined && peer.connectionId === 0) peer.info = { ...peer.info, problem: why };
  }

  #endConnection(peer: Peer, reason: string, isViolation: boolean): void {
    this.#device.disconnect(peer.connectionId);
    this.#peersByConnection.delete(peer.connectionId);
    peer.connectionId = 0;
    const now = performance.now();
    const connectedMs = now - peer.connectedAt;
    peer.shortConnections = connectedMs < stableAfterMs ? peer.shortConnections + 1 : 0;
    if (connectedMs > banMsMax) peer.violations = 0;
    if (isViolation) peer.violations += 1;
    const delayMs = isViolation ? banMs(peer.violations - 1) : retryMs(peer.shortConnections);
    // Both sides measure the delay from about the same moment. Accept after half of it, so that a
    // peer that dials after the whole delay is not rejected.
    peer.blockedUntil = now + (isViolation ? delayMs : delayMs / 2);
    this.#scheduleDial(peer, delayMs);
    this.#events.count(isViolation ? `offences.${peer.id}` : `disconnects.${peer.id}`);
    this.#settings.log('disconnected', peer.id, {
      why: reason,
      offence: isViolation,
      retryMs: delayMs,
    });
    this.#events.onDisconnected(peer.id);
  }
}
