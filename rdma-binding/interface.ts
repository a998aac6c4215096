/**
 * The interface of the native addon: memory shared between machines. A *device* connects to
 * *peers*. At first, only messages pass. Once a peer has authenticated, each side grants the other
 * two memory *regions*, and a *link* places a *vote board* (an array of single-writer registers)
 * and three *rings* of records in them. What a register or a record means is defined in
 * `orderer/transport`. No call blocks, and JavaScript never sees a byte that a peer can still
 * change.
 *
 * The addon follows these rules:
 *
 * - It copies, then verifies the MAC, and then parses. Each length or index in shared memory is read once.
 * - A MAC binds a register to its index, and a record to its ring and position. Each connection, direction and use
 *   has a key of its own, so nothing can be replayed or reflected.
 * - A slow reader delays no writer. If its ring is full, it does not get the record. Only control frames queue, up to
 *   a bound.
 * - Votes overtake payload, which has a region of its own and is sent last.
 * - No memory is allocated, mapped or registered for a message.
 */

/**
 * Identifies a connection on one device, from 1. After 2³¹ − 1 the numbers restart and skip those
 * in use.
 */
export type ConnectionId = number;

/** One connection, or up to `recipientsMax`. Numbers that name no connection with a link are skipped. */
type Recipients = ConnectionId | Int32Array;
export const recipientsMax = 32;

/** Names a region to the peer that it was granted to: 24 opaque bytes. */
export type RegionToken = Uint8Array;
export const tokenBytes = 24;
/**
 * The tokens of both regions of a link: first the one with the board, then the one with the payload
 * ring.
 */
export type LinkTokens = Uint8Array;
export const linkTokensBytes = 2 * tokenBytes;

/** The rings of a link. A little payload is read before the other two, and much after them. */
export const rings = { proposal: 0, control: 1, payload: 2 } as const;
export type RingId = (typeof rings)[keyof typeof rings];

/** Size of each ring, in bytes, unless the link halves it. */
export const ringBytes = [1 << 20, 1 << 20, 8 << 20] as const;
/** How often a link halves its rings. Both sides must choose the same. */
export type Halvings = 0 | 1 | 2;
/** Largest record of each ring, in bytes. A halved ring may lack the room for more than half its size. */
export const recordBytesMax = [256 << 10, 256 << 10, 2 << 20] as const;
/** Largest read, in bytes. */
export const readBytesMax = 1 << 20;
/** Largest message, in bytes. Messages carry the handshake. */
export const messageBytesMax = 4096;
export const registerBytes = 48;
/** MAC keys of one direction: four of 32 bytes, for the board and for each ring. */
export const macKeysBytes = 128;
/** Encryption key of one direction of a connection. */
export const streamKeyBytes = 32;

/**
 * Why a connection ended. The addon refers to the reasons by position, and metrics use them as
 * labels.
 */
export const disconnectReasons = [
  'none',
  'hangUp', // the peer closed the connection, or it broke
  'silence', // no heartbeat arrived
  'packetRule', // a malformed message, or an access that was not granted
  'ringRule', // an impossible position or length in a ring
  'macFailure', // a record with a wrong MAC
  'creditRule', // credit for bytes that were never written
  'noise', // too many wake-ups without data, or registers with a wrong MAC
] as const;
export type DisconnectReason = (typeof disconnectReasons)[number];

/** Properties of the connections of an RDMA NIC. Only `verbs` uses them. */
export type NicSettings = {
  /** The traffic class of packets, from 0 to 255. 0: the default of the system. */
  readonly trafficClass: number;
  /** Time after which a NIC repeats a packet that was not acknowledged. 0: 67 ms. */
  readonly ackTimeoutMs: number;
};

export type DeviceSettings = NicSettings & {
  /**
   * After a burst or a flush, the event loop does not sleep for this many microseconds, and peers
   * need not wake it. 0: it sleeps as soon as it has no work.
   */
  readonly pollUs: number;
};

/** Receives the events of a device. All byte arrays are private copies, valid during the call. */
export interface DeviceCallbacks {
  /** A peer has connected. It is not authenticated yet. */
  onAccepted(connection: ConnectionId): void;
  onMessage(connection: ConnectionId, bytes: Uint8Array): void;
  /** The connection has ended. Its number becomes invalid when this returns. */
  onDisconnected(connection: ConnectionId, reason: DisconnectReason): void;
  onRegister(connection: ConnectionId, registerIndex: number, bytes: Uint8Array): void;
  onRecord(connection: ConnectionId, ring: RingId, record: RingRecord): void;
  /** The control ring has room for a record of any size again, or payload that `countUnsentPayload` has counted is sent. */
  onDrain(connection: ConnectionId): void;
  /** The result of `read`. */
  onReadComplete(connection: ConnectionId, bytes: Uint8Array): void;
  /** Called after the last event of each burst. The device flushes when it returns. */
  turn(): void;
}

export type RingRecord = {
  readonly bytes: Uint8Array;
  /**
   * In the payload ring, `hash1` is the SHA-256 of the first `split` bytes, and `hash2` that of the
   * rest. In the other rings both are empty.
   */
  readonly split: number;
  readonly hash1: Uint8Array;
  readonly hash2: Uint8Array;
  /** Two unsigned integers of 32 bits that the sender attached. */
  readonly word1: number;
  readonly word2: number;
};

export interface Device {
  /** Throws an Error with a `code` if this device cannot listen at the address. */
  listen(address: string): void;
  /**
   * Returns 0 if no peer listens at the address. If that takes a while to find out, the connection
   * ends soon after.
   */
  connect(address: string): ConnectionId;
  /**
   * Like `connect`, over a socket that leads to the peer. The descriptor is duplicated; the caller
   * closes its own. Returns 0 if the device cannot take it; only `tcp` can.
   */
  connectOver(descriptor: number): ConnectionId;
  /** In `onDisconnected`, the cause, if the provider knows one. For 0, why `connect` has just returned 0. */
  whyEnded(connection: ConnectionId): string;
  /** Why the last incoming connection could not be accepted. Empty if none has failed since the previous call. */
  takeAcceptFailure(): string;
  /**
   * Takes over a connection that another listener in this process accepted, with the bytes that it
   * has read from it. The descriptor is duplicated; the caller closes its own. Throws an Error if the
   * device cannot take it; only `tcp` can.
   */
  adopt(descriptor: number, received: Uint8Array): void;
  /** Returns false if the connection has ended or its send queue is full. */
  send(connection: ConnectionId, message: Uint8Array): boolean;
  /**
   * Encrypts the connection with these keys from here on. Both sides call this once they have
   * authenticated each other, at the same point of the handshake. Only `tcp` encrypts.
   */
  protect(connection: ConnectionId, sendingKey: Uint8Array, receivingKey: Uint8Array): void;
  /**
   * Grants an authenticated peer the regions of a link with this many registers. The peer needs the
   * returned tokens. Throws if the connection has ended or memory is short.
   */
  grantLinkRegions(
    connection: ConnectionId,
    registerCount: number,
    halvings?: Halvings,
  ): LinkTokens;
  /**
   * Starts the link. Returns false if the tokens do not name regions of the right size. The keys
   * are copied.
   */
  link(
    connection: ConnectionId,
    registerCount: number,
    localTokens: LinkTokens,
    remoteTokens: LinkTokens,
    sendingKeys: Uint8Array,
    receivingKeys: Uint8Array,
    halvings?: Halvings,
  ): boolean;
  /**
   * Grants an authenticated peer access to a new region of zeroes. Throws like `grantLinkRegions`.
   */
  grant(connection: ConnectionId, bytes: number, rights: 'write' | 'read'): RegionToken;
  /**
   * Copies these bytes to the start of a local region that was granted for reading. A peer that
   * reads it at the same time gets old bytes, new ones, or a mix. Returns false if the connection
   * has ended or the bytes do not fit.
   */
  writeLocal(connection: ConnectionId, localToken: RegionToken, bytes: Uint8Array): boolean;
  /**
   * Starts to read at most `readBytesMax` bytes from a region that the peer granted for reading.
   * One read at a time; the bytes arrive in `onReadComplete`. Returns a code: `RDMA_OK`,
   * `RDMA_ACCESS_DENIED` …
   */
  read(connection: ConnectionId, remoteToken: RegionToken, offset: number, bytes: number): string;
  /** Writes one of this side's registers in the memory of each recipient. */
  writeRegister(to: Recipients, registerIndex: number, bytes: Uint8Array): void;
  /**
   * Appends one record to a ring at each recipient. Bit i of the
   * result is set if the ring of the i-th one had room. `hash2`: SHA-256 of the bytes after `split`,
   * if the caller has it. With a wrong one, the peers end their connections.
   */
  pushRecord(
    to: Recipients,
    ring: RingId,
    bytes: Uint8Array,
    split: number,
    word1: number,
    word2: number,
    hash2?: Uint8Array,
  ): number;
  /** Until `releasePayload`, records of payload are sent, but no peer is told to read them. */
  holdPayload(): void;
  releasePayload(): void;
  /** The number of connections that have not taken all their payload yet. Only `tcp` knows that. */
  countUnsentPayload(): number;
  /** Wakes every sleeping peer that was written to since the last flush. */
  flush(): void;
  /**
   * To be called every 500 ms. Sends a heartbeat to each peer, and ends connections without
   * heartbeats from the peer. Returns false if no peer can connect to this device: the NIC or the
   * socket file of its listener was removed. `listen` may then be called again.
   */
  heartbeat(): boolean;
  disconnect(connection: ConnectionId): void;
  close(): void;
}

/**
 * One-sided operations with any arguments, as a hostile peer could use them. For conformance tests
 * and benchmarks.
 */
export interface OneSided {
  /** Revokes all access that was granted to the peer. */
  fence(connection: ConnectionId): void;
  /** `write` and `publish` return a code like `read`. */
  write(
    connection: ConnectionId,
    remoteToken: RegionToken,
    offset: number,
    bytes: Uint8Array,
  ): string;
  publish(connection: ConnectionId, remoteToken: RegionToken, mark: number, value: number): string;
  /** A copy of a local region, and the value of one of its marks. */
  inspect(connection: ConnectionId, localToken: RegionToken): Uint8Array;
  readMark(connection: ConnectionId, localToken: RegionToken, mark: number): number;
}
