/**
 * The lock of LevelDB keeps a second process out of the whole ledger. Versions before stored format 9
 * lock `repaired/LOCK`, and their `restore` and `scrub` look there for a running orderer. So that name
 * is a second link to the lock file of the database.
 *
 * A pruned database is closed and opened again from time to time, which releases its lock for a moment.
 * Its process holds a second lock meanwhile, and whoever takes the first one checks that second one.
 */
import { link, mkdir, rm, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Folder } from '../../base/io/disk.ts';
import { fileNames, lockFiles } from './file-names.ts';
import { LockedLedgerError, openLevel } from './level-database.ts';

/** Returns the function that releases it. Rejects with a `LockedLedgerError` if it is taken. */
export async function takeSecondLock(ledger: Folder): Promise<() => Promise<void>> {
  const scratch = ledger.folder(fileNames.reopening);
  // Only the lock file is needed, and the others may be damaged.
  for (const name of await scratch.list()) if (name !== 'LOCK') await scratch.remove(name);
  const database = await openLevel(scratch.path, 'utf8');
  return () => database.close();
}

/** Call it when the database is open. Rejects with a `LockedLedgerError` if the ledger is in use. */
export async function completeLock(ledger: Folder): Promise<void> {
  // Another process may be reopening its database right now. It then holds the second lock, and this call rejects.
  if ((await ledger.list()).includes(fileNames.reopening)) {
    const release = await takeSecondLock(ledger);
    await release();
  }
  const [own, earlier] = lockFiles.map((name) => join(ledger.path, name)) as [string, string];
  await rm(earlier, { force: true });
  // A file system without links only lacks this protection.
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
    for (const name of [fileNames.database, fileNames.repaired, fileNames.reopening]) {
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
