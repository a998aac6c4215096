/**
 * Appends to a segment with durable writes that bypass the page cache. Filling the cache with blocks
 * that are rarely read took an eighth of an orderer's CPU. Such writes cover whole pages: each one
 * repeats the last, incomplete page with the same bytes, as the kernel would, and ends with zeros.
 */
import { pageBytes, wholePages } from '../../base/io/direct-io.ts';
import type { DiskFile } from '../../base/io/disk.ts';
import { jobsOnThisThread, type StoreJobs } from './store-jobs.ts';

/** Enough for most writes; a larger one is made in parts. */
export const writeBufferBytes = 4 << 20;

export class SegmentWriter {
  readonly #file: DiskFile;
  /** Begins with the bytes of the file from `#pageStart` on. */
  readonly #buffer: Uint8Array;
  readonly #jobs: StoreJobs;
  #pageStart = 0;
  #buffered = 0;

  /** `file` is empty, and from `Folder.openDurable`; `buffer` is from `Folder.allocateAligned`. */
  constructor(file: DiskFile, buffer: Uint8Array, jobs = jobsOnThisThread) {
    this.#file = file;
    this.#buffer = buffer;
    this.#jobs = jobs;
  }

  /** The pieces are durable when the promise resolves. After a failure, nothing may be appended. */
  async append(pieces: readonly Uint8Array[]): Promise<void> {
    let parts: Uint8Array[] = [];
    let room = this.#buffer.length - this.#buffered;
    for (let rest of pieces) {
      while (rest.length > room) {
        await this.#write([...parts, rest.subarray(0, room)]);
        rest = rest.subarray(room);
        parts = [];
        room = this.#buffer.length;
      }
      parts.push(rest);
      room -= rest.length;
    }
    await this.#write(parts);
  }

  async #write(parts: readonly Uint8Array[]): Promise<void> {
    await this.#jobs.concat(this.#buffer.subarray(this.#buffered), parts);
    for (const { length } of parts) this.#buffered += length;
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
