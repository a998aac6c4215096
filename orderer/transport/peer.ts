/** What `connections.ts` keeps of each peer, and the delays before it is dialled again. */
import type { ConnectionId, Halvings } from '../../rdma-binding/interface.ts';
import type { DialRoute } from './dialer.ts';
import { type PeerId, type PeerInfo, unknownPeer } from './transport.ts';

const retryMsMin = 10;
const retryMsMax = 2000;
const banMsMin = 1000;
export const banMsMax = 600_000;

export class Peer {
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

export function retryMs(failures: number): number {
  return Math.min(retryMsMin * 2 ** failures, retryMsMax);
}

export function banMs(violations: number): number {
  return Math.min(banMsMin * 4 ** violations, banMsMax);
}
