/**
 * Pool of memory chunks for groups that wait to be written. A direct write needs memory that is aligned to pages, which
 * Node gives only as a WebAssembly memory (`base/io/direct-io.ts`). Each of those reserves gigabytes of address space
 * until the garbage collector frees it. So a group cannot have one of its own, and chunks are reused.
 */
import type { Folder } from '../../base/io/disk.ts';

/** Enough for most groups; a larger one uses several chunks. */
export const chunkBytes = 256 * 1024;

const chunksInitial = 4;

/** Two views of the same memory. */
export type Chunk = { readonly bytes: Uint8Array; readonly words: Uint32Array };

/**
 * Grows with the amount of data that waits for the disk, which the user of the journal must bound.
 */
export class Arena {
  readonly #folder: Pick<Folder, 'allocateAligned'>;
  readonly #free: Chunk[] = [];
  #chunkCount = 0;

  constructor(folder: Pick<Folder, 'allocateAligned'>) {
    this.#folder = folder;
  }

  acquire(): Chunk {
    if (this.#free.length === 0) this.#grow();
    return this.#free.pop()!;
  }

  release(chunks: readonly Chunk[]): void {
    for (const chunk of chunks) this.#free.push(chunk);
  }

  /** Doubles the number of chunks. */
  #grow(): void {
    const added = Math.max(chunksInitial, this.#chunkCount);
    this.#chunkCount += added;
    const memory = this.#folder.allocateAligned(added * chunkBytes);
    for (let end = memory.length; end > 0; end -= chunkBytes) {
      const bytes = memory.subarray(end - chunkBytes, end);
      const words = new Uint32Array(bytes.buffer, bytes.byteOffset, chunkBytes / 4);
      this.#free.push({ bytes, words });
    }
  }
}
