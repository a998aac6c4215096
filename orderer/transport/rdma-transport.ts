/**
 * Transport over memory that the orderers open to each other, for every provider: RDMA (`verbs`),
 * and the same operations over TCP and shared memory. Payload, pre-prepares and control frames have
 * a ring each; votes are written to the vote board. The device is in `rdma-binding/interface.ts`.
 */

import assert from 'node:assert/strict';
import { openDevice } from '../../rdma-binding/index.ts';
import {
  type ConnectionId,
  type Device,
  type DeviceCallbacks,
  registerBytes,
  rings,
} from '../../rdma-binding/interface.ts';
import { repeatAligned } from '../runtime/aligned-timers.ts';
import { Connections } from './connections.ts';
import { FrameReader, FrameWriter, frameBytesMax } from './frames.ts';
import { Listener } from './listener.ts';
import { NicMonitor } from './nic-monitor.ts';
import { type RdmaOptions, type RdmaSettings, withDefaults } from './rdma-options.ts';
import { RendezvousBuffer, type RendezvousTokens } from './rendezvous.ts';
import {
  type PeerId,
  type PeerInfo,
  type Receiver,
  type Transport,
  unknownPeer,
} from './transport.ts';

const heartbeatMs = 500;

/** Reasons in the debug log. */
const notConnected = 'the peer is not connected';
const noRoom = 'the peer has no room for it';
/** Limit of `Device.pushRecord`. */
const peersMax = 32;

export function rdmaTransport(options: RdmaOptions): Transport {
  assert(options.peers.length <= peersMax + 1, `at most ${peersMax} peers`);
  return new RdmaTransport(withDefaults(options));
}

/** State of one peer, connected or not. */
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
}

class RdmaTransport implements Transport {
  readonly name: string;
  readonly #options: RdmaSettings;
  readonly #peerStates: readonly PeerState[];
  readonly #counters: Record<string, number> = {};
  #device: Device | undefined;
  #connections: Connections | undefined;
  #receiver: Receiver | undefined;
  #listener: Listener | undefined;
  #stopHeartbeats: (() => void) | undefined;

  constructor(options: RdmaSettings) {
    this.name = options.provider;
    this.#options = options;
    this.#peerStates = options.peers.map(() => new PeerState(options.registerCount));
  }

  async start(receiver: Receiver): Promise<void> {
    assert(this.#device === undefined, 'already started');
    const { provider, nic, log } = this.#options;
    const device = openDevice(provider, this.#createDeviceCallbacks(), nic);
    this.#receiver = receiver;
    this.#device = device;
    this.#connections = new Connections(device, this.#options, {
      onConnected: (peer, connectionId, rendezvousTokens) =>
        this.#onConnected(peer, connectionId, rendezvousTokens),
      onDisconnected: () => setImmediate(() => this.#reportDisconnects()),
      count: (name) => this.#count(name),
    });
    const listener = new Listener(device, this.#options);
    this.#listener = listener;
    try {
      await listener.start();
    } catch (error) {
      await this.close();
      throw error;
    }
    // The transport was closed while its port opened.
    if (this.#device !== device) return;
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
    const connectionIds = this.#peerStates
      .map((_, peer) => this.#connectionIdOf(peer))
      .filter((n) => n !== 0);
    if (connectionIds.length === 0) return;
    const acceptedMask = this.#device!.pushRecord(
      connectionIds,
      rings.payload,
      parts,
      split,
      0,
      0,
      hash2,
    );
    for (const [i, connectionId] of connectionIds.entries()) {
      if ((acceptedMask & (1 << i)) !== 0) continue;
      this.#count('payloadPassedOver');
      const peer = this.#connections!.peerOf(connectionId);
      this.#options.trace?.('batch not sent', peer, { reason: noRoom });
    }
  }

  sendProposal(peer: PeerId, bytes: Uint8Array): boolean {
    const connectionId = this.#connectionIdOf(peer);
    const isSent =
      connectionId !== 0 &&
      this.#device!.pushRecord([connectionId], rings.proposal, [bytes], 0, 0, 0) === 1;
    if (!isSent) {
      const reason = connectionId === 0 ? notConnected : noRoom;
      this.#options.trace?.('proposal not sent', peer, { reason });
    }
    return isSent;
  }

  writeRegister(peer: PeerId, register: number, bytes: Uint8Array): void {
    assert(
      register >= 0 && register < this.#options.registerCount && bytes.length === registerBytes,
      'a register of the vote board',
    );
    const state = this.#peerStates[peer]!;
    state.registers.set(bytes, register * registerBytes);
    state.isRegisterWritten[register] = 1;
    const connectionId = this.#connectionIdOf(peer);
    if (connectionId !== 0) this.#device!.writeRegister(connectionId, register, bytes);
  }

  send(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    assert(bytes.length <= frameBytesMax, 'frame too large');
    if (!this.isConnected(peer)) {
      this.#options.trace?.('frame not sent', peer, { reason: notConnected, kind });
      return false;
    }
    const { rendezvous, frameWriter } = this.#peerStates[peer]!;
    if (rendezvous!.trySend(kind, bytes) || frameWriter!.send(kind, bytes)) return true;
    this.#connections!.disconnect(peer, 'its frame queue is full');
    return false;
  }

  flush(): void {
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
    this.#reportDisconnects();
    const device = this.#device!;
    const state = this.#peerStates[peer]!;
    state.frameReader = new FrameReader();
    state.frameWriter = new FrameWriter(
      (kind, total, part) =>
        device.pushRecord([connectionId], rings.control, [part], 0, kind, total) === 1,
    );
    const { frameWriter } = state;
    state.rendezvous = new RendezvousBuffer(device, connectionId, rendezvousTokens, {
      protocol: this.peerInfo(peer).protocol,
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
    state.isReportedConnected = true;
    this.#receiver?.onConnection(peer, true);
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
      turn: () => {
        this.#receiver?.turn();
        this.flush();
      },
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
