/**
 * Collects envelopes as a list, each preceded by its length, for the thread of a channel. They are
 * copied into one buffer: a buffer for each would cost more in garbage collection than the copy.
 */
import { writeVarint } from '../../ledger/protobuf.ts';

const lengthBytesMax = 8;
/** The buffer is used again unless a list made it larger than this. */
const keptBytesMax = 1 << 20;

export class EnvelopeList {
  #buffer = new Uint8Array(0);
  #length = 0;

  add(envelope: Uint8Array): void {
    const needed = this.#length + lengthBytesMax + envelope.length;
    if (needed > this.#buffer.length) {
      const larger = new Uint8Array(2 * needed);
      larger.set(this.#buffer.subarray(0, this.#length));
      this.#buffer = larger;
    }
    this.#length = writeVarint(this.#buffer, this.#length, envelope.length);
    this.#buffer.set(envelope, this.#length);
    this.#length += envelope.length;
  }

  /** Returns the list in a buffer of its own, and begins the next one. */
  take(allocate = (bytes: number): Uint8Array => new Uint8Array(bytes)): Uint8Array {
    const list = allocate(this.#length);
    list.set(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
    if (this.#buffer.length > keptBytesMax) this.#buffer = new Uint8Array(0);
    return list;
  }
}
