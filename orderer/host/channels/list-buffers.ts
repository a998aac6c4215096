/**
 * The memory in which lists travel to the thread of a channel. That of a large list comes back with its
 * result. Left to that thread, it would cause a full garbage collection there each second under load.
 */
import { BufferPool } from '../../runtime/buffer-pool.ts';

/** The buffer of a list up to this size is not used again. */
export const smallListBytesMax = 16 << 10;

const largeBuffers = new BufferPool(8 << 20);

/** The beginning of a buffer that nothing else uses. It is not cleared. */
export function allocateList(bytes: number): Uint8Array {
  return bytes > smallListBytesMax
    ? largeBuffers.acquire(bytes).subarray(0, bytes)
    : new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer);
}

/** In the channel's thread: the buffer to send back with the result of this list, if any. */
export const bufferToReturn = (list: Uint8Array): Uint8Array | undefined =>
  list.length > smallListBytesMax ? new Uint8Array(list.buffer) : undefined;

/** Takes back a result of `bufferToReturn`. */
export function releaseBuffer(buffer: Uint8Array | undefined): void {
  if (buffer !== undefined) largeBuffers.release(buffer);
}
