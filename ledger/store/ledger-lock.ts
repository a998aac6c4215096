/**
 * The lock of LevelDB keeps a second process out of the whole ledger. Versions before stored format 9
 * lock `repaired/LOCK`, and their `restore` and `scrub` look there for a running orderer. So that name
 * is a second link to the lock file of the database.
 */
import { link, mkdir, rm, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Folder } from '../io/disk.ts';
import { fileNames, lockFiles } from './file-names.ts';
import { LockedLedgerError, openLevel } from './level-database.ts';

/** Call it while the database is open. A file system without links only lacks this protection. */
export async function linkLockFiles(ledger: Folder): Promise<void> {
  const [own, earlier] = lockFiles.map((name) => join(ledger.path, name)) as [string, string];
  await rm(earlier, { force: true });
  await link(own, earlier).catch(() => {});
}

/**
 * Takes the locks without opening the ledger: empty databases in `scratch` get the same lock files.
 * Returns a function that releases them; undefined if an orderer has one.
 */
export async function lockLedger(
  ledger: Folder,
  scratch: string,
): Promise<(() => Promise<void>) | undefined> {
  const databases: { close(): Promise<void> }[] = [];
  const unlock = async (): Promise<void> => {
    for (const database of databases) await database.close();
  };
  try {
    for (const name of [fileNames.database, fileNames.repaired]) {
      if ((await ledger.folder(name).list()).length === 0) continue;
      const folder = join(scratch, `lock-${name}`);
      await mkdir(folder, { recursive: true });
      await symlink(resolve(ledger.path, name, 'LOCK'), join(folder, 'LOCK'));
      databases.push(await openLevel(folder, 'utf8'));
    }
    return unlock;
  } catch (error) {
    await unlock();
    if (error instanceof LockedLedgerError) return undefined;
    throw error;
  }
}
