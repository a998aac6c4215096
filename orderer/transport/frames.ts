/**
 * Sends frames of any length through a ring of short records. `FrameWriter` splits a frame into
 * parts and queues them while the ring is full; `FrameReader` puts them together again. Each part
 * is a record that carries the frame's kind and total length in its two words.
 */

import { contentBytesMax } from '../../ledger/config/limits.ts';

/** Room for the largest batch or block, with its framing and its certificate. */
export const frameBytesMax = contentBytesMax + (1 << 20);
/** Limits of the queue of one peer. Its connection is closed when one of them is reached. */
export const queueBytesMax = 16 << 20;
/** V8's `shift` moves all elements of a much longer array. */
const queueFramesMax = 16 << 10;
const partBytesMax = 128 << 10;

/** Writes one record into the ring. False if the ring is full. */
type WritePart = (kind: number, total: number, part: Uint8Array) => boolean;

export class FrameWriter {
  readonly #write: WritePart;
  /** `rest`: the bytes of the frame that are not yet written; `total`: the length of the frame. */
  readonly #queue: { readonly kind: number; readonly total: number; rest: Uint8Array }[] = [];
  #queuedBytes = 0;

  constructor(write: WritePart) {
    this.#write = write;
  }

  /** True if frames wait for room in the ring. A later one must not overtake them. */
  get hasQueue(): boolean {
    return this.#queue.length > 0;
  }

  /** False if the queue is full: the peer does not keep up. */
  send(kind: number, bytes: Uint8Array): boolean {
    const total = bytes.length;
    const rest = this.hasQueue ? bytes : this.#writeParts(kind, total, bytes);
    if (rest === undefined) return true;
    const isFull = this.#queue.length === queueFramesMax;
    if (isFull || this.#queuedBytes + rest.length > queueBytesMax) return false;
    this.#queuedBytes += rest.length;
    this.#queue.push({ kind, total, rest: new Uint8Array(rest) });
    return true;
  }

  /** To be called when the ring has free space again. */
  resume(): void {
    for (let first = this.#queue[0]; first !== undefined; first = this.#queue[0]) {
      const rest = this.#writeParts(first.kind, first.total, first.rest);
      this.#queuedBytes -= first.rest.length - (rest?.length ?? 0);
      if (rest !== undefined) {
        first.rest = rest;
        return;
      }
      this.#queue.shift();
    }
  }

  /** Writes parts until the ring is full. Returns the rest, or undefined if all was written. */
  #writeParts(kind: number, total: number, bytes: Uint8Array): Uint8Array | undefined {
    if (bytes.length <= partBytesMax) return this.#write(kind, total, bytes) ? undefined : bytes;
    let offset = 0;
    do {
      const part = bytes.subarray(offset, offset + partBytesMax);
      if (!this.#write(kind, total, part)) return bytes.subarray(offset);
      offset += part.length;
    } while (offset < bytes.length);
    return undefined;
  }
}

export class FrameReader {
  #frame: Uint8Array | undefined;
  #kind = 0;
  #filledBytes = 0;

  /**
   * Returns the frame if this part completes it, and undefined if more parts must follow. False if
   * the part is invalid: no correct peer sends it.
   */
  addPart(kind: number, total: number, part: Uint8Array): Uint8Array | undefined | false {
    if (this.#frame === undefined) {
      if (part.length === total) return part;
      if (total > frameBytesMax) return false;
      this.#frame = Buffer.allocUnsafeSlow(total);
      this.#kind = kind;
      this.#filledBytes = 0;
    }
    const frame = this.#frame;
    const isValid = part.length > 0 && this.#filledBytes + part.length <= frame.length;
    if (!isValid || total !== frame.length || kind !== this.#kind) return false;
    frame.set(part, this.#filledBytes);
    this.#filledBytes += part.length;
    if (this.#filledBytes < frame.length) return undefined;
    this.#frame = undefined;
    return frame;
  }
}
