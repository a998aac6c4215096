/**
 * A sorted run in a file, written by `merge-runs.ts`. It is valid if the checksum at its end
 * matches.
 *
 *     pages of 512 entries, sorted
 *     of each page: CRC-32 · of each page: upper word of its first entry · filter
 *     magic · first block · end (u64 each) · entries · words in the filter
 *     CRC-32 of everything after the pages
 *
 * Everything except the pages is kept in memory, so a look-up reads one page, rarely two.
 */
import { crc32 } from 'node:zlib';
import {
  type DiskFile,
  type Folder,
  ignoreUnreadable,
  isDamageError,
  withFile,
} from '../../base/io/disk.ts';
import type { BlockNumber } from '../types.ts';
import { BloomFilter } from './bloom-filter.ts';
import { countBefore, type EntryKey, findBlockOffsets } from './index-entry.ts';
import { DamagedRunError, entriesPerPage, type Run } from './run.ts';

export const pageBytes = 8 * entriesPerPage;
const magic = 0x314e5556; // "VUN1"
const footerWords = 8;
const pagesPerCheck = 64;

export type RunSize = Pick<Run, 'from' | 'to' | 'entries' | 'isComplete'>;

/** A start deletes the files with this suffix, and so reads their damaged blocks again. */
const incompleteSuffix = '.incomplete';

export const runName = ({ from, to, isComplete }: RunSize): string =>
  `run-${from}-${to}${isComplete ? '' : incompleteSuffix}`;

/** The part of the file after the pages, and views of its parts. */
export type RunSummary = ReturnType<typeof parseSummary>;

export class FileRun implements Run {
  readonly from: BlockNumber;
  readonly to: BlockNumber;
  readonly entries: number;
  readonly isComplete: boolean;
  readonly filter: BloomFilter;
  readonly #folder: Folder;
  readonly #name: string;
  readonly #file: DiskFile;
  readonly #summary: RunSummary;
  #pendingReads = 0;
  #isClosing = false;
  #isDamaged = false;

  constructor(folder: Folder, name: string, file: DiskFile, summary: RunSummary) {
    this.#folder = folder;
    this.#name = name;
    this.#file = file;
    this.from = summary.from;
    this.to = summary.to;
    this.entries = summary.entries;
    this.isComplete = !name.endsWith(incompleteSuffix);
    this.filter = summary.filter;
    this.#summary = summary;
  }

  /** Opens a run. Undefined if the file is unfinished or damaged, or has the content of another one. */
  static async open(folder: Folder, name: string): Promise<FileRun | undefined> {
    const file = await folder.open(name, 'r');
    const summary = await readSummary(file);
    if (summary !== undefined && name === runName({ ...summary, isComplete: true }))
      return new FileRun(folder, name, file, summary);
    await file.close();
    return undefined;
  }

  async find(key: EntryKey): Promise<BlockNumber[]> {
    const { fences } = this.#summary;
    const first = Math.max(0, countBefore(fences.length, (i) => fences[i]! < key.high) - 1);
    const end = countBefore(fences.length, (i) => fences[i]! <= key.high);
    if (end <= first) return [];
    return findBlockOffsets(await this.read(first, end - first), key, true).map(
      (i) => this.from + i,
    );
  }

  async read(
    page: number,
    pages: number,
    memory?: ArrayBuffer,
    file = this.#file,
  ): Promise<Uint32Array> {
    const count = Math.min(this.entries - page * entriesPerPage, pages * entriesPerPage);
    const { checksums } = this.#summary;
    this.#pendingReads += 1;
    try {
      const into = new Uint8Array(memory ?? new ArrayBuffer(8 * count), 0, 8 * count);
      const bytes = await file.read(page * pageBytes, into);
      if (bytes.length < 8 * count) return await this.#rejectDamaged('a page is missing');
      for (let at = 0; at < 8 * count; at += pageBytes) {
        if (crc32(bytes.subarray(at, at + pageBytes)) !== checksums[page + at / pageBytes])
          return await this.#rejectDamaged('the checksum of a page is wrong');
      }
      return new Uint32Array(bytes.buffer, 0, 2 * count);
    } catch (error) {
      if (!isDamageError(error)) throw error;
      return await this.#rejectDamaged((error as Error).message);
    } finally {
      this.#pendingReads -= 1;
      await this.#closeIfIdle();
    }
  }

  get path(): string {
    return `${this.#folder.path}/${this.#name}`;
  }

  /** Reads the file that has this name now. Rejects with a `DamagedRunError` unless it has this run. */
  async check(signal: AbortSignal): Promise<void> {
    const file = await this.#folder.open(this.#name, 'r').catch(ignoreUnreadable);
    if (file === undefined) return this.#rejectDamaged('it is missing');
    await withFile(file, async () => {
      const summary = await readSummary(file).catch(ignoreUnreadable);
      if (summary?.words.at(-1) !== this.#summary.words.at(-1))
        await this.#rejectDamaged('the checksum at its end is wrong');
      const memory = new ArrayBuffer(pagesPerCheck * pageBytes);
      for (let page = 0; page < pageCount(this.entries) && !signal.aborted; page += pagesPerCheck)
        await this.read(page, pagesPerCheck, memory, file);
    });
  }

  /** Removes the file, once: by the next time, another run may have its name. */
  async #rejectDamaged(why: string): Promise<never> {
    if (!this.#isDamaged) {
      this.#isDamaged = true;
      await this.#folder.remove(this.#name);
    }
    throw new DamagedRunError(this, this.path, why);
  }

  async closeWhenIdle(): Promise<void> {
    this.#isClosing = true;
    await this.#closeIfIdle();
  }

  async remove(): Promise<void> {
    await this.#folder.remove(this.#name);
    await this.closeWhenIdle();
  }

  async #closeIfIdle(): Promise<void> {
    if (this.#isClosing && this.#pendingReads === 0) await this.#file.close();
  }
}

const pageCount = (entries: number): number => Math.ceil(entries / entriesPerPage);

const summaryBytes = (entries: number, filterWords: number): number =>
  4 * (2 * pageCount(entries) + filterWords + footerWords);

/** A summary that has only its footer, without the checksum. */
export function createSummary({ from, to, entries }: RunSize): RunSummary {
  const filterWords = BloomFilter.wordsFor(entries);
  const words = new Uint32Array(summaryBytes(entries, filterWords) / 4);
  words.set(
    [magic, from, Math.floor(from / 2 ** 32), to, Math.floor(to / 2 ** 32), entries, filterWords],
    words.length - footerWords,
  );
  return parseSummary(words);
}

function parseSummary(words: Uint32Array) {
  const [, from, fromHigh, to, toHigh, entries] = words.subarray(-footerWords);
  const pages = pageCount(entries!);
  return {
    words,
    from: from! + 2 ** 32 * fromHigh!,
    to: to! + 2 ** 32 * toHigh!,
    entries: entries!,
    checksums: words.subarray(0, pages),
    fences: words.subarray(pages, 2 * pages),
    filter: new BloomFilter(words.subarray(2 * pages, -footerWords)),
  };
}

async function readSummary(file: DiskFile): Promise<RunSummary | undefined> {
  const size = await file.size();
  if (size < 4 * footerWords || size % 4 !== 0) return undefined;
  const footer = await file.read(size - 4 * footerWords, new Uint8Array(4 * footerWords));
  const [kind, , , , , entries, filterWords] = new Uint32Array(footer.buffer);
  const length = summaryBytes(entries!, filterWords!);
  if (kind !== magic || 8 * entries! + length !== size) return undefined;
  const bytes = await file.read(8 * entries!, new Uint8Array(length));
  const words = new Uint32Array(bytes.buffer);
  return words.at(-1) === crc32(bytes.subarray(0, -4)) ? parseSummary(words) : undefined;
}
