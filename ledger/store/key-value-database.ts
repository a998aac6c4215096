/** What the store needs of LevelDB. Tests of interrupted writes replace it by a database in memory. */

/** The database has lost or changed data, and must be rebuilt. */
export class DamagedDatabaseError extends Error {}

/** A change without a value deletes the key. */
export type Change = { readonly key: string; readonly value?: string };

/** Each method may throw a `DamagedDatabaseError`, and may also return wrong values without an error. */
export interface KeyValueDatabase {
  /** Settles when the files have been checked for damage that hides keys. */
  readonly checked: Promise<void>;
  getMany(keys: readonly string[]): Promise<readonly (string | undefined)[]>;
  /** Blocks the event loop while it reads. May find nothing while `reclaim` runs. */
  getSync(key: string): string | undefined;
  /** The first `limit` keys in [from, to), with their values. */
  range(from: string, to: string, limit: number): Promise<readonly (readonly [string, string])[]>;
  /** Applies all changes or none. Unless `isSynced`, a power failure may undo them. */
  write(changes: readonly Change[], isSynced: boolean): Promise<void>;
  /** Frees the disk space of the deleted keys in [from, to). One call at a time. */
  reclaim(from: string, to: string): Promise<void>;
  /** Verifies the checksums of the files, and forgets all that only the memory has. */
  readFilesAgain(): Promise<void>;
  close(): Promise<void>;
}

/** `isCleared`: deletes the contents first. */
export type OpenDatabase = (isCleared: boolean) => Promise<KeyValueDatabase>;
