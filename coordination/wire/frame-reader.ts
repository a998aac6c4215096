/** Splits the bytes of a connection into frames, each of which follows its length. */

const noBytes = Buffer.alloc(0);

export class FrameReader {
  #bytes: Buffer = noBytes;
  #start = 0;
  #end = 0;

  /** Bytes that belong to no returned frame. */
  get pending(): Buffer {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  get pendingBytes(): number {
    return this.#end - this.#start;
  }

  /** At least half of the memory in use: one pending byte keeps the whole buffer. */
  get heldBytes(): number {
    return Math.max(this.pendingBytes, this.#bytes.length >>> 1);
  }

  push(chunk: Buffer): void {
    const { pendingBytes } = this;
    if (pendingBytes === 0) {
      this.#use(chunk, chunk.length);
      return;
    }
    // Returned frames are views, so that no byte may be overwritten.
    if (this.#end + chunk.length > this.#bytes.length) {
      // Not from Node's pool: a short frame that waits would keep a whole block of it.
      const larger = Buffer.allocUnsafeSlow(2 * pendingBytes + chunk.length);
      this.#use(larger, this.pending.copy(larger));
    }
    this.#end += chunk.copy(this.#bytes, this.#end);
  }

  #use(bytes: Buffer, end: number): void {
    this.#bytes = bytes;
    this.#start = 0;
    this.#end = end;
  }

  /** A view of the next frame; undefined if it is incomplete. */
  next(bytesMax: number): Buffer | 'too-large' | undefined {
    if (this.pendingBytes < 4) return undefined;
    const length = this.#bytes.readUInt32BE(this.#start);
    if (length > bytesMax) return 'too-large';
    const end = this.#start + 4 + length;
    if (end > this.#end) return undefined;
    const frame = this.#bytes.subarray(end - length, end);
    if (end === this.#end) this.#use(noBytes, 0);
    else this.#start = end;
    return frame;
  }
}
