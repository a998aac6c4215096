/**
 * The block database on LevelDB, for repaired blocks and those that earlier versions stored. Keys
 * begin with the block number, so tables of a chain never overlap. Nothing is deleted.
 *
 *     block number, u64 big-endian · 0    common.Block
 *     block number, u64 big-endian · 1    its record (`record.ts`)
 *
 * LevelDB verifies almost nothing that it reads; the callers do (`block-integrity.ts`).
 */
import { Level } from 'level';
import { checkDisk, type Folder, isDamageError } from '../io/disk.ts';
import type { BlockNumber } from '../types.ts';
import type { BlockDatabase, NewRow, Row } from './block-database.ts';
import { zeroDamagedParts } from './level-table-repair.ts';
import { allBlocks, type ReadTrace } from './read-trace.ts';
import { validRecord } from './record.ts';

const blockKeySuffix = 0;
const recordKeySuffix = 1;

/**
 * Blocks do not compress well, and a large write buffer gives fewer and larger tables. Open tables
 * are mapped into memory; LevelDB does not accept fewer than 74 files.
 */
const levelOptions = {
  keyEncoding: 'view',
  valueEncoding: 'view',
  compression: false,
  writeBufferSize: 16 << 20,
  maxOpenFiles: 74,
} as const;

type Database = Level<Uint8Array, Uint8Array>;
/** In Node, `Level` is a `ClassicLevel`, whose `repair` is missing in the shared type. */
type RepairableLevel = { readonly repair: (path: string) => Promise<void> };

/**
 * Opens an existing database, or creates it if it is missing. If LevelDB cannot open the files, it
 * repairs them; if that fails, the folder is moved aside and an empty database created. Every such
 * event is added to `notes`.
 */
export async function openBlockDatabase(
  folder: Folder,
  name: string,
  reads: ReadTrace,
  notes: string[],
): Promise<BlockDatabase> {
  const databaseFolder = folder.folder(name);
  const { path } = databaseFolder;
  if ((await databaseFolder.list()).length === 0) {
    notes.push(`${path} is missing: created an empty database`);
    return createBlockDatabase(folder, name, reads);
  }
  let why: string;
  try {
    return new LevelBlockDatabase(await openChecked(databaseFolder, reads, notes), reads);
  } catch (error) {
    const isEmpty = /Invalid argument/.test(causeOf(error).message);
    if (isEmpty && (await removeEmptyTables(databaseFolder)))
      return openBlockDatabase(folder, name, reads, notes);
    why = corruptionMessage(error);
  }
  // If the whole disk fails, nothing is damaged.
  await checkDisk(folder);
  try {
    // The repair reads all tables, so damaged parts that make LevelDB abort the process must go
    // first.
    await zeroDamagedParts(databaseFolder, [allBlocks]);
    await (Level as unknown as RepairableLevel).repair(path);
    const database = new LevelBlockDatabase(await openChecked(databaseFolder, reads, notes), reads);
    notes.push(`${path} could not be opened (${why}): LevelDB repaired it`);
    return database;
  } catch (error) {
    corruptionMessage(error);
  }
  await (await createBlockDatabase(folder, `${name}.new`, reads)).close();
  await folder.remove(`${name}.aside`);
  await folder.rename(name, `${name}.aside`);
  await folder.rename(`${name}.new`, name);
  notes.push(
    `${path} could not be opened (${why}): moved it to ${name}.aside, created an empty database`,
  );
  return new LevelBlockDatabase(await openLevel(path, false), reads);
}

/**
 * Removes empty tables, which a failed disk may leave behind: LevelDB can repair a missing table,
 * but not an empty one. Returns false if there are none. The database must not be open, because
 * each new table is empty at first.
 */
async function removeEmptyTables(databaseFolder: Folder): Promise<boolean> {
  let hasRemoved = false;
  for (const name of (await databaseFolder.list()).filter((name) => name.endsWith('.ldb'))) {
    const file = await databaseFolder.open(name, 'r');
    const bytes = await file.size();
    await file.close();
    if (bytes > 0) continue;
    await databaseFolder.remove(name);
    hasRemoved = true;
  }
  return hasRemoved;
}

export async function createBlockDatabase(
  folder: Folder,
  name: string,
  reads: ReadTrace,
): Promise<BlockDatabase> {
  return new LevelBlockDatabase(await openLevel(folder.folder(name).path, true), reads);
}

async function openLevel(path: string, createIfMissing: boolean): Promise<Database> {
  const database: Database = new Level(path, { ...levelOptions, createIfMissing });
  await database.open();
  return database;
}

/** Opens the database and reads its last key, to check that it works. */
async function openChecked(
  databaseFolder: Folder,
  reads: ReadTrace,
  notes: string[],
): Promise<Database> {
  const { path } = databaseFolder;
  const zeroed = await zeroDamagedParts(databaseFolder, reads.interruptedReads);
  if (zeroed > 0) {
    notes.push(
      `${path}: zeroed ${zeroed} damaged parts that may have made LevelDB abort the last process`,
    );
  }
  // LevelDB may start merging tables as soon as it is open, and that may read any of them.
  reads.record(allBlocks);
  const database = await openLevel(path, false);
  try {
    await lastBlockNumber(database);
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

function causeOf(error: unknown): { readonly code?: string; readonly message: string } {
  const { cause = error } = error as { readonly cause?: unknown };
  return cause as Error;
}

/** What the system says if stored bytes cannot be read, as in `isDamageError`. */
const damageMessage =
  /Input\/output error|No data available|Bad message|Structure needs cleaning|Remote I\/O error/;

/**
 * The reason why the files are unusable. Throws if the cause is not the files (in use, disk full,
 * no permission).
 */
function corruptionMessage(error: unknown): string {
  const { code, message } = causeOf(error);
  const isUnreadable = isDamageError(causeOf(error)) || damageMessage.test(message);
  const isMissing = /No such file|does not exist/.test(message);
  if (code === 'LEVEL_CORRUPTION' || isUnreadable || isMissing) return message;
  const why = code === 'LEVEL_LOCKED' ? lockedMessage(message) : message;
  throw new Error(`the ledger cannot be opened: ${why}`);
}

function lockedMessage(message: string): string {
  return /No locks available|not supported|not implemented/.test(message)
    ? 'its file system does not support locks, which keep a second process out: use a local disk, or mount it with locks'
    : 'another process uses it';
}

function rowKey(number: BlockNumber, suffix: number): Uint8Array {
  const bytes = new Uint8Array(9);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(number));
  bytes[8] = suffix;
  return bytes;
}

async function lastBlockNumber(database: Database): Promise<BlockNumber | undefined> {
  const [last] = await database.keys({ reverse: true, limit: 1 }).all();
  return last && Number(new DataView(last.buffer, last.byteOffset).getBigUint64(0));
}

/** Turns read errors of the disk or the files into undefined; rethrows all others. */
function ignoreUnreadable(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'LEVEL_CORRUPTION' && error.code !== 'LEVEL_IO_ERROR') throw error;
}

class LevelBlockDatabase implements BlockDatabase {
  readonly #database: Database;
  readonly #reads: ReadTrace;

  constructor(database: Database, reads: ReadTrace) {
    this.#database = database;
    this.#reads = reads;
  }

  lastNumber(): Promise<BlockNumber | undefined> {
    return lastBlockNumber(this.#database);
  }

  async block(number: BlockNumber): Promise<Uint8Array | undefined> {
    const [bytes] = await this.#read(number, number + 1, blockKeySuffix);
    return bytes;
  }

  async rows(from: BlockNumber, to: BlockNumber): Promise<Row[]> {
    const found = await this.#read(from, to, blockKeySuffix, recordKeySuffix);
    return Array.from({ length: to - from }, (_, i) => ({
      bytes: found[2 * i],
      record: validRecord(from + i, found[2 * i + 1]),
    }));
  }

  async records(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]> {
    const records = await this.#read(from, to, recordKeySuffix);
    return records.map((record, i) => validRecord(from + i, record));
  }

  /**
   * Reads the rows with these suffixes, block by block. An unreadable row does not affect the
   * others.
   */
  async #read(
    from: BlockNumber,
    to: BlockNumber,
    ...suffixes: readonly number[]
  ): Promise<(Uint8Array | undefined)[]> {
    this.#reads.record({ from, to });
    const keys = Array.from({ length: to - from }, (_, i) =>
      suffixes.map((row) => rowKey(from + i, row)),
    );
    const allKeys = keys.flat();
    return (
      (await this.#database.getMany(allKeys).catch(ignoreUnreadable)) ??
      Promise.all(allKeys.map((key) => this.#database.get(key).catch(ignoreUnreadable)))
    );
  }

  recordSync(number: BlockNumber): Uint8Array | undefined {
    this.#reads.record({ from: number, to: number + 1 });
    try {
      return validRecord(number, this.#database.getSync(rowKey(number, recordKeySuffix)));
    } catch (error) {
      return ignoreUnreadable(error as Error);
    }
  }

  write(rows: readonly NewRow[]): Promise<void> {
    // An array, not a chained batch: that would keep its memory until the next garbage collection.
    const puts = rows.flatMap(({ number, bytes, record }) => [
      { type: 'put', key: rowKey(number, blockKeySuffix), value: bytes } as const,
      { type: 'put', key: rowKey(number, recordKeySuffix), value: record } as const,
    ]);
    return this.#database.batch(puts, { sync: true });
  }

  close(): Promise<void> {
    return this.#database.close();
  }
}
