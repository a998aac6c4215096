/** Frames of HTTP/2 (RFC 9113, section 4). */
import { readInt32, writeInt32 } from '../../../base/big-endian.ts';

export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  resetStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const frameFlags = {
  endStream: 0x1,
  acknowledged: 0x1,
  endHeaders: 0x4,
  padded: 0x8,
  priority: 0x20,
} as const;

export const errorCodes = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** Why a connection is closed. */
export type Fault = { readonly code: number; readonly why: string };

export const protocolFault = (why: string): Fault => ({ code: errorCodes.protocol, why });

export type Frame = {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  /** A view of the received bytes. */
  readonly payload: Buffer;
};

/** Largest payload of a frame that we accept; the default of HTTP/2. */
export const frameBytesMax = 16_384;
const frameHeaderBytes = 9;

/** Limit of HTTP/2 for a window of flow control. */
export const windowBytesMax = 2 ** 31 - 1;
/** What each side may send on a stream or connection before it has the settings of the other. */
export const initialWindowBytes = 65_535;
export const windowTooLarge: Fault = { code: errorCodes.flowControl, why: 'a window is too large' };

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export function encodeFrameHeader(
  type: number,
  flags: number,
  stream: number,
  payloadBytes: number,
): Buffer {
  const header = Buffer.allocUnsafe(frameHeaderBytes);
  writeInt32(header, 0, (payloadBytes << 8) | type);
  header[4] = flags;
  writeInt32(header, 5, stream);
  return header;
}

/** A frame whose payload is a 32-bit number. */
export function encodeNumber(type: number, stream: number, number: number): Buffer {
  const payload = Buffer.allocUnsafe(4);
  payload.writeUInt32BE(number);
  return Buffer.concat([encodeFrameHeader(type, 0, stream, payload.length), payload]);
}

/** `why`: gRPC clients ping less often after `too_many_pings`. */
export function encodeGoAway(lastStream: number, code: number, why = ''): Buffer {
  const text = Buffer.from(why);
  const header = encodeFrameHeader(frameTypes.goAway, 0, 0, 8 + text.length);
  const numbers = Buffer.allocUnsafe(8);
  numbers.writeUInt32BE(lastStream, 0);
  numbers.writeUInt32BE(code, 4);
  return Buffer.concat([header, numbers, text]);
}

type OnFrame = (frame: Frame) => Fault | undefined;

/** Splits received bytes into frames, after the client's preface. */
export class FrameReader {
  /** True after the preface. */
  isOpen = false;
  /** Has room for the preface, frame header or frame that has arrived in part. */
  #partial: Buffer | undefined;
  #filledBytes = 0;

  /** Passes each complete frame to `onFrame`, until one is a fault. */
  read(bytes: Buffer, onFrame: OnFrame): Fault | undefined {
    for (let at = 0; at < bytes.length;) {
      const from = at;
      let fault: Fault | undefined;
      if (this.#partial === undefined) {
        at = Math.min(bytes.length, from + this.#unitBytes(bytes, from, bytes.length));
        fault = this.#readUnit(bytes, from, at, onFrame);
      } else {
        at += bytes.copy(this.#partial, this.#filledBytes, from);
        this.#filledBytes += at - from;
        fault = this.#readUnit(this.#partial, 0, this.#filledBytes, onFrame);
      }
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  /** The size of the preface or frame that begins at `from`. That of a header, if it is incomplete. */
  #unitBytes(bytes: Buffer, from: number, to: number): number {
    if (!this.isOpen) return preface.length;
    return frameHeaderBytes + (to - from < frameHeaderBytes ? 0 : readInt32(bytes, from) >>> 8);
  }

  /** The bytes [from, to) are the preface or a frame, or their beginning. */
  #readUnit(bytes: Buffer, from: number, to: number, onFrame: OnFrame): Fault | undefined {
    if (!this.isOpen && !bytes.subarray(from, to).equals(preface.subarray(0, to - from)))
      return protocolFault('the client does not speak HTTP/2');
    const unitBytes = this.#unitBytes(bytes, from, to);
    if (unitBytes > frameHeaderBytes + frameBytesMax)
      return {
        code: errorCodes.frameSize,
        why: `a frame has ${unitBytes - frameHeaderBytes} bytes`,
      };
    if (to - from < unitBytes) {
      // Each byte is copied once, however small the pieces are in which a frame arrives.
      if (this.#partial?.length === unitBytes) return undefined;
      this.#partial = Buffer.allocUnsafe(unitBytes);
      this.#filledBytes = bytes.copy(this.#partial, 0, from, to);
      return undefined;
    }
    this.#partial = undefined;
    if (!this.isOpen) {
      this.isOpen = true;
      return undefined;
    }
    return onFrame({
      type: bytes[from + 3]!,
      flags: bytes[from + 4]!,
      stream: readInt32(bytes, from + 5) & 0x7fff_ffff,
      payload: bytes.subarray(from + frameHeaderBytes, to),
    });
  }
}

/** The payload without padding and priority; undefined if the lengths are wrong. */
export function unpad({ type, flags, payload }: Frame): Buffer | undefined {
  let from = 0;
  let to = payload.length;
  if (flags & frameFlags.padded) {
    to -= payload[0] ?? 1;
    from++;
  }
  if (type === frameTypes.headers && flags & frameFlags.priority) from += 5;
  if (from === 0) return payload;
  return from <= to ? payload.subarray(from, to) : undefined;
}
