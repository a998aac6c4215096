/**
 * Writes a run to a file in the format of `file-run.ts`. The file has a temporary name until it is
 * complete and durable, so a crash cannot leave a partial run.
 */
import { crc32 } from '../io/crc32.ts';
import type { DiskFile, Folder } from '../io/disk.ts';
import type { BlockNumber } from '../types.ts';
import { BloomFilter } from './bloom-filter.ts';
import { FileRun, footerWords, magic, pageBytes } from './file-run.ts';
import { indexOperations } from './index-operations.ts';
import { entriesPerPage } from './run.ts';

/** Number of pages in one write. */
const pagesPerWrite = 64;

export class RunWriter {
  readonly #folder: Folder;
  readonly #name: string;
  readonly #file: DiskFile;
  readonly #from: BlockNumber;
  readonly #to: BlockNumber;
  readonly #entries: number;
  /** Everything after the pages: checksums, fences, filter and footer. */
  readonly #tail: Uint32Array;
  readonly #checksums: Uint32Array;
  readonly #fences: Uint32Array;
  readonly #filter: BloomFilter;
  readonly #words = new Uint32Array((pagesPerWrite * pageBytes) / 4);
  /** Number of words in `#words` that are not written yet. */
  #bufferedWords = 0;
  #pagesWritten = 0;

  private constructor(
    folder: Folder,
    name: string,
    file: DiskFile,
    from: BlockNumber,
    to: BlockNumber,
    entries: number,
  ) {
    this.#folder = folder;
    this.#name = name;
    this.#file = file;
    this.#from = from;
    this.#to = to;
    this.#entries = entries;
    const pages = Math.ceil(entries / entriesPerPage);
    const filterWords = BloomFilter.wordsFor(entries);
    this.#tail = new Uint32Array(2 * pages + filterWords + footerWords);
    this.#checksums = this.#tail.subarray(0, pages);
    this.#fences = this.#tail.subarray(pages, 2 * pages);
    this.#filter = new BloomFilter(this.#tail.subarray(2 * pages, 2 * pages + filterWords));
  }

  /** Creates the file for a run of `entries` entries, which covers the blocks [from, to). */
  static async create(
    folder: Folder,
    from: BlockNumber,
    to: BlockNumber,
    entries: number,
  ): Promise<RunWriter> {
    const name = `run-${from}-${to}`;
    await folder.remove(`${name}.new`);
    const file = await folder.open(`${name}.new`, 'wx+');
    return new RunWriter(folder, name, file, from, to, entries);
  }

  /** Appends entries, which must be sorted. */
  async append(words: Uint32Array): Promise<void> {
    indexOperations.addToFilter(this.#filter.words, words);
    for (let from = 0; from < words.length; ) {
      const to = Math.min(words.length, from + this.#words.length - this.#bufferedWords);
      this.#words.set(words.subarray(from, to), this.#bufferedWords);
      this.#bufferedWords += to - from;
      from = to;
      if (this.#bufferedWords === this.#words.length) await this.#writePages();
    }
  }

  /** Completes the file and makes it durable. */
  async finish(): Promise<FileRun> {
    if (this.#bufferedWords > 0) await this.#writePages();
    const [from, to, entries] = [this.#from, this.#to, this.#entries];
    const tail = new Uint8Array(this.#tail.buffer);
    const filterWords = this.#filter.words.length;
    this.#tail.set(
      [magic, from, Math.floor(from / 2 ** 32), to, Math.floor(to / 2 ** 32), entries, filterWords],
      this.#tail.length - footerWords,
    );
    this.#tail[this.#tail.length - 1] = crc32(tail.subarray(0, -4));
    await this.#file.write(8 * entries, tail);
    await this.#file.sync();
    await this.#folder.rename(`${this.#name}.new`, this.#name);
    const [checksums, fences, filter] = [this.#checksums, this.#fences, this.#filter];
    return new FileRun(this.#folder, this.#name, this.#file, {
      from,
      to,
      entries,
      checksums,
      fences,
      filter,
    });
  }

  /** Closes and removes the unfinished file. */
  async abandon(): Promise<void> {
    await this.#file.close();
    await this.#folder.remove(`${this.#name}.new`);
  }

  async #writePages(): Promise<void> {
    const words = this.#words.subarray(0, this.#bufferedWords);
    const bytes = new Uint8Array(words.buffer, 0, words.byteLength);
    const first = this.#pagesWritten;
    for (let at = 0; at < bytes.length; at += pageBytes) {
      this.#checksums[this.#pagesWritten] = crc32(bytes.subarray(at, at + pageBytes));
      this.#fences[this.#pagesWritten] = words[at / 4 + 1]!;
      this.#pagesWritten += 1;
    }
    this.#bufferedWords = 0;
    await this.#file.write(first * pageBytes, bytes);
  }
}
