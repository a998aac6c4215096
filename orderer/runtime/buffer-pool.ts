/**
 * Reusable buffers for batches and blocks. The first access to a new page takes microseconds, and
 * the garbage collector frees large buffers late: without reuse, lists in the default network take 10 % more CPU time.
 * Sizes are powers of two. Release each buffer
 * exactly once, when it is no longer in use.
 */
import { strict as assert } from 'node:assert';

const minSizeLog2 = 12; // 4 KiB

export class BufferPool {
  readonly #free: Uint8Array[][] = [];
  readonly #idleBytesMax: number;
  /** Bytes that are acquired and not released. */
  usedBytes = 0;
  /** Bytes in `#free`. */
  #idleBytes = 0;

  /** Keeps at most `idleBytesMax` of released buffers. The rest is garbage-collected. */
  constructor(idleBytesMax: number) {
    this.#idleBytesMax = idleBytesMax;
  }

  /** A buffer of at least `bytes` bytes, which are not cleared. */
  acquire(bytes: number): Uint8Array {
    const sizeLog2 = Math.max(minSizeLog2, 32 - Math.clz32(Math.max(bytes, 1) - 1));
    const idle = this.#free[sizeLog2]?.pop();
    const buffer = idle ?? new Uint8Array(Buffer.allocUnsafeSlow(2 ** sizeLog2).buffer);
    if (idle !== undefined) this.#idleBytes -= buffer.length;
    this.usedBytes += buffer.length;
    return buffer;
  }

  /** Releases an array that was acquired here, if there is one. */
  release(buffer: Uint8Array | undefined): void {
    if (buffer === undefined) return;
    const sizeLog2 = 31 - Math.clz32(buffer.length);
    assert(
      buffer.length === (1 << sizeLog2) >>> 0 && buffer.byteOffset === 0,
      'the released array is the acquired one',
    );
    this.usedBytes -= buffer.length;
    if (this.#idleBytes + buffer.length > this.#idleBytesMax) return;
    this.#idleBytes += buffer.length;
    const sameSize = this.#free[sizeLog2] ?? [];
    sameSize.push(buffer);
    this.#free[sizeLog2] = sameSize;
  }
}
