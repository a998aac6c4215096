/**
 * The transport of one orderer over simulated shared memory. It reads a peer's writes when the peer
 * wakes it, and at its own ticks, because wake-ups can get lost. `InterceptedTransport` makes a
 * `Transport` of it.
 */
import assert from 'node:assert/strict';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import { frameBytesMax, queueBytesMax } from '../../orderer/transport/frames.ts';
import { rendezvousBytesMin } from '../../orderer/transport/rendezvous.ts';
import type {
  PayloadGate,
  PayloadRecord,
  PeerId,
  PeerInfo,
  Receiver,
} from '../../orderer/transport/transport.ts';
import { recordBytesMax, registerBytes, ringBytes, rings } from '../../rdma-binding/interface.ts';
import { MemoryRegion, type ReceivedItem, type RingRecord } from './memory-region.ts';
import type { SimulatedNetwork } from './simulated-network.ts';

/** Probability that a write takes longer than the others of its flush. */
const extraDelayRate = 0.1;
const workByLane = { payload: 'batches', proposal: 'proposals', frame: 'frames' } as const;

/** State for one peer. */
class PeerState {
  /** Memory that the peer writes to; undefined while there is no connection. */
  region: MemoryRegion | undefined;
  /** The region of the last connection that was reported to the receiver. */
  reportedRegion: MemoryRegion | undefined;
  /**
   * Registers written at the peer, kept across connections, and those that changed since the last
   * flush.
   */
  readonly registers = new Map<number, Uint8Array>();
  readonly changedRegisters = new Set<number>();
  pendingRecords: RingRecord[] = [];
  /** Payload that has passed the link, and waits for its release. */
  heldRecords: RingRecord[] = [];
}

export class SimulatedTransport {
  readonly registerCount: number;
  readonly payloadBytesMax = recordBytesMax[rings.payload];
  readonly #network: SimulatedNetwork;
  readonly #self: PeerId;
  readonly #peers: readonly PeerState[];
  /** All peers, connected or not. */
  readonly peers: readonly PeerId[];
  receiver: Receiver | undefined;
  /** Of registers and records, once for each receiver, without the transport's headers and MACs. */
  sentBytes = 0;
  readonly payloadGate: PayloadGate | undefined;
  /** Stands for the present hold of payload. */
  #hold: object | undefined;

  constructor(network: SimulatedNetwork, self: PeerId) {
    this.#network = network;
    this.#self = self;
    this.registerCount = network.options.registerCount;
    this.#peers = Array.from({ length: network.options.n }, () => new PeerState());
    this.peers = [...this.#peers.keys()].filter((peer) => peer !== self);
    this.payloadGate = network.options.links && {
      hold: () => {
        this.#hold = {};
      },
      release: () => {
        this.#hold = undefined;
        for (const state of this.#peers) state.pendingRecords.push(...state.heldRecords.splice(0));
      },
      countUnsent: () =>
        this.peers.filter((peer) => this.countUnsentBytes(peer, 'payload') > 0).length,
    };
  }

  countUnsentBytes(peer: PeerId, lane: 'payload' | 'frame'): number {
    return this.#network.options.links?.countUnsentBytes(this.#self, peer, lane) ?? 0;
  }

  async start(receiver: Receiver): Promise<void> {
    this.receiver = receiver;
    this.#network.connectToAll(this.#self);
  }

  #peerState(peer: PeerId): PeerState {
    const peerState = this.#peers[peer];
    assert(peerState !== undefined, 'unknown peer');
    return peerState;
  }

  isConnected(peer: PeerId): boolean {
    return this.#peerState(peer).region !== undefined;
  }

  peerInfo(): PeerInfo {
    return { protocol: newestProtocol, release: '', problem: undefined };
  }

  // Sending.

  broadcastPayload(parts: readonly Uint8Array[], split: number): void {
    const record = this.createPayloadRecord(Buffer.concat(parts), split);
    for (const peer of this.peers) this.#enqueue(peer, record);
  }

  /** Sends a payload to one peer only. Only Byzantine orderers do that. */
  push(peer: PeerId, bytes: Uint8Array, split: number): void {
    this.#enqueue(peer, this.createPayloadRecord(new Uint8Array(bytes), split));
  }

  createPayloadRecord(bytes: Uint8Array, split: number): RingRecord & PayloadRecord {
    assert(bytes.length <= this.payloadBytesMax && split <= bytes.length, 'record too large');
    const { sha256 } = this.#network.options;
    const [hash1, hash2] = [sha256(bytes.subarray(0, split)), sha256(bytes.subarray(split))];
    return { lane: 'payload', bytes, split, hash1, hash2 };
  }

  #enqueue(peer: PeerId, record: RingRecord): boolean {
    if (!this.isConnected(peer)) return false;
    if (record.lane !== 'frame' && this.#network.options.isRingFull()) return false;
    const { links, schedule } = this.#network.options;
    const state = this.#peerState(peer);
    const { lane, bytes } = record;
    const isLarge = lane === 'payload' || (lane === 'frame' && bytes.length >= rendezvousBytesMin);
    if (links === undefined || !isLarge) return state.pendingRecords.push(record) > 0;
    const isFull = this.countUnsentBytes(peer, lane) + bytes.length > ringBytes[rings.payload];
    if (lane === 'payload' && isFull) return false;
    const [{ region }, hold] = [state, lane === 'payload' && this.#hold];
    const isOpen = (): boolean => state.region === region;
    const onSent = (): void => {
      (hold && hold === this.#hold ? state.heldRecords : state.pendingRecords).push(record);
      this.#postWrites(peer);
      schedule(this.#self, 0, () => this.receiver?.turn());
    };
    links.send(this.#self, peer, { lane, bytes: bytes.length, isOpen, onSent });
    return true;
  }

  sendProposal(peer: PeerId, bytes: Uint8Array): boolean {
    assert(bytes.length <= recordBytesMax[rings.proposal], 'record too large');
    return this.#enqueue(peer, { lane: 'proposal', bytes: new Uint8Array(bytes) });
  }

  writeRegister(peer: PeerId, register: number, bytes: Uint8Array): void {
    assert(
      register >= 0 && register < this.registerCount && bytes.length === registerBytes,
      'register index or size out of range',
    );
    const { registers, changedRegisters } = this.#peerState(peer);
    registers.set(register, new Uint8Array(bytes));
    changedRegisters.add(register);
  }

  send(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    assert(bytes.length <= frameBytesMax, 'frame too large');
    const remoteRegion = this.#network.transportOf(peer)?.regionOf(this.#self);
    if (remoteRegion === undefined) return false;
    if (remoteRegion.unreadFrameBytes + bytes.length <= queueBytesMax)
      return this.#enqueue(peer, { lane: 'frame', kind, bytes: new Uint8Array(bytes) });
    this.#network.disconnect(this.#self, peer);
    this.#network.connect(this.#self, peer);
    return false;
  }

  /** Posts all pending writes and wakes the readers. */
  flush(): void {
    for (const peer of this.peers) this.#postWrites(peer);
  }

  #postWrites(peer: PeerId): void {
    const peerState = this.#peerState(peer);
    const { registers, changedRegisters, pendingRecords } = peerState;
    if (changedRegisters.size + pendingRecords.length === 0) return;
    const region = this.#network.transportOf(peer)?.regionOf(this.#self);
    if (region === undefined) return;
    const { random, now, drawLatencyMs, wakeupLoss, countEvent, work } = this.#network.options;
    work.registers += changedRegisters.size;
    this.sentBytes += changedRegisters.size * registerBytes;
    for (const { lane, bytes } of pendingRecords) {
      work[workByLane[lane]]++;
      this.sentBytes += bytes.length;
    }
    const usualDelayMs = drawLatencyMs(this.#self, peer);
    const delays = new Set([usualDelayMs]);
    /** Draws the time at which a write is complete. */
    const drawCompletionTime = (): number => {
      const delayMs = random.chance(extraDelayRate)
        ? drawLatencyMs(this.#self, peer)
        : usualDelayMs;
      delays.add(delayMs);
      return now() + delayMs;
    };
    for (const register of changedRegisters)
      region.writeRegister(register, registers.get(register)!, drawCompletionTime());
    changedRegisters.clear();
    for (const record of pendingRecords.splice(0)) region.push(record, drawCompletionTime());
    work.wakeups++;
    for (const delayMs of delays) {
      if (random.chance(wakeupLoss)) countEvent('wake-up lost');
      else this.#network.options.schedule(peer, delayMs, () => this.#wakeReader(peer, region));
    }
  }

  #wakeReader(peer: PeerId, region: MemoryRegion): void {
    const readerTransport = this.#network.transportOf(peer);
    if (readerTransport?.regionOf(this.#self) === region) readerTransport.poll(this.#self);
  }

  // Receiving.

  /** The region that a peer writes to. */
  regionOf(peer: PeerId): MemoryRegion | undefined {
    return this.#peerState(peer).region;
  }

  /** Reads the writes of all peers, as a tick or a wake-up does. */
  pollAll(): void {
    for (const peer of this.peers) if (this.isConnected(peer)) this.poll(peer);
  }

  /** Passes a peer's complete writes to the receiver. */
  poll(from: PeerId): void {
    if (!this.isConnected(from) || this.receiver === undefined) return;
    const { now, random, isByzantine, countEvent } = this.#network.options;
    const byzantineRandom = isByzantine(from) ? random : undefined;
    const readAll = (region: MemoryRegion): Iterable<ReceivedItem> =>
      byzantineRandom || region.hasUnread(now())
        ? region.read(now(), byzantineRandom, countEvent)
        : [];
    if (this.#receive(from, readAll)) this.receiver?.turn();
  }

  /** Passes on what `read` finds in the region of a peer. True if the receiver was told anything. */
  #receive(from: PeerId, read: (region: MemoryRegion) => Iterable<ReceivedItem>): boolean {
    const peer = this.#peerState(from);
    const { region } = peer;
    const { receiver } = this;
    if (region === undefined || receiver === undefined) return false;
    let hasReceived = this.#reportConnection(from);
    for (const item of read(region)) {
      hasReceived = true;
      const bytes = new Uint8Array(item.bytes);
      if (item.lane === 'register') receiver.onRegister(from, item.register, bytes);
      else if (item.lane === 'proposal') receiver.onProposal(from, bytes);
      else if (item.lane === 'frame') receiver.onFrame(from, item.kind, bytes);
      else receiver.onPayload(from, { ...item, bytes });
      // The bytes are valid during the call only.
      bytes.fill(0xdd);
      // The receiver may have ended the connection or closed this transport.
      if (peer.region !== region || this.receiver !== receiver) break;
    }
    return hasReceived;
  }

  // Connections.

  /** A new connection. Its first flush carries every register that was ever written there. */
  onConnected(from: PeerId): void {
    const peer = this.#peerState(from);
    peer.region = new MemoryRegion();
    peer.pendingRecords = [];
    peer.heldRecords = [];
    for (const register of peer.registers.keys()) peer.changedRegisters.add(register);
    this.#reportConnectionLater(from);
  }

  /** The connection is gone. Its region and all writes in flight are dropped. */
  onDisconnected(from: PeerId): void {
    const peer = this.#peerState(from);
    if (peer.region === undefined) return;
    peer.region = undefined;
    this.#reportConnectionLater(from);
  }

  #reportConnectionLater(from: PeerId): void {
    const { drawLatencyMs, schedule } = this.#network.options;
    schedule(this.#self, drawLatencyMs(from, this.#self), () => {
      if (this.#reportConnection(from)) this.receiver?.turn();
    });
  }

  /** Reports a change of the connection to the receiver: once, and before the first message. */
  #reportConnection(from: PeerId): boolean {
    const peer = this.#peerState(from);
    const { reportedRegion, region } = peer;
    if (reportedRegion === region || this.receiver === undefined) return false;
    peer.reportedRegion = region;
    if (reportedRegion !== undefined) this.receiver.onConnection(from, false);
    if (region !== undefined) this.receiver?.onConnection(from, true);
    return true;
  }

  /** Disconnects the peer until the simulation connects the pair again. */
  ban(peer: PeerId): void {
    this.#network.disconnect(this.#self, peer);
  }

  counters(): Readonly<Record<string, number>> {
    return {};
  }

  async close(): Promise<void> {
    this.detach();
  }

  /** Disconnects without notice, as a crash does. The peers notice the broken connections. */
  detach(): void {
    this.receiver = undefined;
    for (const peer of this.peers) {
      if (!this.isConnected(peer)) continue;
      this.#peerState(peer).region = undefined;
      this.#network.transportOf(peer)?.onDisconnected(this.#self);
    }
  }
}
