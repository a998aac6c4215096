/**
 * Opens LevelDB, and tells its damage from other errors. A damaged database is never repaired: the
 * store deletes it, and builds it again from the files of blocks.
 */
import { Level } from 'level';
import { checkDisk, type Folder, isDamageError } from '../io/disk.ts';
import { type Change, DamagedDatabaseError, type KeyValueDatabase } from './key-value-database.ts';
import { findDamagedParts, isTable, readTable } from './level-tables.ts';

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

/** See `OpenDatabase`. Rejects with a `DamagedDatabaseError` if the files are damaged. */
export async function openLevelDatabase(
  folder: Folder,
  isCleared: boolean,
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
  return new LevelDatabase(await openLevel(folder.path, 'utf8'), folder, later);
}

async function checkTable(folder: Folder, name: string): Promise<void> {
  if ((await findDamagedParts(await readTable(folder, name))).length > 0)
    throw new DamagedDatabaseError(`the table ${name} has a wrong checksum`);
}

class LevelDatabase implements KeyValueDatabase {
  readonly checked: Promise<void>;
  readonly #level: Level<string, string>;
  #isClosing = false;

  constructor(level: Level<string, string>, folder: Folder, uncheckedTables: readonly string[]) {
    this.#level = level;
    this.checked = this.#checkTables(folder, uncheckedTables);
    this.checked.catch(() => {}); // Its users get the error.
  }

  async #checkTables(folder: Folder, names: readonly string[]): Promise<void> {
    for (const name of names) if (!this.#isClosing) await checkTable(folder, name);
    await folder.remove(checkingFile);
  }

  getMany(keys: readonly string[]): Promise<(string | undefined)[]> {
    return this.#level.getMany(keys as string[]).catch(rethrow);
  }

  getSync(key: string): string | undefined {
    try {
      return this.#level.getSync(key);
    } catch (error) {
      return rethrow(error);
    }
  }

  range(from: string, to: string, limit: number): Promise<[string, string][]> {
    return this.#level.iterator({ gte: from, lt: to, limit }).all().catch(rethrow);
  }

  write(changes: readonly Change[], isSynced: boolean): Promise<void> {
    // A chained batch takes half the time of an array.
    const batch = this.#level.batch();
    for (const { key, value } of changes) {
      if (value === undefined) batch.del(key);
      else batch.put(key, value);
    }
    return batch.write({ sync: isSynced }).catch(rethrow);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.checked.catch(() => {});
    await this.#level.close();
  }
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
