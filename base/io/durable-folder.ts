/**
 * Makes files durable that were written once and are needed for ever, such as keys, block 0 and a
 * restored backup. Otherwise a power failure within the next half minute leaves them empty.
 */
import { fsync } from 'node:fs';
import { lstat, open, readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

/** Number of files that are open at a time. */
const openFilesMax = 16;

/** Makes a file or folder durable: its contents, its name, and the folders above it. */
export async function makeDurable(path: string): Promise<void> {
  await syncTree(path);
  for (let folder = resolve(path); folder !== dirname(folder); ) {
    folder = dirname(folder);
    await syncOwnEntry(folder);
  }
}

async function syncTree(path: string): Promise<void> {
  const entry = await lstat(path);
  if (entry.isDirectory()) {
    const names = (await readdir(path).catch(ignoreForeign)) ?? [];
    for (let first = 0; first < names.length; first += openFilesMax) {
      const group = names.slice(first, first + openFilesMax);
      await Promise.all(group.map((name) => syncTree(join(path, name))));
    }
  }
  if (entry.isDirectory() || entry.isFile()) await syncOwnEntry(path);
}

/** This program has not created what its user cannot read, such as `lost+found` in a volume, and does not need it. */
function ignoreForeign(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'EACCES') throw error;
}

const syncOwnEntry = (path: string): Promise<void> => syncEntry(path).catch(ignoreForeign);

/** Syncs one file, or the names in one folder. */
export async function syncEntry(path: string): Promise<void> {
  const file = await open(path, 'r');
  try {
    await syncFile(file.fd);
  } finally {
    await file.close();
  }
}

/** Ignores EINVAL: some file systems cannot sync a folder. */
export function syncFile(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fsync(fd, (error) => (error && error.code !== 'EINVAL' ? reject(error) : resolve()));
  });
}
