/**
 * Appends to a segment with durable writes that bypass the page cache. Filling the cache with blocks
 * that are rarely read took an eighth of an orderer's CPU. Such writes cover whole pages: each one
 * repeats the last, incomplete page with the same bytes, as the kernel would, and ends with zeros.
 */
import { pageBytes, wholePages } from '../../base/io/direct-io.ts';
import type { DiskFile } from '../../base/io/disk.ts';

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
    for (let rest of pieces) {
      while (rest.length > 0) {
        if (this.#buffered === this.#buffer.length) await this.#write();
        const part = rest.subarray(0, this.#buffer.length - this.#buffered);
        this.#buffer.set(part, this.#buffered);
        this.#buffered += part.length;
        rest = rest.subarray(part.length);
      }
    }
    await this.#write();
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
