/**
 * Rendezvous protocol for large frames, so that they do not delay urgent ones in the control ring:
 *
 * 1. The sender copies the frame into its rendezvous buffer, which the peer may read, and announces
 *    it by a small `ready` frame in the ring.
 * 2. The peer fetches the frame by RDMA READ, checks its hash, and answers `done`.
 *
 * The buffer holds one frame at a time. While it is in use, other large frames go through the ring
 * in parts.
 *
 * Orderers of the protocols 3 to 8 announce their largest frames without a hash. Such a frame is not read and
 * not answered. Its sender's buffer then stays in use, so that all its later frames come through the ring. The
 * one frame is lost as if with a connection, and is requested again.
 */
import { hash } from 'node:crypto';
import {
  type ConnectionId,
  type Device,
  type RegionToken,
  readBytesMax,
} from '../../rdma-binding/interface.ts';

/** For a smaller frame the ring is faster than the additional round trip. */
export const rendezvousBytesMin = 64 << 10;

/** Frame kinds of this protocol. Those of `encoding/frame-kinds.ts` are small numbers. */
export const rendezvousFrameKinds = {
  ready: 0xffff_fff0,
  done: 0xffff_fff1,
  readyWithoutHash: 0xffff_fff2,
} as const;

/** `local`: the buffer that the peer reads; `remote`: the peer's buffer; `bytes`: the size of each. */
export type RendezvousTokens = {
  readonly local: RegionToken;
  readonly remote: RegionToken;
  readonly bytes: number;
};

type RendezvousPort = {
  /** Sends a small frame through the ring. False if its queue is full. */
  send(kind: number, bytes: Uint8Array): boolean;
  /** A frame was read completely, and is authentic. `bytes` is valid during the call. */
  onFrame(kind: number, bytes: Uint8Array): void;
};

type IncomingFrame = {
  readonly kind: number;
  readonly hash: Buffer;
  readonly frame: Uint8Array;
  filledBytes: number;
};

/** Both directions of the protocol on one connection. */
export class RendezvousBuffer {
  readonly #device: Pick<Device, 'writeLocal' | 'read'>;
  readonly #connectionId: ConnectionId;
  readonly #tokens: RendezvousTokens;
  readonly #port: RendezvousPort;
  #isFree = true;
  #incoming: IncomingFrame | undefined;
  /** Holds each incoming frame in turn: a new buffer for each keeps the garbage collector busy. */
  #frameBuffer: Uint8Array | undefined;

  constructor(
    device: Pick<Device, 'writeLocal' | 'read'>,
    connectionId: ConnectionId,
    tokens: RendezvousTokens,
    port: RendezvousPort,
  ) {
    this.#device = device;
    this.#connectionId = connectionId;
    this.#tokens = tokens;
    this.#port = port;
  }

  /** False until the peer has read the last frame. */
  get isFree(): boolean {
    return this.#isFree;
  }

  /** False if the frame must go through the ring: by its size, or because the buffer is in use. */
  trySend(kind: number, bytes: Uint8Array): boolean {
    const fits = bytes.length >= rendezvousBytesMin && bytes.length <= this.#tokens.bytes;
    if (!fits || !this.#isFree) return false;
    if (!this.#device.writeLocal(this.#connectionId, this.#tokens.local, bytes)) return false;
    const header = Buffer.alloc(8);
    header.writeUInt32LE(kind, 0);
    header.writeUInt32LE(bytes.length, 4);
    const announcement = Buffer.concat([header, hash('sha256', bytes, 'buffer')]);
    const isSent = this.#port.send(rendezvousFrameKinds.ready, announcement);
    this.#isFree = !isSent;
    return isSent;
  }

  /**
   * Handles a frame of the control ring. Undefined if it does not belong to this protocol; false if
   * no correct peer sends it.
   */
  onFrame(kind: number, bytes: Uint8Array): boolean | undefined {
    switch (kind) {
      case rendezvousFrameKinds.ready:
        return bytes.length === 40 && this.#onReady(Buffer.from(bytes));
      case rendezvousFrameKinds.readyWithoutHash:
        return bytes.length === 8;
      case rendezvousFrameKinds.done:
        return bytes.length === 0 && this.#onDone();
      default:
        return undefined;
    }
  }

  #onDone(): boolean {
    if (this.#isFree) return false;
    this.#isFree = true;
    return true;
  }

  #onReady(bytes: Buffer): boolean {
    if (this.#incoming !== undefined) return false;
    const [kind, length] = [bytes.readUInt32LE(0), bytes.readUInt32LE(4)];
    if (length < rendezvousBytesMin || length > this.#tokens.bytes) return false;
    this.#frameBuffer ??= new Uint8Array(this.#tokens.bytes);
    const frame = this.#frameBuffer.subarray(0, length);
    this.#incoming = { kind, hash: bytes.subarray(8), frame, filledBytes: 0 };
    return this.#readNext(this.#incoming);
  }

  #readNext({ frame, filledBytes }: IncomingFrame): boolean {
    const length = Math.min(frame.length - filledBytes, readBytesMax);
    return (
      this.#device.read(this.#connectionId, this.#tokens.remote, filledBytes, length) === 'RDMA_OK'
    );
  }

  /** The device has read a part of the frame. False if the frame does not match its hash. */
  onReadComplete(bytes: Uint8Array): boolean {
    const incoming = this.#incoming;
    if (incoming === undefined) return false;
    incoming.frame.set(bytes, incoming.filledBytes);
    incoming.filledBytes += bytes.length;
    if (incoming.filledBytes < incoming.frame.length) return this.#readNext(incoming);
    this.#incoming = undefined;
    if (!hash('sha256', incoming.frame, 'buffer').equals(incoming.hash)) return false;
    this.#port.send(rendezvousFrameKinds.done, new Uint8Array(0));
    this.#port.onFrame(incoming.kind, incoming.frame);
    return true;
  }
}
