/**
 * Reusable buffers for batches and blocks. The first access to a new page takes microseconds, and
 * the garbage collector frees large buffers late. Sizes are powers of two. Release each buffer
 * exactly once, when it is no longer in use.
 */
import { strict as assert } from 'node:assert';
import { allocateBytes } from '../../ledger/allocate-bytes.ts';

const minSizeLog2 = 12; // 4 KiB
const smallBytesMax = 1024;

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

  /**
   * As `acquire`, but a small buffer comes from `allocateBytes`. A pooled page was last used hundreds
   * of blocks ago, so it is in no processor cache, and writing to it would delay a lone decision.
   */
  acquireAny(bytes: number): Uint8Array {
    if (bytes > smallBytesMax) return this.acquire(bytes);
    this.usedBytes += bytes;
    return allocateBytes(bytes);
  }

  /** False for a small buffer of `acquireAny`, whose bytes stay as they are after its release. */
  reuses(buffer: Uint8Array): boolean {
    return buffer.length > smallBytesMax;
  }

  /** Releases an array that was acquired here. */
  release(buffer: Uint8Array): void {
    if (!this.reuses(buffer)) {
      this.usedBytes -= buffer.length;
      return;
    }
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
