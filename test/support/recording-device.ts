/** An RDMA device that records all events. Tests can wait for them. */

import { randomBytes } from 'node:crypto';
import { openDevice } from '../../rdma-binding/index.ts';
import type {
  ConnectionId,
  Device,
  DeviceCallbacks,
  DeviceSettings,
  DisconnectReason,
  OneSided,
  RegionToken,
  RingId,
} from '../../rdma-binding/interface.ts';

export class RecordingDevice implements DeviceCallbacks {
  readonly device: Device & OneSided;
  readonly acceptedPeers: ConnectionId[] = [];
  readonly messages: { peer: ConnectionId; bytes: Buffer }[] = [];
  readonly disconnects: { peer: ConnectionId; reason: DisconnectReason }[] = [];
  readonly registers: { peer: ConnectionId; register: number; bytes: Buffer }[] = [];
  readonly records: { peer: ConnectionId; ring: RingId; bytes: Buffer }[] = [];
  readonly completedReads: { peer: ConnectionId; bytes: Buffer }[] = [];
  onTurn = (): void => {};
  /** Called while the regions granted to that peer can still be read. */
  beforeDisconnect = (_peer: ConnectionId): void => {};
  #waiters: { until: () => boolean; done: () => void }[] = [];

  constructor(provider: string, settings?: Partial<DeviceSettings>) {
    this.device = openDevice(provider, this, settings);
  }

  /** Resolves at the end of the first turn after which the condition is true. */
  async until(condition: () => boolean): Promise<void> {
    if (!condition())
      await new Promise<void>((done) => this.#waiters.push({ until: condition, done }));
  }

  async waitForDisconnect(peer: ConnectionId): Promise<DisconnectReason> {
    await this.until(() => this.disconnects.some((disconnect) => disconnect.peer === peer));
    return this.disconnects.find((disconnect) => disconnect.peer === peer)!.reason;
  }

  onAccepted(peer: ConnectionId): void {
    this.acceptedPeers.push(peer);
  }
  onMessage(peer: ConnectionId, bytes: Uint8Array): void {
    this.messages.push({ peer, bytes: Buffer.from(bytes) });
  }
  onDisconnected(peer: ConnectionId, reason: DisconnectReason): void {
    this.beforeDisconnect(peer);
    this.disconnects.push({ peer, reason });
  }
  onRegister(peer: ConnectionId, register: number, bytes: Uint8Array): void {
    this.registers.push({ peer, register, bytes: Buffer.from(bytes) });
  }
  onRecord(peer: ConnectionId, ring: RingId, { bytes }: { bytes: Uint8Array }): void {
    this.records.push({ peer, ring, bytes: Buffer.from(bytes) });
  }
  onDrain(): void {}
  onReadComplete(peer: ConnectionId, bytes: Uint8Array): void {
    this.completedReads.push({ peer, bytes: Buffer.from(bytes) });
  }
  turn(): void {
    this.onTurn();
    const ready = this.#waiters.filter(({ until }) => until());
    this.#waiters = this.#waiters.filter((waiter) => !ready.includes(waiter));
    for (const { done } of ready) done();
  }
}

/** One end of a connection: its ID on this device, and the granted regions. */
export type ConnectionEnd = {
  recorder: RecordingDevice;
  peer: ConnectionId;
  ours: RegionToken;
  theirs: RegionToken;
};

/** Encryption keys of both sides. */
export const streamKeys = {
  owner: Buffer.alloc(32, 'owner'),
  initiator: Buffer.alloc(32, 'initiator'),
};

/** Connects two devices, and lets each grant a region to the other. */
export async function connectDevices(
  owner: RecordingDevice,
  initiator: RecordingDevice,
  address: string,
  grant: (recorder: RecordingDevice, peer: ConnectionId) => RegionToken,
): Promise<{ owner: ConnectionEnd; initiator: ConnectionEnd }> {
  const initiatorPeer = initiator.device.connect(address);
  const acceptedBefore = owner.acceptedPeers.length;
  await owner.until(() => owner.acceptedPeers.length > acceptedBefore);
  const ownerPeer = owner.acceptedPeers.at(-1)!;
  owner.device.protect(ownerPeer, streamKeys.owner, streamKeys.initiator);
  initiator.device.protect(initiatorPeer, streamKeys.initiator, streamKeys.owner);
  const [ours, theirs] = [grant(owner, ownerPeer), grant(initiator, initiatorPeer)];
  // A message arrives after the regions that were granted before it.
  owner.device.send(ownerPeer, Buffer.from('granted'));
  initiator.device.send(initiatorPeer, Buffer.from('granted'));
  await owner.until(() => owner.messages.some(({ peer }) => peer === ownerPeer));
  await initiator.until(() => initiator.messages.some(({ peer }) => peer === initiatorPeer));
  return {
    owner: { recorder: owner, peer: ownerPeer, ours, theirs },
    initiator: { recorder: initiator, peer: initiatorPeer, ours: theirs, theirs: ours },
  };
}

/**
 * Resolves when all earlier operations of one end have reached the other, or after a disconnect.
 */
export async function waitForDelivery(from: ConnectionEnd, to: ConnectionEnd): Promise<void> {
  const { messages, disconnects } = to.recorder;
  const marker = randomBytes(8);
  from.recorder.device.send(from.peer, marker);
  await to.recorder.until(
    () =>
      disconnects.some(({ peer }) => peer === to.peer) ||
      messages.some(({ bytes }) => bytes.equals(marker)),
  );
}
