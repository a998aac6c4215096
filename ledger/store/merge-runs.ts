/**
 * Merges several runs of the index into one file. It works in steps of about a millisecond, so that
 * it does not block the event loop, and reads the runs page by page, so that its memory does not
 * grow with their size.
 */
import type { Folder } from '../io/disk.ts';
import type { FileRun } from './file-run.ts';
import { countBefore, runBlocksMax } from './index-entry.ts';
import { indexOperations } from './index-operations.ts';
import { entriesPerPage, type Run } from './run.ts';
import { writeRun } from './run-writer.ts';

/** Minimum number of runs in a merge. */
const mergeRunsMin = 8;
/** Maximum size of a merged run, which bounds the duration of a merge. */
const runEntriesMax = 2 ** 27;
/** Number of pages of each run that are in memory during a merge. */
const windowPages = 8;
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

/** Merges consecutive runs into a file in `folder`. Undefined if `signal` was aborted. */
export function mergeRuns(
  folder: Folder,
  runs: readonly Run[],
  signal: AbortSignal,
): Promise<FileRun | undefined> {
  const entries = runs.reduce((sum, run) => sum + run.entries, 0);
  const isComplete = runs.every((run) => run.isComplete);
  const size = { from: runs[0]!.from, to: runs.at(-1)!.to, entries, isComplete };
  return writeRun(folder, size, readMerged(runs, signal), signal);
}

/** The entries of all runs, sorted, until `signal` is aborted. Each part is valid until the next. */
async function* readMerged(runs: readonly Run[], signal: AbortSignal): AsyncGenerator<Uint32Array> {
  const { from } = runs[0]!;
  const windows = runs.map((run) => new Window(run, from));
  const entries = new BigUint64Array(runs.length * windowPages * entriesPerPage);
  while (!signal.aborted) {
    await Promise.all(windows.map((window) => window.fill()));
    // Entries that are not in memory yet are greater than the last entry of their window. Up to the
    // lowest of these, all entries are in memory.
    let limit = entryMax;
    for (const window of windows)
      if (window.hasMore && window.lastEntry < limit) limit = window.lastEntry;
    let length = 0;
    for (const window of windows) length += window.takeUpTo(limit, entries.subarray(length));
    if (length === 0) return;
    const words = new Uint32Array(entries.buffer, 0, 2 * length);
    // A native sort is faster than an eight-way merge in JavaScript.
    indexOperations.sortEntries(words);
    yield words;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/**
 * Reads a run a few pages at a time. Block offsets are relative to the first block of the merged
 * run.
 */
class Window {
  readonly #run: Run;
  readonly #shift: number;
  #page = 0;
  /** The entries that were read and not taken yet. */
  #entries = new BigUint64Array(0);

  constructor(run: Run, from: number) {
    this.#run = run;
    this.#shift = run.from - from;
  }

  /** True if the run has more pages after this window. */
  get hasMore(): boolean {
    return this.#page * entriesPerPage < this.#run.entries;
  }

  get lastEntry(): bigint {
    return this.#entries.at(-1)!;
  }

  /** Reads the next pages, if all entries of the window were taken. */
  async fill(): Promise<void> {
    if (this.#entries.length > 0 || !this.hasMore) return;
    // Copied, because a run in memory returns a view of its own entries.
    const words = (await this.#run.read(this.#page, windowPages)).slice();
    for (let at = 0; at < words.length; at += 2) words[at]! += this.#shift;
    this.#entries = new BigUint64Array(words.buffer);
    this.#page += windowPages;
  }

  /** Moves all entries up to `limit` from the window to `into`. Returns their number. */
  takeUpTo(limit: bigint, into: BigUint64Array): number {
    const entries = this.#entries;
    const count = countBefore(entries.length, (i) => entries[i]! <= limit);
    into.set(entries.subarray(0, count));
    this.#entries = entries.subarray(count);
    return count;
  }
}
