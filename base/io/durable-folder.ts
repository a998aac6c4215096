/**
 * Makes files durable that were written once and are needed for ever, such as keys, block 0 and a
 * restored backup. Otherwise a power failure within the next half minute leaves them empty.
 */
import { existsSync, fsync } from 'node:fs';
import { lstat, open, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

/** Number of files that are open at a time. */
const openFilesMax = 16;

export type FolderOptions = {
  /** Where the files are made. It must be on the same file system. Default: the folder with the ending `.new`. */
  readonly unfinished?: string;
  /** The name of a file that is never removed if `unfinished` has it before the call. */
  readonly kept?: string;
  /** Runs when the files are durable. It may still refuse them, or move an earlier folder away. */
  readonly onDurable?: (unfinished: string) => Promise<void>;
  /** Takes the place of the rename, where a folder cannot be replaced. If it rejects, the files are removed. */
  readonly commit?: () => Promise<void>;
};

/**
 * Creates a folder with all of its files or not at all, even if the power fails. `fill` makes the folder and its files
 * under another name. What a failed call has made is removed at once, and what a killed one has made by the next call.
 */
export async function createWholeFolder(
  folder: string,
  fill: (unfinished: string) => Promise<void>,
  { unfinished = `${folder}.new`, kept, onDurable, commit }: FolderOptions = {},
): Promise<void> {
  const hasKept = kept !== undefined && existsSync(join(unfinished, kept));
  async function clear(): Promise<void> {
    if (!hasKept) return rm(unfinished, { recursive: true, force: true });
    for (const name of await readdir(unfinished))
      if (name !== kept) await rm(join(unfinished, name), { recursive: true });
  }
  await clear();
  try {
    await fill(unfinished);
    await makeDurable(unfinished);
    await onDurable?.(unfinished);
    await (commit ? commit() : renameDurably(unfinished, folder));
  } catch (error) {
    await clear().catch(() => {}); // `error` is the one to report
    throw error;
  }
}

/** Renames a file or folder, and syncs the folders that have its new and its old name. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) await syncEntry(folder);
}

/** Makes a file or folder durable: its contents, its name, and the folders above it. */
export async function makeDurable(path: string): Promise<void> {
  await syncTree(path);
  for (let folder = resolve(path); folder !== dirname(folder);) {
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
