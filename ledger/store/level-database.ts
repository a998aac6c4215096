/**
 * Opens LevelDB, and tells its damage from other errors. A damaged database is never repaired: the
 * store deletes it, and builds it again from the files of blocks.
 */

import { Level } from 'level';
import pLimit from 'p-limit';
import { checkDisk, type Folder, isDamageError, readFileSize } from '../../base/io/disk.ts';
import { findDamagedParts, isTable, readTable } from './level-tables.ts';
import { type Change, DamagedDatabaseError } from './record-keys.ts';

/**
 * A process may have many idle channels, so the buffers are small. Tables are mapped into memory and
 * need no cache. LevelDB does not accept fewer than 74 files, of which 64 are tables. Hashes and signatures
 * do not compress well.
 */
const levelOptions = {
  compression: false,
  writeBufferSize: 1 << 20,
  cacheSize: 64 << 10,
  maxOpenFiles: 74,
} as const;

/** Up to about 64 MiB are checked before the database is opened, and the others in the background. */
const tablesCheckedFirst = 32;
/**
 * Exists during that background check. If a process leaves it behind, a damaged table may have made
 * LevelDB abort, so the next one checks all tables first.
 */
const checkingFile = 'CHECKING';

/**
 * LevelDB adds lines to `LOG` and to its manifest for each table that it writes, and begins new files only
 * when it is opened. So a pruned database is opened again when they have this size. A new manifest has
 * about 150 bytes for each table.
 */
const historyBytesMax = { base: 1 << 20, perTable: 1 << 10 } as const;

/** Takes a lock that keeps other processes out. Returns the function that releases it. */
type TakeLock = () => Promise<() => Promise<void>>;

/** A method that is missing in the shared type, too. */
type CompactingLevel = Level<string, string> & {
  compactRange(from: string, to: string): Promise<void>;
};

/** In Node, `Level` is a `ClassicLevel`, whose static methods are missing in the shared type. */
const { destroy, repair } = Level as unknown as Record<
  'destroy' | 'repair',
  (path: string) => Promise<void>
>;

/** Creates the database if it is missing. `isRepaired`: lets LevelDB salvage its files first. */
export async function openLevel<T>(
  path: string,
  encoding: 'utf8' | 'view',
  isRepaired = false,
): Promise<Level<T, T>> {
  if (isRepaired) await repair(path).catch(rethrowFromOpen);
  const options = { ...levelOptions, keyEncoding: encoding, valueEncoding: encoding };
  const level = new Level<T, T>(path, options);
  await level.open().catch(rethrowFromOpen);
  return level;
}

/**
 * See `OpenDatabase`. Rejects with a `DamagedDatabaseError` if the files are damaged. The lock of
 * `takeLock` is held while the database is opened again.
 */
export async function openLevelDatabase(
  folder: Folder,
  isCleared: boolean,
  takeLock: TakeLock,
): Promise<KeyValueDatabase> {
  if (isCleared) {
    await folder.make();
    // If the whole disk fails, nothing is damaged.
    await checkDisk(folder);
    await destroy(folder.path).catch(rethrowFromOpen);
  }
  const names = await folder.list();
  // The newest first: LevelDB merges these soonest, and would give their damage new checksums.
  const tables = names
    .filter(isTable)
    .sort((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10));
  const later = names.includes(checkingFile) ? [] : tables.splice(tablesCheckedFirst);
  for (const name of tables) await checkTable(folder, name);
  if (later.length > 0) await (await folder.open(checkingFile, 'w+')).close();
  return new LevelDatabase(await openLevel(folder.path, 'utf8'), folder, later, takeLock);
}

async function checkTable(folder: Folder, name: string): Promise<void> {
  if ((await findDamagedParts(await readTable(folder, name))).length > 0)
    throw new DamagedDatabaseError(`the table ${name} has a wrong checksum`);
}

/** Tests of interrupted writes replace the database by one in memory. */
export type KeyValueDatabase = Pick<LevelDatabase, keyof LevelDatabase>;
/** `isCleared`: deletes the contents first. */
export type OpenDatabase = (isCleared: boolean) => Promise<KeyValueDatabase>;

/** Each method may throw a `DamagedDatabaseError`, and may also return wrong values without an error. */
class LevelDatabase {
  /** Settles when the files have been checked for damage that hides keys. */
  readonly checked: Promise<void>;
  readonly #folder: Folder;
  readonly #takeLock: TakeLock;
  #level: Level<string, string>;
  /** The reads and writes under way. */
  readonly #calls = new Set<Promise<unknown>>();
  /** Calls wait for it. If it fails, it stays, and they get its error. */
  #reopening: Promise<void> | undefined;
  readonly #reopenings = pLimit(1);
  #releaseLock: (() => Promise<void>) | undefined;
  #isChecked = false;
  #isClosing = false;

  constructor(
    level: Level<string, string>,
    folder: Folder,
    uncheckedTables: readonly string[],
    takeLock: TakeLock,
  ) {
    this.#level = level;
    this.#folder = folder;
    this.#takeLock = takeLock;
    this.checked = this.#checkTables(folder, uncheckedTables);
    this.checked.catch(() => {}); // Its users get the error.
  }

  async #checkTables(folder: Folder, names: readonly string[]): Promise<void> {
    for (const name of names) if (!this.#isClosing) await checkTable(folder, name);
    await folder.remove(checkingFile);
    this.#isChecked = true;
  }

  async #call<Result>(action: () => Promise<Result>): Promise<Result> {
    while (this.#reopening !== undefined) await this.#reopening;
    const call = action();
    this.#calls.add(call);
    return call.catch(rethrow).finally(() => this.#calls.delete(call));
  }

  getMany(keys: readonly string[]): Promise<(string | undefined)[]> {
    return this.#call(() => this.#level.getMany(keys as string[]));
  }

  /** Blocks the event loop while it reads. May find nothing while `reclaim` runs. */
  getSync(key: string): string | undefined {
    if (this.#reopening !== undefined) return undefined;
    try {
      return this.#level.getSync(key);
    } catch (error) {
      return rethrow(error);
    }
  }

  /** The first `limit` keys in [from, to), with their values. */
  range(from: string, to: string, limit: number): Promise<[string, string][]> {
    return this.#call(() => this.#level.iterator({ gte: from, lt: to, limit }).all());
  }

  /** Applies all changes or none. Unless `isSynced`, a power failure may undo them. */
  write(changes: readonly Change[], isSynced: boolean): Promise<void> {
    return this.#call(() => {
      // A chained batch takes half the time of an array.
      const batch = this.#level.batch();
      for (const { key, value } of changes) {
        if (value === undefined) batch.del(key);
        else batch.put(key, value);
      }
      return batch.write({ sync: isSynced });
    });
  }

  /** Frees the disk space of the deleted keys in [from, to). One call at a time. */
  async reclaim(from: string, to: string): Promise<void> {
    // A compaction would give new checksums to the damage in unchecked tables. The next call makes up for it.
    if (!this.#isChecked) return;
    await this.#call(() => (this.#level as CompactingLevel).compactRange(from, to));
    if (await hasLongHistory(this.#folder)) await this.#reopenings(() => this.#reopenUnderLock());
  }

  /** Verifies the checksums of the files, and forgets all that only the memory has. LevelDB reads its log and its manifest only when it is opened. */
  async readFilesAgain(): Promise<void> {
    await this.checked;
    for (const name of (await this.#folder.list()).filter(isTable))
      if (!this.#isClosing) await checkTable(this.#folder, name);
    await this.#reopenings(() => this.#reopenUnderLock());
  }

  /** Call through `#reopenings`. */
  async #reopenUnderLock(): Promise<void> {
    await this.#reopening; // rejects if an earlier one has failed
    if (this.#isClosing) return;
    this.#releaseLock = await this.#takeLock();
    if (!this.#isClosing) {
      this.#reopening = this.#reopen();
      await this.#reopening;
    }
    await this.#releaseLock();
    await this.#folder.remove('LOG.old');
  }

  async #reopen(): Promise<void> {
    await Promise.allSettled(this.#calls);
    await this.#level.close();
    this.#level = await openLevel(this.#folder.path, 'utf8');
    this.#reopening = undefined;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.checked.catch(() => {});
    await this.#reopenings(() => {});
    await this.#level.close().finally(() => this.#releaseLock?.());
  }
}

async function hasLongHistory(folder: Folder): Promise<boolean> {
  const names = await folder.list();
  let bytes = 0;
  for (const name of names.filter((name) => name === 'LOG' || name.startsWith('MANIFEST')))
    bytes += (await readFileSize(folder, name)) ?? 0;
  return bytes > historyBytesMax.base + historyBytesMax.perTable * names.filter(isTable).length;
}

/** What LevelDB says if a file is missing or empty, or if stored bytes cannot be read. */
const damageMessage =
  /No such file|Invalid argument|Input\/output error|No data available|Bad message|Structure needs cleaning|Remote I\/O error/;

function causeOf(error: unknown): NodeJS.ErrnoException {
  return ((error as Error).cause ?? error) as NodeJS.ErrnoException;
}

/** Throws a `DamagedDatabaseError` if the files are the cause. */
function throwIfDamage(error: unknown): void {
  const cause = causeOf(error);
  if (
    cause.code === 'LEVEL_CORRUPTION' ||
    isDamageError(cause) ||
    damageMessage.test(cause.message)
  )
    throw new DamagedDatabaseError(cause.message);
}

function rethrow(error: unknown): never {
  throwIfDamage(error);
  throw error;
}

/** The ledger is in use by another process. */
export class LockedLedgerError extends Error {
  constructor() {
    super('the ledger cannot be opened: another process uses it');
  }
}

function rethrowFromOpen(error: unknown): never {
  const { code, message } = causeOf(error);
  if (/No locks available|not supported|not implemented/.test(message)) {
    throw new Error(
      'the ledger cannot be opened: its file system does not support locks, which keep a second process out: use a local disk, or mount it with locks',
    );
  }
  if (code === 'LEVEL_LOCKED') throw new LockedLedgerError();
  throwIfDamage(error);
  throw new Error(`the ledger cannot be opened: ${message}`);
}
