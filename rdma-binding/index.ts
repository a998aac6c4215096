/**
 * Opens a device of the native addon (interface.ts). The addon delivers events in bursts, each a
 * list of integers and one buffer; this file turns them into calls of `DeviceCallbacks`.
 */

import { loadAddon } from './addon.ts';
import {
  type Device,
  type DeviceCallbacks,
  type DeviceSettings,
  disconnectReasons,
  type OneSided,
  type RingId,
  registerBytes,
  rings,
} from './interface.ts';

type Addon = {
  Device: new (
    provider: string,
    events: Uint8Array,
    inbox: Uint8Array,
    onBurst: (count: number) => void,
    trafficClass: number,
    ackTimeoutMs: number,
    pollUs: number,
  ) => Device & OneSided;
};

/** Room for the largest record (2 MiB) and others beside it. */
const inboxBytes = 4 << 20;
const eventsMax = 4096;
/**
 * Integers of 32 bits in one event: connection, kind, offset, length, detail, two words, zero. As
 * `Event` in native/memory/burst.h.
 */
const eventWords = 8;
const eventKinds = {
  accepted: 0,
  message: 1,
  disconnected: 2,
  registerUpdate: 3,
  drain: 4,
  readComplete: 5,
  record: 6,
} as const;

/** Not cleared, so that only the pages in use take memory. The addon writes what is read later. */
function allocateBuffers(): { readonly events: Int32Array; readonly inbox: Uint8Array } {
  return {
    events: new Int32Array(Buffer.allocUnsafeSlow(eventsMax * eventWords * 4).buffer),
    inbox: new Uint8Array(Buffer.allocUnsafeSlow(inboxBytes).buffer),
  };
}

/** Of a device that could not be opened. Each channel tries again every few seconds. */
let spareBuffers: ReturnType<typeof allocateBuffers> | undefined;

/** Opens a device of this provider (`shm`, `tcp`, `verbs`). Throws if it is not available. */
export function openDevice(
  provider: string,
  callbacks: DeviceCallbacks,
  { trafficClass = 0, ackTimeoutMs = 0, pollUs = 0 }: Partial<DeviceSettings> = {},
): Device & OneSided {
  const buffers = spareBuffers ?? allocateBuffers();
  const { events, inbox } = buffers;
  spareBuffers = undefined;
  const onBurst = (count: number): void => {
    for (let i = 0; i < count; i += 1) dispatch(callbacks, events, i * eventWords, inbox);
    callbacks.turn();
  };
  try {
    const addon = loadAddon() as Addon;
    const eventBytes = new Uint8Array(events.buffer);
    return new addon.Device(
      provider,
      eventBytes,
      inbox,
      onBurst,
      trafficClass,
      ackTimeoutMs,
      pollUs,
    );
  } catch (error) {
    spareBuffers = buffers;
    throw new Error(`provider ${provider} is not available: ${(error as Error).message}`);
  }
}

/** Holds each register in turn, which spares a view for each vote. */
const register = new Uint8Array(registerBytes);
const noHash = new Uint8Array(0);

function dispatch(
  callbacks: DeviceCallbacks,
  events: Int32Array,
  at: number,
  inbox: Uint8Array,
): void {
  const connection = events[at]!;
  const kind = events[at + 1]!;
  const offset = events[at + 2]!;
  const detail = events[at + 4]!;
  if (kind === eventKinds.registerUpdate) {
    for (let i = 0; i < registerBytes; i += 1) register[i] = inbox[offset + i]!;
    callbacks.onRegister(connection, detail, register);
    return;
  }
  const bytes = inbox.subarray(offset, offset + events[at + 3]!);
  switch (kind) {
    case eventKinds.accepted:
      callbacks.onAccepted(connection);
      break;
    case eventKinds.message:
      callbacks.onMessage(connection, bytes);
      break;
    case eventKinds.disconnected:
      callbacks.onDisconnected(connection, disconnectReasons[detail]!);
      break;
    case eventKinds.drain:
      callbacks.onDrain(connection);
      break;
    case eventKinds.readComplete:
      callbacks.onReadComplete(connection, bytes);
      break;
    default: {
      const ring = (kind - eventKinds.record) as RingId;
      const isPayload = ring === rings.payload;
      callbacks.onRecord(connection, ring, {
        bytes,
        split: detail,
        hash1: isPayload ? inbox.subarray(offset - 64, offset - 32) : noHash,
        hash2: isPayload ? inbox.subarray(offset - 32, offset) : noHash,
        word1: events[at + 5]! >>> 0,
        word2: events[at + 6]! >>> 0,
      });
    }
  }
}
