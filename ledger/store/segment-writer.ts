/**
 * Appends to a segment with durable writes that bypass the page cache. Filling the cache with blocks
 * that are rarely read took an eighth of an orderer's CPU. Such writes cover whole pages: each one
 * repeats the last, incomplete page with the same bytes, as the kernel would, and ends with zeros.
 */
import { pageBytes, wholePages } from '../io/direct-io.ts';
import type { DiskFile } from '../io/disk.ts';

/** Enough for most writes; a larger one is made in parts. */
export const writeBufferBytes = 4 << 20;

export class SegmentWriter {
  readonly #file: DiskFile;
  /** Begins with the bytes of the file from `#pageStart` on. */
  readonly #buffer: Uint8Array;
  #pageStart = 0;
  #buffered = 0;

  /** `file` is empty, and from `Folder.openDurable`; `buffer` is from `Folder.allocateAligned`. */
  constructor(file: DiskFile, buffer: Uint8Array) {
    this.#file = file;
    this.#buffer = buffer;
  }

  /** The pieces are durable when the promise resolves. After a failure, nothing may be appended. */
  async append(pieces: readonly Uint8Array[]): Promise<void> {
    for (const piece of pieces) {
      let rest = piece;
      while (this.#buffered + rest.length > this.#buffer.length) {
        const room = this.#buffer.length - this.#buffered;
        this.#add(rest.subarray(0, room));
        rest = rest.subarray(room);
        await this.#write();
      }
      this.#add(rest);
    }
    await this.#write();
  }

  #add(bytes: Uint8Array): void {
    this.#buffer.set(bytes, this.#buffered);
    this.#buffered += bytes.length;
  }

  async #write(): Promise<void> {
    const pages = this.#buffer.subarray(0, wholePages(this.#buffered));
    await this.#file.write(this.#pageStart, pages.fill(0, this.#buffered));
    const complete = this.#buffered - (this.#buffered % pageBytes);
    this.#buffer.copyWithin(0, complete, this.#buffered);
    this.#pageStart += complete;
    this.#buffered -= complete;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
