/**
 * Merges several runs of the index into one file. It works in steps of about a millisecond, so that
 * it does not block the event loop, and reads the runs page by page, so that its memory does not
 * grow with their size.
 */
import { crc32 } from 'node:zlib';
import type { DiskFile, Folder } from '../../base/io/disk.ts';
import type { BloomFilter } from './bloom-filter.ts';
import {
  createSummary,
  FileRun,
  pageBytes,
  type RunSize,
  type RunSummary,
  runName,
} from './file-run.ts';
import { countBefore, runBlocksMax } from './index-entry.ts';
import { indexOperations } from './index-operations.ts';
import { entriesPerPage, type Run } from './run.ts';

/** Minimum number of runs in a merge. */
const mergeRunsMin = 8;
/** Maximum size of a merged run, which bounds the duration of a merge. */
const runEntriesMax = 2 ** 27;
/** Number of pages that one step of a merge writes, about. */
const stepPages = 64;
const entryMax = 2n ** 64n - 1n;

/**
 * Selects the runs to merge next: the newest ones, and each older one that has at most half as many
 * entries as all newer ones together. In a chain of 4 to 128 million transactions, this moves an
 * entry two to five times, and a look-up has to search about six to nine runs.
 */
export function selectRunsToMerge(runs: readonly Run[]): readonly Run[] {
  let selected: readonly Run[] = [];
  let newer = 0;
  for (let i = runs.length - 1; i >= 0; i -= 1) {
    const run = runs[i]!;
    if (newer + run.entries > runEntriesMax || runs.at(-1)!.to - run.from > runBlocksMax) break;
    if (runs.length - i >= mergeRunsMin && run.entries <= newer / 2) selected = runs.slice(i);
    newer += run.entries;
  }
  return selected;
}

/**
 * Merges consecutive runs into a file in `folder`, in the format of `file-run.ts`. Undefined if `signal` was aborted. The
 * file has a temporary name until it is complete and durable, so a crash cannot leave a partial run.
 */
export async function mergeRuns(
  folder: Folder,
  runs: readonly Run[],
  signal: AbortSignal,
): Promise<FileRun | undefined> {
  const entries = runs.reduce((sum, run) => sum + run.entries, 0);
  const isComplete = runs.every((run) => run.isComplete);
  const size = { from: runs[0]!.from, to: runs.at(-1)!.to, entries, isComplete };
  const windows = runs.map((run) => new Window(run, size));
  const name = runName(size);
  await folder.remove(`${name}.new`);
  const file = await folder.open(`${name}.new`, 'wx+');
  let run: FileRun | undefined;
  try {
    const summary = createSummary(size);
    await writePages(file, summary, readMerged(windows, summary.filter, signal));
    if (signal.aborted) return undefined;
    const bytes = new Uint8Array(summary.words.buffer);
    summary.words[summary.words.length - 1] = crc32(bytes.subarray(0, -4));
    await file.write(8 * size.entries, bytes);
    await file.sync();
    await folder.rename(`${name}.new`, name);
    run = new FileRun(folder, name, file, summary);
    return run;
  } finally {
    if (run === undefined) await file.close().then(() => folder.remove(`${name}.new`));
  }
}

/**
 * The entries of all runs, sorted and added to the filter, until `signal` is aborted. Each part is valid
 * until the next.
 */
async function* readMerged(
  windows: readonly Window[],
  filter: BloomFilter,
  signal: AbortSignal,
): AsyncGenerator<Uint32Array> {
  const pages = windows.reduce((sum, window) => sum + window.pages, 0);
  const buffer = new Uint32Array(2 * pages * entriesPerPage);
  const shifts = Uint32Array.from(windows, ({ shift }) => shift);
  while (!signal.aborted) {
    await Promise.all(windows.map((window) => window.fill()));
    // Entries that are not in memory yet are greater than the last entry of their window. Up to the
    // lowest of these, all entries are in memory.
    let limit = entryMax;
    for (const window of windows)
      if (window.hasMore && window.lastEntry < limit) limit = window.lastEntry;
    const parts = windows.map((window) => window.takeUpTo(limit));
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (length === 0) return;
    const words = buffer.subarray(0, length);
    indexOperations.mergeEntries(words, filter.words, shifts, ...parts);
    yield words;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/**
 * Reads a run a few pages at a time. Keys are spread evenly, so each run gets a share of a step that
 * matches its size: then all windows end at about the same key, and a step takes most of each.
 */
class Window {
  /** Added to the block offset of an entry, it gives the offset in the merged run. */
  readonly shift: number;
  /** One more than the share, because the first page may be taken in part. */
  readonly pages: number;
  readonly #run: Run;
  readonly #memory: ArrayBuffer;
  #takenCount = 0;
  /** The entries that were read and not taken yet. */
  #entries: BigUint64Array = new BigUint64Array(0);

  constructor(run: Run, merged: RunSize) {
    this.#run = run;
    this.shift = run.from - merged.from;
    this.pages = 1 + Math.ceil((stepPages * run.entries) / Math.max(1, merged.entries));
    this.#memory = new ArrayBuffer(this.pages * pageBytes);
  }

  /** True if the run has more entries after this window. */
  get hasMore(): boolean {
    return this.#takenCount + this.#entries.length < this.#run.entries;
  }

  /** As it will be in the merged run. */
  get lastEntry(): bigint {
    return this.#entries.at(-1)! + BigInt(this.shift);
  }

  /** Reads on from the first entry that was not taken, unless the window still has its share. */
  async fill(): Promise<void> {
    if (!this.hasMore || this.#entries.length >= (this.pages - 1) * entriesPerPage) return;
    const page = Math.floor(this.#takenCount / entriesPerPage);
    const { buffer, byteOffset, length } = await this.#run.read(page, this.pages, this.#memory);
    const entries = new BigUint64Array(buffer, byteOffset, length / 2);
    this.#entries = entries.subarray(this.#takenCount % entriesPerPage);
  }

  /** Removes the entries that are at most `limit` in the merged run, and returns them as words. */
  takeUpTo(limit: bigint): Uint32Array {
    const entries = this.#entries;
    const ownLimit = limit - BigInt(this.shift);
    const count = countBefore(entries.length, (i) => entries[i]! <= ownLimit);
    this.#entries = entries.subarray(count);
    this.#takenCount += count;
    return new Uint32Array(entries.buffer, entries.byteOffset, 2 * count);
  }
}

/** Number of pages in one write. */
const pagesPerWrite = 64;

/** Also fills the checksums and the fences of the summary. */
async function writePages(
  file: DiskFile,
  { checksums, fences }: RunSummary,
  parts: AsyncIterable<Uint32Array>,
): Promise<void> {
  const buffer = new Uint32Array((pagesPerWrite * pageBytes) / 4);
  let bufferedWords = 0;
  let pagesWritten = 0;
  const flush = async (): Promise<void> => {
    const bytes = new Uint8Array(buffer.buffer, 0, 4 * bufferedWords);
    const first = pagesWritten;
    for (let at = 0; at < bytes.length; at += pageBytes) {
      checksums[pagesWritten] = crc32(bytes.subarray(at, at + pageBytes));
      fences[pagesWritten] = buffer[at / 4 + 1]!;
      pagesWritten += 1;
    }
    bufferedWords = 0;
    await file.write(first * pageBytes, bytes);
  };
  for await (const words of parts) {
    for (let from = 0; from < words.length;) {
      const to = Math.min(words.length, from + buffer.length - bufferedWords);
      buffer.set(words.subarray(from, to), bufferedWords);
      bufferedWords += to - from;
      from = to;
      if (bufferedWords === buffer.length) await flush();
    }
  }
  if (bufferedWords > 0) await flush();
}
