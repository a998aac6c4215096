/**
 * Merges several runs of the index into one file. It works in steps of about a millisecond, so that
 * it does not block the event loop, and reads the runs page by page, so that its memory does not
 * grow with their size.
 */
import type { Folder } from '../io/disk.ts';
import type { FileRun } from './file-run.ts';
import { runBlocksMax } from './index-entry.ts';
import { indexOperations } from './index-operations.ts';
import { entriesPerPage, type Run } from './run.ts';
import { RunWriter } from './run-writer.ts';

/** Minimum number of runs in a merge. */
const mergeRunsMin = 8;
/** Maximum size of a merged run, which bounds the duration of a merge. */
const runEntriesMax = 2 ** 27;
/** Number of pages of each run that are in memory during a merge. */
const windowPages = 8;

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
export async function mergeRuns(
  folder: Folder,
  runs: readonly Run[],
  signal: AbortSignal,
): Promise<FileRun | undefined> {
  const from = runs[0]!.from;
  const entries = runs.reduce((sum, run) => sum + run.entries, 0);
  const writer = await RunWriter.create(folder, from, runs.at(-1)!.to, entries);
  try {
    if (await appendMerged(writer, runs, signal)) return await writer.finish();
  } catch (error) {
    await writer.abandon();
    throw error;
  }
  await writer.abandon();
  return undefined;
}

/** Appends the entries of all runs, sorted. Returns false if `signal` was aborted. */
async function appendMerged(
  writer: RunWriter,
  runs: readonly Run[],
  signal: AbortSignal,
): Promise<boolean> {
  const { from } = runs[0]!;
  const windows = runs.map((run) => new Window(run, from));
  const words = new Uint32Array(2 * runs.length * windowPages * entriesPerPage);
  while (!signal.aborted) {
    await Promise.all(windows.map((window) => window.fill()));
    // Entries that are not in memory yet are greater than the last entry of their window. Up to the
    // lowest of these, all entries are in memory.
    const limits = windows.filter((window) => window.hasMore).map((window) => window.lastEntry);
    const limit = limits.reduce((least, last) => (isBefore(last, least) ? last : least), entryMax);
    let length = 0;
    for (const window of windows) length += window.takeUpTo(limit, words.subarray(length));
    if (length === 0) return true;
    // A native sort is faster than an eight-way merge in JavaScript.
    indexOperations.sortEntries(words.subarray(0, length));
    await writer.append(words.subarray(0, length));
    await new Promise((resolve) => setImmediate(resolve));
  }
  return false;
}

type Entry = { readonly high: number; readonly low: number };
const entryMax: Entry = { high: 2 ** 32 - 1, low: 2 ** 32 - 1 };

function isBefore(a: Entry, b: Entry): boolean {
  return a.high < b.high || (a.high === b.high && a.low < b.low);
}

/**
 * Reads a run a few pages at a time. Block offsets are relative to the first block of the merged
 * run.
 */
class Window {
  readonly #run: Run;
  readonly #shift: number;
  #page = 0;
  #words = new Uint32Array(0);
  #at = 0;

  constructor(run: Run, from: number) {
    this.#run = run;
    this.#shift = run.from - from;
  }

  /** True if the run has more pages after this window. */
  get hasMore(): boolean {
    return this.#page * entriesPerPage < this.#run.entries;
  }

  get lastEntry(): Entry {
    return this.#entry(this.#words.length - 2);
  }

  /** Reads the next pages, if all entries of the window were taken. */
  async fill(): Promise<void> {
    if (this.#at < this.#words.length || !this.hasMore) return;
    // Copied, because a run in memory returns a view of its own entries.
    this.#words = (await this.#run.read(this.#page, windowPages)).slice();
    for (let at = 0; at < this.#words.length; at += 2) this.#words[at]! += this.#shift;
    this.#page += windowPages;
    this.#at = 0;
  }

  /**
   * Copies all entries up to `limit` to `into` and removes them from the window. Returns the number
   * of words.
   */
  takeUpTo(limit: Entry, into: Uint32Array): number {
    let from = this.#at / 2;
    let to = this.#words.length / 2;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (isBefore(limit, this.#entry(2 * middle))) to = middle;
      else from = middle + 1;
    }
    const taken = this.#words.subarray(this.#at, 2 * from);
    into.set(taken);
    this.#at = 2 * from;
    return taken.length;
  }

  #entry(at: number): Entry {
    return { high: this.#words[at + 1]!, low: this.#words[at]! };
  }
}
