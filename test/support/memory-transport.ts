/**
 * A transport between orderers in one process. `MemoryNetwork` connects n of them. A hook can
 * delay, reorder or drop every delivery.
 */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import { frameBytesMax, queueBytesMax } from '../../orderer/transport/frames.ts';
import type {
  PeerId,
  PeerInfo,
  Receiver,
  Recipient,
  Transport,
} from '../../orderer/transport/transport.ts';
import { recordBytesMax, registerBytes, rings } from '../../rdma-binding/interface.ts';

export type Lane = 'connection' | 'payload' | 'proposal' | 'register' | 'frame';

/**
 * Called for every delivery: once per flush, receiver and lane. `action` delivers the data to `to`
 * and ends its turn. It may be run later, in another order, or never, and does nothing after a
 * disconnect. Default: `setImmediate`.
 */
export type DeliveryHook = (from: PeerId, to: PeerId, action: () => void, lane: Lane) => void;

export type NetworkOptions = {
  readonly n: number;
  /** Number of registers in each vote board. */
  readonly registerCount: number;
  readonly deliver?: DeliveryHook;
};

const payloadBytesMax = recordBytesMax[rings.payload];
const proposalBytesMax = recordBytesMax[rings.proposal];

export class MemoryNetwork {
  readonly n: number;
  readonly registerCount: number;
  readonly deliver: DeliveryHook;
  readonly #members: (MemoryTransport | undefined)[];
  /** Disconnected pairs, as `low/high`. */
  readonly #disconnectedPairs = new Set<string>();
  #epoch = 0;

  constructor({
    n,
    registerCount,
    deliver = (_from, _to, action) => setImmediate(action),
  }: NetworkOptions) {
    this.n = n;
    this.registerCount = registerCount;
    this.deliver = deliver;
    this.#members = new Array(n).fill(undefined);
  }

  /** Creates a transport for `self`. An earlier one is disconnected, as after a crash. */
  transport(self: PeerId): MemoryTransport {
    assert(self >= 0 && self < this.n, 'a peer of this network');
    this.#members[self]?.disconnectAll();
    const member = new MemoryTransport(this, self);
    this.#members[self] = member;
    return member;
  }

  /**
   * Connects a pair again, also after a ban. At first, peers are connected when both have started.
   */
  connect(a: PeerId, b: PeerId): void {
    this.#disconnectedPairs.delete(pair(a, b));
    const [memberA, memberB] = [this.#members[a], this.#members[b]];
    if (a === b || !memberA?.receiver || !memberB?.receiver || memberA.isConnected(b)) return;
    this.#epoch += 1;
    memberA.onConnected(b, this.#epoch);
    memberB.onConnected(a, this.#epoch);
  }

  /** Disconnects a pair until `connect` is called. Data in transit is lost. */
  disconnect(a: PeerId, b: PeerId): void {
    this.#disconnectedPairs.add(pair(a, b));
    this.#members[a]?.onDisconnected(b);
    this.#members[b]?.onDisconnected(a);
  }

  /** @internal Connects a started member to all peers from which it is not disconnected. */
  join(self: PeerId): void {
    for (let peer = 0; peer < this.n; peer += 1) {
      if (!this.#disconnectedPairs.has(pair(self, peer))) this.connect(self, peer);
    }
  }

  /** @internal */
  member(peer: PeerId): MemoryTransport | undefined {
    return this.#members[peer];
  }
}

function pair(a: PeerId, b: PeerId): string {
  return `${Math.min(a, b)}/${Math.max(a, b)}`;
}

type Payload = Parameters<Receiver['onPayload']>[1];

/** The state of one peer at one member. */
class PeerState {
  /** Epoch of the current connection; 0 if there is none. */
  epoch = 0;
  /** The last epoch that was reported to the receiver; 0 after a disconnect was reported. */
  reportedEpoch = 0;
  /** Own registers at the peer. They are kept over connections. */
  readonly writtenRegisters = new Map<number, { bytes: Uint8Array; version: number }>();
  /** Registers that were written since the last flush. */
  readonly dirtyRegisters = new Set<number>();
  /** The peer's registers, as last reported in this epoch. */
  readonly receivedRegisters = new Map<number, { bytes: Uint8Array; version: number }>();
  payload: Payload[] = [];
  proposals: Uint8Array[] = [];
  frames: { kind: number; bytes: Uint8Array }[] = [];
  frameBytes = 0;
}

function createRecord(bytes: Uint8Array, split: number): Payload {
  assert(bytes.length <= payloadBytesMax && split <= bytes.length, 'a record that fits the ring');
  const hash1 = createHash('sha256').update(bytes.subarray(0, split)).digest();
  const hash2 = createHash('sha256').update(bytes.subarray(split)).digest();
  return { bytes, split, hash1, hash2 };
}

class MemoryTransport implements Transport {
  readonly name = 'memory';
  readonly registerCount: number;
  readonly #network: MemoryNetwork;
  readonly #self: PeerId;
  readonly #peerStates: readonly PeerState[];
  readonly #counters: Record<string, number> = { reconnects: 0, fences: 0, overflows: 0 };
  #version = 0;
  receiver: Receiver | undefined;

  constructor(network: MemoryNetwork, self: PeerId) {
    this.#network = network;
    this.#self = self;
    this.registerCount = network.registerCount;
    this.#peerStates = Array.from({ length: network.n }, () => new PeerState());
  }

  async start(receiver: Receiver): Promise<void> {
    assert(this.receiver === undefined, 'started once');
    this.receiver = receiver;
    this.#network.join(this.#self);
  }

  isConnected(peer: PeerId): boolean {
    return this.#peerState(peer).epoch !== 0;
  }

  peerInfo(): PeerInfo {
    return { protocol: newestProtocol, release: '', problem: undefined };
  }

  /** All other peers, connected or not. */
  get peers(): PeerId[] {
    return [...this.#peerStates.keys()].filter((peer) => peer !== this.#self);
  }

  broadcastPayload(parts: readonly Uint8Array[], split: number): void {
    const record = createRecord(Buffer.concat(parts), split);
    for (const peerState of this.#peerStates)
      if (peerState.epoch !== 0) peerState.payload.push(record);
  }

  /** Sends payload to a single peer, as only a Byzantine orderer does. */
  push(peer: PeerId, bytes: Uint8Array, split: number): void {
    const peerState = this.#peerState(peer);
    if (peerState.epoch !== 0) peerState.payload.push(createRecord(Uint8Array.from(bytes), split));
  }

  sendProposal(peer: Recipient, bytes: Uint8Array): boolean {
    if (peer === 'all')
      return this.peers.map((each) => this.sendProposal(each, bytes)).includes(true);
    assert(bytes.length <= proposalBytesMax, 'a record that fits the ring');
    const peerState = this.#peerState(peer);
    if (peerState.epoch === 0) return false;
    peerState.proposals.push(bytes.slice());
    return true;
  }

  writeRegister(peer: Recipient, register: number, bytes: Uint8Array): void {
    if (peer === 'all') {
      for (const each of this.peers) this.writeRegister(each, register, bytes);
      return;
    }
    assert(
      register >= 0 && register < this.registerCount && bytes.length === registerBytes,
      'a register of the vote board',
    );
    const peerState = this.#peerState(peer);
    this.#version += 1;
    peerState.writtenRegisters.set(register, { bytes: bytes.slice(), version: this.#version });
    peerState.dirtyRegisters.add(register);
  }

  send(peer: Recipient, kind: number, bytes: Uint8Array): boolean {
    if (peer === 'all')
      return this.peers.map((each) => this.send(each, kind, bytes)).includes(true);
    assert(bytes.length <= frameBytesMax, 'a frame within its bound');
    const peerState = this.#peerState(peer);
    if (peerState.epoch === 0) return false;
    peerState.frameBytes += bytes.length;
    if (peerState.frameBytes > queueBytesMax) {
      this.#counters['overflows']! += 1;
      this.#network.disconnect(this.#self, peer);
      this.#network.connect(this.#self, peer);
      return false;
    }
    peerState.frames.push({ kind, bytes: bytes.slice() });
    return true;
  }

  flush(): void {
    for (const [peer, peerState] of this.#peerStates.entries()) {
      if (peerState.epoch === 0) continue;
      const { payload, proposals, frames } = peerState;
      const registers = [...peerState.dirtyRegisters].map((register) => ({
        register,
        ...peerState.writtenRegisters.get(register)!,
      }));
      this.#clear(peerState);
      this.#deliver(peer, 'payload', payload, (to, record) =>
        // Each receiver gets its own copy.
        to.receiver!.onPayload(this.#self, { ...record, bytes: record.bytes.slice() }),
      );
      this.#deliver(peer, 'proposal', proposals, (to, bytes) =>
        to.receiver!.onProposal(this.#self, bytes),
      );
      this.#deliver(peer, 'register', registers, (to, { register, bytes, version }) =>
        to.receiveRegister(this.#self, register, bytes, version),
      );
      this.#deliver(peer, 'frame', frames, (to, { kind, bytes }) =>
        to.receiver!.onFrame(this.#self, kind, bytes),
      );
    }
  }

  /** The peer stays disconnected until `MemoryNetwork.connect` is called. */
  ban(peer: PeerId, _reason: string): void {
    this.#counters['fences']! += 1;
    this.#network.disconnect(this.#self, peer);
  }

  counters(): Readonly<Record<string, number>> {
    return { ...this.#counters };
  }

  async close(): Promise<void> {
    this.disconnectAll();
  }

  /** Disconnects all peers, as after a crash. */
  disconnectAll(): void {
    this.receiver = undefined;
    for (const [peer, peerState] of this.#peerStates.entries()) {
      if (peerState.epoch === 0) continue;
      peerState.epoch = 0;
      this.#network.member(peer)?.onDisconnected(this.#self);
    }
  }

  /** Called for a new connection. The first flush sends all own registers again. */
  onConnected(peer: PeerId, epoch: number): void {
    const peerState = this.#peerState(peer);
    peerState.epoch = epoch;
    peerState.receivedRegisters.clear();
    this.#clear(peerState);
    for (const register of peerState.writtenRegisters.keys())
      peerState.dirtyRegisters.add(register);
    this.#counters['reconnects']! += 1;
    this.#network.deliver(
      peer,
      this.#self,
      () => this.#reportConnection(peer, epoch),
      'connection',
    );
  }

  onDisconnected(peer: PeerId): void {
    const peerState = this.#peerState(peer);
    if (peerState.epoch === 0) return;
    peerState.epoch = 0;
    this.#clear(peerState);
    this.#network.deliver(peer, this.#self, () => this.#reportConnection(peer, 0), 'connection');
  }

  /** Reports a changed register. Writes that arrive late do not overwrite newer ones. */
  receiveRegister(peer: PeerId, register: number, bytes: Uint8Array, version: number): void {
    const peerState = this.#peerState(peer);
    const previous = peerState.receivedRegisters.get(register);
    if (previous !== undefined && previous.version >= version) return;
    peerState.receivedRegisters.set(register, { bytes, version });
    if (previous === undefined || Buffer.compare(previous.bytes, bytes) !== 0) {
      this.receiver!.onRegister(peer, register, bytes.slice());
    }
  }

  #deliver<Item>(
    peer: PeerId,
    lane: Lane,
    items: readonly Item[],
    receive: (to: MemoryTransport, item: Item) => void,
  ): void {
    if (items.length === 0) return;
    const to = this.#network.member(peer)!;
    const epoch = this.#peerState(peer).epoch;
    const action = (): void => {
      if (to.#peerState(this.#self).epoch !== epoch) return;
      to.#reportConnection(this.#self, epoch, false);
      for (const item of items) {
        // The receiver may ban this peer or close in between.
        if (to.#peerState(this.#self).epoch === epoch) receive(to, item);
      }
      to.receiver?.turn();
    };
    this.#network.deliver(this.#self, peer, action, lane);
  }

  /** Reports a change of the connection once, and before its first data. */
  #reportConnection(peer: PeerId, epoch: number, turn = true): void {
    const peerState = this.#peerState(peer);
    if (!this.receiver || peerState.epoch !== epoch || peerState.reportedEpoch === epoch) return;
    const before = peerState.reportedEpoch;
    peerState.reportedEpoch = epoch;
    if (before !== 0) this.receiver.onConnection(peer, false);
    if (epoch !== 0) this.receiver?.onConnection(peer, true);
    if (turn) this.receiver?.turn();
  }

  #peerState(peer: PeerId): PeerState {
    const peerState = this.#peerStates[peer];
    assert(peerState !== undefined, 'a peer of this network');
    return peerState;
  }

  #clear(peerState: PeerState): void {
    peerState.dirtyRegisters.clear();
    peerState.payload = [];
    peerState.proposals = [];
    peerState.frames = [];
    peerState.frameBytes = 0;
  }
}
