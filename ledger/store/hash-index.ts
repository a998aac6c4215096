/**
 * An index from envelope IDs to block numbers, over the whole chain. A key in LevelDB for each
 * transaction would take more CPU than ordering it, and more space than many transactions have.
 * New blocks are added to a run in memory; in
 * the background, runs are merged into fewer, larger files. After a start, the blocks that no file covers are added again.
 */
import { type Folder, readUnlessDamaged } from '../../base/io/disk.ts';
import { empty } from '../protobuf.ts';
import type { Damage, OnProgress } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import { FileRun } from './file-run.ts';
import { entryKey, runBlocksMax } from './index-entry.ts';
import { indexOperations } from './index-operations.ts';
import { mergeRuns, selectRunsToMerge } from './merge-runs.ts';
import { memoryRunBlocksMax, type ReadShortIds, rebuildRun } from './rebuild-run.ts';
import { DamagedRunError, MemoryRun, type Run } from './run.ts';
import { shortIdBytes } from './segment-entry.ts';

export class HashIndex {
  /** Called for each run that was damaged. It is built again from the short IDs of its blocks. */
  onDamage: (why: string) => void = () => {};
  /** Called for each block whose IDs are lost when a run is built again. */
  onMissingBlock: (number: BlockNumber) => void = () => {};
  readonly #folder: Folder;
  readonly #readShortIds: ReadShortIds;
  readonly #onFatal: (error: Error) => void;
  /** Ascending and without gaps; the last one is `#memoryRun`. */
  readonly #runs: Run[];
  #memoryRun: MemoryRun;
  /** Runs below this height may be written to files. */
  #durableHeight: BlockNumber;
  /** The blocks that could not be indexed, because they are damaged. */
  readonly #missing = new Set<BlockNumber>();
  /** The IDs of blocks that were missing, and are repaired. */
  readonly #repairedRuns: MemoryRun[] = [];
  /** Entries of the blocks below this one are ignored, until their runs can be deleted. */
  #oldest: BlockNumber;
  #merge: Promise<void> | undefined;
  readonly #closing = new AbortController();

  private constructor(
    folder: Folder,
    runs: FileRun[],
    readShortIds: ReadShortIds,
    onFatal: (error: Error) => void,
    oldest: BlockNumber,
  ) {
    this.#oldest = oldest;
    this.#folder = folder;
    this.#readShortIds = readShortIds;
    this.#onFatal = onFatal;
    this.#durableHeight = runs.at(-1)?.to ?? oldest;
    this.#memoryRun = new MemoryRun(this.#durableHeight);
    this.#runs = [...runs, this.#memoryRun];
  }

  /**
   * Opens the files that cover blocks from `oldest` to `height`. `addStoredBlocks` adds the others.
   */
  static async open(
    folder: Folder,
    height: BlockNumber,
    readShortIds: ReadShortIds,
    onFatal: (error: Error) => void,
    oldest: BlockNumber = 0,
    onDamage: HashIndex['onDamage'] = () => {},
  ): Promise<HashIndex> {
    await folder.make();
    const files = (await folder.list()).map((name) => {
      const [from, to] = /^run-(\d+)-(\d+)$/.exec(name)?.slice(1).map(Number) ?? [-1, -1];
      return { name, from: from!, to: to! };
    });
    const runs: FileRun[] = [];
    for (const { name, from, to } of files.sort((a, b) => a.from - b.from || b.to - a.to)) {
      const isNext = runs.length > 0 ? from === runs.at(-1)!.to : from <= oldest && to > oldest;
      const isCurrent = isNext && to <= height;
      const run = isCurrent
        ? await readUnlessDamaged(folder, () => FileRun.open(folder, name))
        : undefined;
      if (run !== undefined && (await isOfThisChain(run, readShortIds))) {
        runs.push(run);
        continue;
      }
      if (isCurrent) onDamage(`${folder.path}/${name} is damaged, or of another chain`);
      // Otherwise the file was merged into a larger one, or is unfinished, incomplete or pruned.
      await (run?.remove() ?? folder.remove(name));
    }
    return Object.assign(new HashIndex(folder, runs, readShortIds, onFatal, oldest), { onDamage });
  }

  /** Reads all files, and builds the damaged ones again. Merges and pruning take turns with it. */
  async check(): Promise<Damage[]> {
    const { signal } = this.#closing;
    const found: Damage[] = [];
    await this.#folder.make();
    for (const run of this.#runs.filter((each) => each instanceof FileRun)) {
      while (this.#merge !== undefined) await this.#merge;
      signal.throwIfAborted();
      if (!this.#runs.includes(run)) continue;
      const checking = run.check(signal);
      await this.#startMerge(() => checking.catch(() => {}));
      await checking.catch((error) => {
        if (!(error instanceof DamagedRunError)) throw error;
        found.push(error.damage);
        return this.#repair(error);
      });
    }
    return found;
  }

  /** Adds the blocks below `height` that no file covers: the newest ones, or all after damage. */
  async addStoredBlocks(height: BlockNumber, onProgress?: OnProgress): Promise<void> {
    while (this.height < height) {
      const to = Math.min(height, this.height + memoryRunBlocksMax);
      for (const shortIds of await this.#readShortIds(this.height, to))
        this.add(shortIds, shortIdBytes);
      this.markDurable(to);
      onProgress?.('indexing transactions', to, height);
    }
  }

  /** Number of blocks in the index. */
  get height(): BlockNumber {
    return this.#memoryRun.to;
  }

  get missingBlocks(): ReadonlySet<BlockNumber> {
    return this.#missing;
  }

  /** Adds the next block, as `MemoryRun.addBlock` does. */
  add(envelopeIds: Uint8Array | undefined, stride: number): void {
    if (envelopeIds === undefined) this.#missing.add(this.height);
    const entries = (envelopeIds?.length ?? 0) / stride;
    if (
      this.#memoryRun.freeEntries < entries ||
      this.#memoryRun.to - this.#memoryRun.from >= memoryRunBlocksMax
    ) {
      this.#memoryRun.sort();
      this.#memoryRun = new MemoryRun(this.#memoryRun.to, entries);
      this.#runs.push(this.#memoryRun);
    }
    this.#memoryRun.addBlock(envelopeIds, stride);
  }

  /** Adds a repaired block, if it is missing. */
  addRepaired(number: BlockNumber, envelopeIds: Uint8Array): void {
    if (!this.#missing.delete(number)) return;
    const entries = envelopeIds.length / 32;
    const from = number - (number % runBlocksMax);
    let run = this.#repairedRuns.find((each) => each.from === from && each.freeEntries >= entries);
    if (run === undefined) {
      run = new MemoryRun(from, entries);
      this.#repairedRuns.push(run);
    }
    run.to = number;
    run.addBlock(envelopeIds, 32);
  }

  /** Reports that all blocks below `height` are durable. */
  markDurable(height: BlockNumber): void {
    this.#durableHeight = height;
    this.#mergeNext();
  }

  /**
   * Forgets the blocks below `oldest`. If the index ends before that block, it continues there.
   * Resolves when the runs that have no later blocks are deleted.
   */
  async prune(oldest: BlockNumber): Promise<void> {
    this.#oldest = oldest;
    for (const number of this.#missing) if (number < oldest) this.#missing.delete(number);
    if (oldest > this.height) {
      this.#memoryRun = new MemoryRun(oldest);
      this.#runs.push(this.#memoryRun);
      this.#repairedRuns.length = 0;
    }
    while (this.#merge !== undefined) await this.#merge;
    if (this.#closing.signal.aborted) return;
    const firstNeeded = this.#runs.findIndex((run) => run === this.#memoryRun || run.to > oldest);
    for (const run of this.#runs.splice(0, firstNeeded)) await run.remove();
  }

  /** The blocks that may contain the envelope, ascending: nearly always one or none. */
  async find(envelopeId: Uint8Array): Promise<BlockNumber[]> {
    const key = entryKey(envelopeId);
    const runs = [...this.#runs, ...this.#repairedRuns].filter(({ filter }) =>
      filter.has(key.high, key.low),
    );
    try {
      // All searches start before any result is awaited: a run that is merged in the meantime
      // finishes its reads before it closes.
      const found = await Promise.all(runs.map((run) => run.find(key)));
      return found
        .flat()
        .filter((number) => number >= this.#oldest)
        .sort((a, b) => a - b);
    } catch (error) {
      if (!(error instanceof DamagedRunError)) throw error;
      await this.#repair(error);
      return this.find(envelopeId);
    }
  }

  /** See `Store.mayHave`. */
  mayHave(envelopeIds: Uint8Array, count: number, maybe: Uint8Array): number {
    const filters = [...this.#runs, ...this.#repairedRuns].map(({ filter }) => filter.words);
    const marks = maybe.subarray(0, count).fill(0);
    indexOperations.searchFilters(envelopeIds, marks, ...filters);
    let found = 0;
    for (let at = 0; at < count; at++) found += marks[at]!;
    return found;
  }

  /** Cancels a running merge; its source runs remain for the next start. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#merge;
    for (const run of this.#runs) await run.closeWhenIdle();
  }

  /** Starts the next merge, unless one is running. */
  #mergeNext(): void {
    if (this.#merge !== undefined || this.#closing.signal.aborted) return;
    const durableRuns = this.#runs.filter(
      (run) => run !== this.#memoryRun && run.to > this.#oldest && run.to <= this.#durableHeight,
    );
    const due = selectRunsToMerge(durableRuns);
    if (due.length === 0) return;
    this.#startMerge(() => this.#replace(due));
  }

  /** Runs one merge or repair at a time. */
  #startMerge(replaceRuns: () => Promise<void>): Promise<void> {
    this.#merge = replaceRuns()
      .catch((error) => {
        if (error instanceof DamagedRunError) return this.#rebuild(error);
        throw error;
      })
      .catch((error) => this.#onFatal(new Error('ledger index write failed', { cause: error })))
      .then(() => {
        this.#merge = undefined;
        this.#mergeNext();
      });
    return this.#merge;
  }

  async #replace(due: readonly Run[]): Promise<void> {
    const merged = await mergeRuns(this.#folder, due, this.#closing.signal);
    if (merged === undefined) return;
    this.#runs.splice(this.#runs.indexOf(due[0]!), due.length, merged);
    for (const run of due) await run.remove();
  }

  /** Rebuilds a damaged run, unless that was already done. */
  async #repair(damage: DamagedRunError): Promise<void> {
    while (this.#merge !== undefined) await this.#merge;
    if (this.#closing.signal.aborted) throw damage;
    if (this.#runs.includes(damage.run)) await this.#startMerge(() => this.#rebuild(damage));
    if (this.#runs.includes(damage.run)) throw damage;
  }

  async #rebuild({ run, message }: DamagedRunError): Promise<void> {
    this.onDamage(message);
    const missing: BlockNumber[] = [];
    const rebuilt = await rebuildRun(
      this.#folder,
      run,
      // A pruned block is not missing.
      async (from, to) =>
        (await this.#readShortIds(from, to)).map((ids, i) =>
          from + i < this.#oldest ? empty : ids,
        ),
      (number) => missing.push(number),
      this.#closing.signal,
    );
    if (rebuilt === undefined) return;
    for (const number of missing) this.#missing.add(number);
    this.#runs.splice(this.#runs.indexOf(run), 1, rebuilt);
    await run.closeWhenIdle();
    for (const number of missing) this.onMissingBlock(number);
  }
}

/**
 * False if the run lacks a transaction of its last block. Nothing in a run names its chain, and each channel
 * has runs with the same names. The filter is no proof, but rules out nearly all other chains.
 */
async function isOfThisChain({ to, filter }: Run, readShortIds: ReadShortIds): Promise<boolean> {
  const [shortIds = empty] = await readShortIds(to - 1, to);
  for (let at = 0; at < shortIds.length; at += shortIdBytes) {
    const { high, low } = entryKey(shortIds, at);
    if (!filter.has(high, low)) return false;
  }
  return true;
}
