/**
 * The memory of the open batch. Its envelopes lie behind room for the head of the batch, so that sealing
 * does not copy them again. The size of a batch is unknown while it fills: the buffer begins with room for
 * the previous one, and is replaced if this one grows larger.
 */
import { empty } from '../../ledger/protobuf.ts';
import type { BufferPool } from '../runtime/buffer-pool.ts';
import { envelopesOffset } from './batch.ts';

/** Of a batch: its envelopes, and their bytes. */
type BatchSize = { readonly count: number; readonly bytes: number };

export class BatchBuffer {
  readonly #bufferPool: BufferPool;
  /** From the `BufferPool`, unless it is empty. */
  buffer: Uint8Array = empty;
  /** The part of `buffer` behind the room for the head. */
  envelopes: Uint8Array = empty;
  #countMax = 0;
  #previous: BatchSize = { count: 0, bytes: 0 };

  constructor(bufferPool: BufferPool) {
    this.#bufferPool = bufferPool;
  }

  /** Makes room for a batch of this size, and keeps the first `usedBytes` of the envelopes. */
  reserve({ count, bytes }: BatchSize, usedBytes: number): void {
    if (count <= this.#countMax && bytes <= this.envelopes.length) return;
    // Both limits double, so that moving takes linear time. The sizes of large buffers are powers of two.
    this.#countMax = 2 * Math.max(count, this.#previous.count);
    const start = envelopesOffset(this.#countMax);
    const buffer = this.#bufferPool.acquire(start + Math.max(bytes, this.#previous.bytes));
    if (this.buffer !== empty) {
      buffer.set(this.envelopes.subarray(0, usedBytes), start);
      this.#bufferPool.release(this.buffer);
    }
    this.buffer = buffer;
    this.envelopes = buffer.subarray(start);
  }

  /** The sealed batch owns the buffer from now on. */
  onSealed({ count, bytes }: BatchSize): void {
    this.#previous = { count, bytes };
    this.#countMax = 0;
    this.buffer = empty;
    this.envelopes = empty;
  }
}
