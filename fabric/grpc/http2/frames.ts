/** Frames of HTTP/2 (RFC 9113, section 4). */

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

export type Frame = {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  /** A view of the received bytes. */
  readonly payload: Buffer;
};

/** Largest payload of a frame that we accept; the default of HTTP/2. */
export const frameBytesMax = 16_384;
export const frameHeaderBytes = 9;

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export function encodeFrameHeader(
  type: number,
  flags: number,
  stream: number,
  payloadBytes: number,
): Buffer {
  const header = Buffer.allocUnsafe(frameHeaderBytes);
  header.writeUIntBE(payloadBytes, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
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

/** Splits received bytes into frames, after the client's preface. */
export class FrameReader {
  /** True after the preface. */
  isOpen = false;
  /** Has room for the preface, frame header or frame that has arrived in part. */
  #partial: Buffer | undefined;
  #filledBytes = 0;

  /** Passes each complete frame to `onFrame`, until one is a fault. */
  read(bytes: Buffer, onFrame: (frame: Frame) => Fault | undefined): Fault | undefined {
    for (let at = 0; at < bytes.length; ) {
      let unit: Buffer;
      if (this.#partial === undefined) {
        unit = bytes.subarray(at, at + this.#unitBytes(bytes, at));
        at += unit.length;
      } else {
        const copied = bytes.copy(this.#partial, this.#filledBytes, at);
        at += copied;
        this.#filledBytes += copied;
        unit = this.#partial.subarray(0, this.#filledBytes);
      }
      const fault = this.#readUnit(unit, onFrame);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  /** The size of the preface or frame that begins here. That of a header, if it is incomplete. */
  #unitBytes(bytes: Buffer, at: number): number {
    if (!this.isOpen) return preface.length;
    return frameHeaderBytes + (bytes.length - at < frameHeaderBytes ? 0 : bytes.readUIntBE(at, 3));
  }

  /** `unit`: the preface or a frame, or their beginning. */
  #readUnit(unit: Buffer, onFrame: (frame: Frame) => Fault | undefined): Fault | undefined {
    if (!this.isOpen && !unit.equals(preface.subarray(0, unit.length)))
      return { code: errorCodes.protocol, why: 'the client does not speak HTTP/2' };
    const unitBytes = this.#unitBytes(unit, 0);
    if (unitBytes > frameHeaderBytes + frameBytesMax)
      return {
        code: errorCodes.frameSize,
        why: `a frame has ${unitBytes - frameHeaderBytes} bytes`,
      };
    if (unit.length < unitBytes) {
      // Each byte is copied once, however small the pieces are in which a frame arrives.
      if (this.#partial?.length === unitBytes) return undefined;
      this.#partial = Buffer.allocUnsafe(unitBytes);
      this.#filledBytes = unit.copy(this.#partial);
      return undefined;
    }
    this.#partial = undefined;
    if (!this.isOpen) {
      this.isOpen = true;
      return undefined;
    }
    return onFrame({
      type: unit[3] ?? 0,
      flags: unit[4] ?? 0,
      stream: unit.readUInt32BE(5) % 2 ** 31,
      payload: unit.subarray(frameHeaderBytes),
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
