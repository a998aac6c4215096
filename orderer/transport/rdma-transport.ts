/**
 * Transport over memory that the orderers open to each other, for every provider: RDMA (`verbs`),
 * and the same operations over TCP and shared memory. The device is in `rdma-binding/interface.ts`.
 * Each kind of message has a way of its own, which `verbatim bench lanes` compares with the alternatives:
 *
 * - Votes are written to registers of the vote board. Only the newest value counts, so a slow reader delays no sender.
 * - Batches are written to a ring at each peer. A read would take more CPU, and delay the votes by a round trip.
 * - Pre-prepares have a second ring, so that they do not wait behind batches.
 * - Block signatures, checkpoints and view changes have a third ring, because they must arrive in order.
 * - Missing batches, blocks and states are read from a buffer of the sender, so that small messages do not wait
 *   behind large ones.
 */

import assert from 'node:assert/strict';
import { openDevice } from '../../rdma-binding/index.ts';
import {
  type ConnectionId,
  type Device,
  type DeviceCallbacks,
  type RingId,
  registerBytes,
  rings,
} from '../../rdma-binding/interface.ts';
import { repeatAligned } from '../runtime/aligned-timers.ts';
import { Connections } from './connections.ts';
import { FrameReader, FrameWriter, frameBytesMax } from './frames.ts';
import { heartbeatMs } from './handshake-budget.ts';
import { LinkSizes } from './link-sizes.ts';
import { Listener } from './listener.ts';
import type { MemoryClaim } from './memory-claims.ts';
import { NicMonitor } from './nic-monitor.ts';
import { OtherPeers, type OutgoingRecord } from './other-peers.ts';
import { type RdmaOptions, type RdmaSettings, withDefaults } from './rdma-options.ts';
import { RendezvousBuffer, type RendezvousTokens, rendezvousBytesMin } from './rendezvous.ts';
import {
  type PayloadGate,
  type PeerId,
  type PeerInfo,
  type Receiver,
  type Recipient,
  type Transport,
  unknownPeer,
} from './transport.ts';

/** Reasons in the debug log. */
const notConnected = 'the peer is not connected';
const noRoom = 'the peer has no room for it';

export function rdmaTransport(options: RdmaOptions): Transport {
  return new RdmaTransport(withDefaults(options));
}

/** What the transport keeps of each peer, connected or not. */
class PeerState {
  /** This orderer's registers at the peer, written again after a reconnect. */
  readonly registers: Uint8Array;
  readonly isRegisterWritten: Uint8Array;
  frameWriter: FrameWriter | undefined;
  frameReader = new FrameReader();
  rendezvous: RendezvousBuffer | undefined;
  /** True if the receiver was last told that the peer is connected. */
  isReportedConnected = false;

  constructor(registerCount: number) {
    this.registers = new Uint8Array(registerCount * registerBytes);
    this.isRegisterWritten = new Uint8Array(registerCount);
  }

  keepRegister(register: number, bytes: Uint8Array): void {
    this.registers.set(bytes, register * registerBytes);
    this.isRegisterWritten[register] = 1;
  }
}

const hasQueuedFrames = ({ frameWriter }: PeerState): boolean => frameWriter?.hasQueue === true;

class RdmaTransport implements Transport {
  readonly name: string;
  readonly payloadGate: PayloadGate | undefined;
  readonly #options: RdmaSettings;
  readonly #peerStates: readonly PeerState[];
  readonly #others: OtherPeers;
  readonly #counters: Record<string, number> = {};
  #device: Device | undefined;
  #connections: Connections | undefined;
  #receiver: Receiver | undefined;
  #listener: Listener | undefined;
  #claim: MemoryClaim | undefined;
  #stopHeartbeats: (() => void) | undefined;
  #needsFlush = false;

  constructor(options: RdmaSettings) {
    this.name = options.provider;
    this.#options = options;
    if (options.provider === 'tcp')
      this.payloadGate = {
        hold: () => this.#device?.holdPayload(),
        release: () => {
          this.#needsFlush = true;
          this.#device?.releasePayload();
        },
        countUnsent: () => this.#device?.countUnsentPayload() ?? 0,
      };
    this.#peerStates = options.peers.map(() => new PeerState(options.registerCount));
    this.#others = new OtherPeers(
      [...options.peers.keys()].filter((peer) => peer !== options.self),
    );
  }

  async start(receiver: Receiver): Promise<void> {
    assert(this.#device === undefined, 'already started');
    const { provider, nic, pollUs, log } = this.#options;
    const device = openDevice(provider, this.#createDeviceCallbacks(), { ...nic, pollUs });
    this.#receiver = receiver;
    this.#device = device;
    const sizes = new LinkSizes(this.#options, () => this.#claim?.halvings ?? 0);
    this.#connections = new Connections(device, this.#options, sizes, {
      onConnected: (peer, connectionId, rendezvousTokens) =>
        this.#onConnected(peer, connectionId, rendezvousTokens),
      onDisconnected: (peer) => this.#onDisconnected(peer),
      count: (name) => this.#count(name),
    });
    const listener = new Listener(device, this.#options);
    this.#listener = listener;
    try {
      await listener.start();
      if (this.#device === device) this.#claim = await this.#options.claimMemory?.();
    } catch (error) {
      await this.close();
      throw error;
    }
    // The transport was closed meanwhile.
    if (this.#device !== device) return this.#claim?.release();
    this.#connections.start();
    const nicMonitor =
      provider === 'verbs' ? new NicMonitor((alarm) => this.#count(alarm), log) : undefined;
    // Aligned, so that the heartbeats of all channels of a thread reach a peer together.
    this.#stopHeartbeats = repeatAligned(heartbeatMs, () => {
      if (!device.heartbeat()) listener.listenAgain();
      this.#connections?.heartbeat();
      nicMonitor?.heartbeat();
    });
  }

  isConnected(peer: PeerId): boolean {
    return this.#connectionIdOf(peer) !== 0;
  }

  peerInfo(peer: PeerId): PeerInfo {
    return this.#connections?.infoOf(peer) ?? unknownPeer;
  }

  broadcastPayload(parts: readonly Uint8Array[], split: number, hash2?: Uint8Array): void {
    const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    for (const peer of this.#pushToAll({ ring: rings.payload, bytes, split, hash2 })) {
      if (!this.isConnected(peer)) continue;
      this.#count('payloadPassedOver');
      this.#options.trace?.('batch not sent', peer, { reason: noRoom });
    }
  }

  sendProposal(to: Recipient, bytes: Uint8Array): boolean {
    if (to !== 'all') {
      const isSent = this.#push(this.#connectionIdOf(to), rings.proposal, bytes, 0, 0);
      if (!isSent) this.#traceUnsent(to);
      return isSent;
    }
    const skipped = this.#pushToAll({ ring: rings.proposal, bytes });
    for (const peer of skipped) this.#traceUnsent(peer);
    return skipped.length < this.#others.ids.length;
  }

  #traceUnsent(peer: PeerId): void {
    const reason = this.isConnected(peer) ? noRoom : notConnected;
    this.#options.trace?.('proposal not sent', peer, { reason });
  }

  writeRegister(to: Recipient, register: number, bytes: Uint8Array): void {
    assert(
      register >= 0 && register < this.#options.registerCount && bytes.length === registerBytes,
      'a register of the vote board',
    );
    if (to === 'all') {
      for (const peer of this.#others.ids) this.#peerStates[peer]!.keepRegister(register, bytes);
      this.#others.writeRegister(this.#device, register, bytes);
    } else {
      this.#peerStates[to]!.keepRegister(register, bytes);
      this.#device?.writeRegister(this.#connectionIdOf(to), register, bytes);
    }
    this.#needsFlush = true;
  }

  send(to: Recipient, kind: number, bytes: Uint8Array): boolean {
    assert(bytes.length <= frameBytesMax, 'frame too large');
    if (to !== 'all') return this.#sendFrame(to, kind, bytes);
    // A small frame is one record, which all get at once unless it would overtake queued frames.
    const isOneWrite = bytes.length < rendezvousBytesMin && !this.#peerStates.some(hasQueuedFrames);
    const { ids } = this.#others;
    const skipped = isOneWrite
      ? this.#pushToAll({ ring: rings.control, bytes, word1: kind, word2: bytes.length })
      : ids;
    let isSent = skipped.length < ids.length;
    for (const peer of skipped) if (this.#sendFrame(peer, kind, bytes)) isSent = true;
    return isSent;
  }

  isCongested(peer: PeerId): boolean {
    return hasQueuedFrames(this.#peerStates[peer]!);
  }

  isSendingLargeFrame(peer: PeerId): boolean {
    return this.#peerStates[peer]!.rendezvous?.isFree === false || this.isCongested(peer);
  }

  #sendFrame(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    if (!this.isConnected(peer)) {
      this.#options.trace?.('frame not sent', peer, { reason: notConnected, kind });
      return false;
    }
    const { rendezvous, frameWriter } = this.#peerStates[peer]!;
    if (rendezvous!.trySend(kind, bytes) || frameWriter!.send(kind, bytes)) return true;
    this.#connections!.disconnect(peer, 'its frame queue is full');
    return false;
  }

  /** False if the peer is not connected, or has no room for the record. */
  #push(to: ConnectionId, ring: RingId, bytes: Uint8Array, word1: number, word2: number): boolean {
    this.#needsFlush = true;
    return this.#device?.pushRecord(to, ring, bytes, 0, word1, word2) === 1;
  }

  /** Returns the peers that did not get the record. */
  #pushToAll(record: OutgoingRecord): readonly PeerId[] {
    this.#needsFlush = true;
    return this.#others.pushRecord(this.#device, record);
  }

  flush(): void {
    if (!this.#needsFlush) return;
    this.#needsFlush = false;
    this.#device?.flush();
  }

  ban(peer: PeerId, reason: string): void {
    this.#connections?.ban(peer, reason);
  }

  counters(): Readonly<Record<string, number>> {
    return { ...this.#counters };
  }

  async close(): Promise<void> {
    this.#stopHeartbeats?.();
    this.#listener?.close();
    this.#connections?.close();
    this.#device?.close();
    this.#claim?.release();
    for (const peer of this.#others.ids) this.#others.setConnection(peer, 0);
    this.#device = undefined;
    this.#connections = undefined;
    this.#receiver = undefined;
  }

  #connectionIdOf(peer: PeerId): ConnectionId {
    return this.#connections?.connectionIdOf(peer) ?? 0;
  }

  #count(name: string): void {
    this.#counters[name] = (this.#counters[name] ?? 0) + 1;
  }

  /** The vote board of a new connection is empty, so all registers are written again. */
  #onConnected(peer: PeerId, connectionId: ConnectionId, rendezvousTokens: RendezvousTokens): void {
    this.#others.setConnection(peer, connectionId);
    this.#reportDisconnects();
    const device = this.#device!;
    const state = this.#peerStates[peer]!;
    state.frameReader = new FrameReader();
    state.frameWriter = new FrameWriter((kind, total, part) =>
      this.#push(connectionId, rings.control, part, kind, total),
    );
    const { frameWriter } = state;
    state.rendezvous = new RendezvousBuffer(device, connectionId, rendezvousTokens, {
      send: (kind, bytes) => frameWriter.send(kind, bytes),
      onFrame: (kind, bytes) => {
        this.#count('framesRead');
        this.#receiver!.onFrame(peer, kind, bytes);
      },
    });
    for (let register = 0; register < this.#options.registerCount; register += 1) {
      if (state.isRegisterWritten[register] === 0) continue;
      const offset = register * registerBytes;
      device.writeRegister(
        connectionId,
        register,
        state.registers.subarray(offset, offset + registerBytes),
      );
    }
    this.#needsFlush = true;
    state.isReportedConnected = true;
    this.#receiver?.onConnection(peer, true);
  }

  #onDisconnected(peer: PeerId): void {
    this.#others.setConnection(peer, 0);
    this.#peerStates[peer]!.frameWriter = undefined;
    setImmediate(() => this.#reportDisconnects());
  }

  /** Deferred, because a disconnect may happen during a call of the receiver. */
  #reportDisconnects(): void {
    let hasDisconnects = false;
    for (const [peer, state] of this.#peerStates.entries()) {
      if (!state.isReportedConnected || this.isConnected(peer)) continue;
      state.isReportedConnected = false;
      hasDisconnects = true;
      this.#receiver?.onConnection(peer, false);
    }
    if (hasDisconnects) this.#receiver?.turn();
  }

  #createDeviceCallbacks(): DeviceCallbacks {
    /** -1 if the connection ended earlier in this burst: what it sent is dropped. */
    const peerOf = (connectionId: ConnectionId): PeerId =>
      this.#connections?.peerOf(connectionId) ?? -1;
    return {
      onAccepted: (connectionId) => this.#connections?.onAccepted(connectionId),
      onMessage: (connectionId, bytes) => this.#connections?.onMessage(connectionId, bytes),
      onDisconnected: (connectionId, reason) =>
        this.#connections?.onDisconnected(connectionId, reason),
      onRegister: (connectionId, register, bytes) => {
        const peer = peerOf(connectionId);
        if (peer >= 0) this.#receiver!.onRegister(peer, register, bytes);
      },
      onRecord: (connectionId, ring, record) => {
        const peer = peerOf(connectionId);
        if (peer < 0) return;
        if (ring === rings.payload) this.#receiver!.onPayload(peer, record);
        else if (ring === rings.proposal) this.#receiver!.onProposal(peer, record.bytes);
        else this.#onFramePart(peer, record.word1, record.word2, record.bytes);
      },
      onDrain: (connectionId) => this.#peerStates[peerOf(connectionId)]?.frameWriter?.resume(),
      onReadComplete: (connectionId, bytes) => {
        const peer = peerOf(connectionId);
        if (peer >= 0 && !this.#peerStates[peer]!.rendezvous!.onReadComplete(bytes))
          this.ban(peer, 'hash mismatch in a frame read by RDMA');
      },
      turn: () => this.#receiver?.turn(),
    };
  }

  #onFramePart(peer: PeerId, kind: number, total: number, part: Uint8Array): void {
    const { frameReader, rendezvous } = this.#peerStates[peer]!;
    const frame = frameReader.addPart(kind, total, part);
    if (frame === false) this.ban(peer, 'invalid frame part');
    if (!frame) return;
    const isRendezvousValid = rendezvous!.onFrame(kind, frame);
    if (isRendezvousValid === false) this.ban(peer, 'violation of the rendezvous protocol');
    else if (isRendezvousValid === undefined) this.#receiver!.onFrame(peer, kind, frame);
  }
}
