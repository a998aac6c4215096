/**
 * Rendezvous protocol for large frames, so that they do not delay urgent ones in the control ring:
 *
 * 1. The sender copies the frame into its rendezvous buffer, which the peer may read, and announces
 *    it by a small `ready` frame in the ring.
 * 2. The peer fetches the frame by RDMA READ, checks its hash, and answers `done`.
 *
 * The buffer holds one frame at a time. While it is in use, other large frames go through the ring
 * in parts.
 */
import { createHash } from 'node:crypto';
import {
  type ConnectionId,
  type Device,
  type RegionToken,
  readBytesMax,
} from '../../rdma-binding/interface.ts';

export const rendezvousBufferBytes = 2 << 20;
/** For a smaller frame the ring is faster than the additional round trip. */
const frameBytesMin = 64 << 10;

/** Frame kinds of this protocol. Those of `encoding/codec.ts` are small numbers. */
export const rendezvousFrameKinds = { ready: 0xffff_fff0, done: 0xffff_fff1 } as const;

/** `local`: the buffer that the peer reads; `remote`: the peer's buffer. */
export type RendezvousTokens = { readonly local: RegionToken; readonly remote: RegionToken };

export type RendezvousPort = {
  /** Sends a small frame through the ring. False if its queue is full. */
  send(kind: number, bytes: Uint8Array): boolean;
  /** A frame was read completely, and its hash is correct. `bytes` is valid during the call. */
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

  /** False if the frame must go through the ring: by its size, or because the buffer is in use. */
  trySend(kind: number, bytes: Uint8Array): boolean {
    const fits = bytes.length >= frameBytesMin && bytes.length <= rendezvousBufferBytes;
    if (!fits || !this.#isFree) return false;
    if (!this.#device.writeLocal(this.#connectionId, this.#tokens.local, bytes)) return false;
    const header = Buffer.alloc(8);
    header.writeUInt32LE(kind, 0);
    header.writeUInt32LE(bytes.length, 4);
    this.#isFree = !this.#port.send(
      rendezvousFrameKinds.ready,
      Buffer.concat([header, sha256(bytes)]),
    );
    return !this.#isFree;
  }

  /**
   * Handles a frame of the control ring. Undefined if it does not belong to this protocol; false if
   * no correct peer sends it.
   */
  onFrame(kind: number, bytes: Uint8Array): boolean | undefined {
    if (kind === rendezvousFrameKinds.ready) return this.#onReady(Buffer.from(bytes));
    if (kind !== rendezvousFrameKinds.done) return undefined;
    const isExpected = !this.#isFree && bytes.length === 0;
    this.#isFree = true;
    return isExpected;
  }

  #onReady(bytes: Buffer): boolean {
    if (this.#incoming !== undefined || bytes.length !== 40) return false;
    const [kind, length] = [bytes.readUInt32LE(0), bytes.readUInt32LE(4)];
    if (length < frameBytesMin || length > rendezvousBufferBytes) return false;
    this.#frameBuffer ??= new Uint8Array(rendezvousBufferBytes);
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
    if (!sha256(incoming.frame).equals(incoming.hash)) return false;
    this.#port.send(rendezvousFrameKinds.done, new Uint8Array(0));
    this.#port.onFrame(incoming.kind, incoming.frame);
    return true;
  }
}

function sha256(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest();
}
