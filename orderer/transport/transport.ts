/**
 * Interface of a transport between orderers. Each peer is reached by three lanes, all of them
 * authenticated and bounded:
 *
 * - payload: batches, broadcast by the orderer that admitted them
 * - order: proposals of the primary, and votes in a vote board (an array of single-writer
 *   registers)
 * - control: frames of any other kind, up to `frameBytesMax` (`frames.ts`)
 *
 * A transport does not interpret what it carries. `rdma-transport.ts` is the main implementation.
 */
import type { RingRecord } from '../../rdma-binding/interface.ts';
import { oldestProtocol } from '../encoding/protocol-versions.ts';

/** Position of an orderer in the channel config's list of consenters. */
export type PeerId = number;

/** One peer, or all. A message to all costs little more than a message to one. */
export type Recipient = PeerId | 'all';

/** What is known of a peer. */
export type PeerInfo = {
  /** The protocol that is spoken with it (`encoding/protocol-versions.ts`), also after a disconnect. */
  readonly protocol: number;
  /** Version of its program. Empty if it does not tell it, or was never connected. */
  readonly release: string;
  /** Why the last attempt to connect failed; undefined if it is connected or the reason unknown. */
  readonly problem: string | undefined;
  /** The IP address that the peer has told for its NIC. A Byzantine peer may tell any. */
  readonly nicAddress?: string;
  /** The provider that carries the connection, if the transport has several. */
  readonly provider?: string;
};

/** A peer that was never connected. */
export const unknownPeer: PeerInfo = { protocol: oldestProtocol, release: '', problem: undefined };

/** A record of the payload lane. Its two hashes were computed while the MAC was checked. */
export type PayloadRecord = Pick<RingRecord, 'bytes' | 'split' | 'hash1' | 'hash2'>;

/**
 * Callbacks of a transport. Byte arrays are valid only during the call: copy what is needed longer.
 * Calls come in bursts; `turn` ends each burst and is the place to call `flush`.
 */
export interface Receiver {
  /** A connection was established or ended. Data sent over an earlier connection may be lost. */
  onConnection(peer: PeerId, isUp: boolean): void;
  onPayload(peer: PeerId, record: PayloadRecord): void;
  /** A pre-prepare arrived in the proposal ring. */
  onProposal(peer: PeerId, bytes: Uint8Array): void;
  /** The peer changed one of its registers in the local vote board. `bytes`: 48. */
  onRegister(peer: PeerId, register: number, bytes: Uint8Array): void;
  /** A frame of the control lane. */
  onFrame(peer: PeerId, kind: number, bytes: Uint8Array): void;
  turn(): void;
}

/** Lets a sender decide when its payload appears at the peers (`payload/batch-sender.ts`). */
export interface PayloadGate {
  /** Until `release`, records travel, but the peers are not told to read them. A faulty one may read them anyway. */
  hold(): void;
  release(): void;
  /** The number of peers whose connections have not taken all payload yet. A `turn` follows when it falls. */
  countUnsent(): number;
}

export interface Transport {
  readonly name: string;
  /** Only a transport whose links may be narrow has one. */
  readonly payloadGate?: PayloadGate | undefined;
  /**
   * Listens and connects to the peers. Resolves when listening; connections are reported by
   * `onConnection`. May be called again after it has failed.
   */
  start(receiver: Receiver): Promise<void>;
  isConnected(peer: PeerId): boolean;
  peerInfo(peer: PeerId): PeerInfo;
  /**
   * Payload lane: sends one record, the concatenation of `parts`, to every connected peer. Its
   * first `split` bytes are part 1. A peer without free space is skipped; it requests the batch
   * later. `hash2`: SHA-256 of part 2, which saves computing it again. Payload that is too large for
   * a record travels in frames, on request.
   */
  broadcastPayload(parts: readonly Uint8Array[], split: number, hash2?: Uint8Array): void;
  /** Order lane: skips a peer that is not connected or has no free space. False if it skips all. */
  sendProposal(to: Recipient, bytes: Uint8Array): boolean;
  /**
   * Order lane: writes 48 bytes into a register of this orderer's vote board at the recipient.
   * Idempotent. The value is kept and written again after a reconnect.
   */
  writeRegister(to: Recipient, register: number, bytes: Uint8Array): void;
  /**
   * Control lane: frames arrive in order, except that later ones may overtake a large one. It skips
   * a peer that is not connected, and closes the connection of one with a full queue. False if no
   * peer is left.
   */
  send(to: Recipient, kind: number, bytes: Uint8Array): boolean;
  /** True while frames for this peer wait for room in its ring. A transport without a queue lacks this member. */
  isCongested?(peer: PeerId): boolean;
  /** True from sending a large frame until this peer has received it. */
  isSendingLargeFrame?(peer: PeerId): boolean;
  /**
   * Sends everything written since the last call, with at most one wake-up per peer. It costs
   * nothing if nothing was written.
   */
  flush(): void;
  /** Disconnects a peer that violated the protocol. It may reconnect after a growing delay. */
  ban(peer: PeerId, reason: string): void;
  /** Counters by name (`macFailure`, `connections` …), or by name and peer (`disconnects.2`). */
  counters(): Readonly<Record<string, number>>;
  close(): Promise<void>;
}

/** A transport without peers, for an orderer that is not a consenter of the channel. */
export const nullTransport: Transport = {
  name: 'none',
  start: async () => {},
  isConnected: () => false,
  peerInfo: () => unknownPeer,
  broadcastPayload: () => {},
  sendProposal: () => false,
  writeRegister: () => {},
  send: () => false,
  flush: () => {},
  ban: () => {},
  counters: () => ({}),
  close: async () => {},
};
