/**
 * The durable chain on disk: LevelDB has the record of each block, and the record names the place of
 * its bytes in the files. If the database turns out to be damaged, it is rebuilt, and all calls wait.
 */

import { join } from 'node:path';
import pLimit from 'p-limit';
import type { BlockRecord } from '../block-record.ts';
import type { Damage, PruningPoint } from '../store-interface.ts';
import type { BlockNumber, Digest } from '../types.ts';
import { openRecords, type RecordSources } from './build-records.ts';
import { fileNames } from './file-names.ts';
import { isStored, markNamesOf, type StoredRange, writePruningMarks } from './pruning-marks.ts';
import { readEntries, readEntriesInto, readShortIds } from './read-entries.ts';
import type { RecordDatabase } from './record-database.ts';
import {
  DamagedDatabaseError,
  type Head,
  type StoredBlockValue,
  toBlockRecord,
} from './record-keys.ts';
import type { Entry } from './segment-entry.ts';

type DiskChainOptions = RecordSources & {
  /** Called if the database cannot be rebuilt while the chain is open. */
  readonly onFatal: (error: Error) => void;
};

/** What the store uses of the chain, and what the simulation replaces. Callers ask only for blocks below its height. */
export type StoredChain = Pick<DiskChain, keyof DiskChain>;

export class DiskChain {
  readonly #options: DiskChainOptions;
  range: StoredRange;
  /** The database that was opened last. During a rebuild it is closed, and keeps its head. */
  #records: RecordDatabase;
  #rebuilding: Promise<void> | undefined;
  readonly #copyInTurn = pLimit(1);
  #isClosing = false;

  private constructor(options: DiskChainOptions, range: StoredRange, records: RecordDatabase) {
    this.#options = options;
    this.range = range;
    this.#records = records;
  }

  /** `durableHeight`: the blocks below it are known to be durable. */
  static async open(options: DiskChainOptions, durableHeight: BlockNumber): Promise<DiskChain> {
    const { records, range } = await openRecords(options, { durableHeight });
    const chain = new DiskChain(options, range, records);
    // The last process may have ended while it deleted these.
    await options.files.removeBelow(range.oldest).catch(async (error) => {
      await chain.close();
      throw error;
    });
    // Starts a rebuild if the check finds damage. Other errors reach the callers that wait for it.
    chain.#use(({ checked }) => checked).catch(() => {});
    return chain;
  }

  get end(): Pick<Head, 'height' | 'hash' | 'timeMs'> {
    return this.#records.head;
  }

  /** Runs `action`, and runs it again if the database had to be rebuilt meanwhile. */
  async #use<T>(action: (records: RecordDatabase) => Promise<T>): Promise<T> {
    if (this.#rebuilding !== undefined) await this.#rebuilding;
    const records = this.#records;
    try {
      return await action(records);
    } catch (error) {
      this.#rebuildIfDamaged(records, error);
      await this.#rebuilding;
      return action(this.#records);
    }
  }

  /** Throws `error` unless it is explained by damage or by a rebuild. */
  #rebuildIfDamaged(records: RecordDatabase, error: unknown): void {
    if (this.#rebuilding !== undefined || records !== this.#records) return;
    if (!(error instanceof DamagedDatabaseError) || this.#isClosing) throw error;
    this.#rebuilding = this.#rebuild(error);
    this.#rebuilding.catch((cause) =>
      this.#options.onFatal(new Error('ledger database not rebuilt', { cause })),
    );
  }

  async #rebuild(damage: DamagedDatabaseError): Promise<void> {
    await this.#records.close();
    const { end, range } = this;
    const target = { range, durableHeight: end.height, end };
    this.#records = (await openRecords(this.#options, target, damage)).records;
    this.#rebuilding = undefined;
  }

  /** The values of the blocks [from, to); undefined for a block that is pruned or lost. */
  #values(from: BlockNumber, to: BlockNumber): Promise<(StoredBlockValue | undefined)[]> {
    return this.#use(async (records) =>
      (await records.blocks(from, to)).map((value, i) => {
        if (value === undefined && isStored(this.range, from + i))
          throw new DamagedDatabaseError(`the record of block ${from + i} is missing`);
        return value?.place && value;
      }),
    );
  }

  /** The records of the blocks [from, to); undefined for a block that is pruned or lost. */
  async records(from: BlockNumber, to: BlockNumber): Promise<(BlockRecord | undefined)[]> {
    return (await this.#values(from, to)).map((value) => value && toBlockRecord(value));
  }

  /** Blocks the event loop while it reads. Undefined if the hash is not known at present. */
  hashSync(number: BlockNumber): Digest | undefined {
    try {
      const value = this.#records.blockSync(number);
      if (value === undefined || value.place) return value?.hash;
      // The next block names a lost one. A liar could otherwise replace it by one that a restart has abandoned.
      const next = this.#records.blockSync(number + 1);
      return next?.place && next.previousHash;
    } catch (error) {
      this.#rebuildIfDamaged(this.#records, error);
      return undefined;
    }
  }

  /**
   * The entries of the blocks [from, to); undefined for one whose header or summary is damaged. The
   * blocks in them are not checked.
   */
  async entries(from: BlockNumber, to: BlockNumber): Promise<(Entry | undefined)[]> {
    return readEntries(this.#options.files, await this.#values(from, to));
  }

  /** The first entries of [from, to) that one read brings into `buffer`, as views; possibly none. */
  async entriesInto(from: BlockNumber, to: BlockNumber, buffer: Uint8Array) {
    const [first] = await this.#values(from, from + 1);
    if (first === undefined) return [];
    // The first block shows how many records are worth reading.
    const end = Math.min(to, from + Math.ceil((2 * buffer.length) / first.place.length));
    return readEntriesInto(this.#options.files, await this.#values(from, end), buffer);
  }

  /** The short envelope IDs of each of the blocks [from, to); undefined where they are lost. */
  async shortIds(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]> {
    return readShortIds(this.#options, await this.#values(from, to));
  }

  /** A config block from the database; undefined for other blocks. */
  configBlock(number: BlockNumber): Promise<Uint8Array | undefined> {
    return this.#use((records) => records.configBlock(number));
  }

  numberOf(hash: Digest): Promise<BlockNumber | undefined> {
    return this.#use(async (records) => {
      const number = await records.numberOf(hash);
      if (number === undefined) await records.checked;
      return number;
    });
  }

  /** Blocks from `from` on that stand in one of these lists, in any order: at least the first `count`. */
  listedBlocks(lists: readonly string[], from: BlockNumber, count: number): Promise<BlockNumber[]> {
    return this.#use(async (records) => {
      await records.checked;
      return (
        await Promise.all(lists.map((list) => records.listedBlocks(list, from, count)))
      ).flat();
    });
  }

  /** Appends blocks. They are durable when the promise resolves, and must not change before. */
  async append(entries: readonly Entry[]): Promise<void> {
    const placed = await this.#options.files.append(entries);
    // One sync for each segment bounds what the next start must read after a power failure.
    await this.#use((records) => records.add(placed, placed[0]!.place.offset === 0));
  }

  /** Durably stores copies of blocks, which are read from then on and survive pruning. */
  storeCopies(entries: readonly Entry[]): Promise<void> {
    const { files } = this.#options;
    for (const { number } of entries) files.abandonSegmentOf(number);
    return this.#copyInTurn(async () => {
      const placed = await files.appendCopies(entries);
      await this.#use((records) => records.replace(placed, files.copiesBytes));
    });
  }

  pruningPoints(): Promise<PruningPoint[]> {
    return this.#options.files.pruningPoints();
  }

  /** Durably changes `range`. */
  async markPruned(range: StoredRange): Promise<void> {
    await writePruningMarks(this.#options.folder, range);
    this.range = range;
  }

  /** Deletes what is outside `range`. A chain that ends before it continues there. */
  async removePruned(): Promise<void> {
    // The files first: deleting records takes space, which a full disk does not have before.
    await this.#options.files.removeBelow(this.range.oldest);
    await this.#use((records) => records.prune(this.range));
    await this.#use((records) => records.reclaim());
  }

  /** Compares the marks on disk with `range`, and writes the missing ones again. */
  async checkMarks(): Promise<Damage[]> {
    const { folder } = this.#options;
    const names = new Set(await folder.list());
    const missing = markNamesOf(this.range).filter((name) => !names.has(name));
    if (missing.length > 0) await writePruningMarks(folder, this.range);
    return missing.map((name) => ({ subject: join(folder.path, name), why: 'it is missing' }));
  }

  /** Reads the whole database from the disk, and rebuilds it if it is damaged. */
  async checkDatabase(): Promise<Damage[]> {
    const subject = join(this.#options.folder.path, '..', fileNames.database);
    const found: Damage[] = [];
    await this.#use((records) =>
      records.check().catch((error) => {
        if (error instanceof DamagedDatabaseError) found.push({ subject, why: error.message });
        throw error;
      }),
    );
    return found;
  }

  /** Makes later reads open their files again. An open file can be read after it was deleted or replaced. */
  closeReadFiles(): Promise<void> {
    return this.#options.files.closeReadFiles();
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#copyInTurn(() => {});
    await this.#rebuilding?.catch(() => {}); // `onFatal` has the error.
    await this.#records.close().finally(() => this.#options.files.close());
  }
}
