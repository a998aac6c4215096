/**
 * Memory for fetched blocks, from their arrival until they are appended. It is used again for later
 * responses: new buffers caused a full garbage collection for every 64 MiB, in each thread that they
 * passed. The buffer of a response that is not appended is left to the garbage collector.
 */
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';

export class ResponseBuffers {
  readonly #bufferBytes: number;
  /** Never more than were in use at the same time. */
  readonly #free: ArrayBufferLike[] = [];

  /** Larger responses, and those below an eighth of `bufferBytes`, get memory of their own size. */
  constructor(bufferBytes: number) {
    this.#bufferBytes = bufferBytes;
  }

  /** Copies the blocks into one buffer, which may be transferred to another thread and back. */
  copy(blocks: readonly Uint8Array[]): Uint8Array[] {
    const bytes = blocks.reduce((sum, { length }) => sum + length, 0);
    const isReused = bytes >= this.#bufferBytes / 8 && bytes <= this.#bufferBytes;
    const buffer = isReused
      ? (this.#free.pop() ?? new ArrayBuffer(this.#bufferBytes))
      : new ArrayBuffer(bytes);
    let at = 0;
    return blocks.map((block) => {
      const copy = new Uint8Array(buffer, at, block.length);
      copy.set(block);
      at += block.length;
      return copy;
    });
  }

  /** Takes back the buffer of blocks from `copy`, once they are appended. */
  release({ blocks, configBlocks }: VerifiedBlocks): void {
    const buffer = blocks[0]?.parts[0]?.buffer;
    // A config keeps views of its block.
    if (buffer?.byteLength === this.#bufferBytes && configBlocks.length === 0)
      this.#free.push(buffer);
  }
}
