/** Writes a small file so that a power failure leaves its old content or its new one. */
import { open, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncEntry, syncFile } from './durable-folder.ts';

export type Owner = { readonly uid: number; readonly gid: number };

type Content = Parameters<typeof writeFile>[1];

export type WriteOptions = {
  /** True if the write rejects with `EEXIST` when the file exists. */
  readonly isNew?: boolean;
  readonly mode?: number;
  /** The owner of a new file in this folder, if that is not the user of this process. */
  readonly findOwner?: (folder: string) => Owner | undefined;
};

/** If root replaces a file, it keeps its owner. */
export async function writeFileDurably(
  path: string,
  content: string | Uint8Array,
  { isNew = false, mode = 0o666, findOwner }: WriteOptions = {},
): Promise<void> {
  if (isNew) {
    await writeNewFile(path, content, mode, findOwner?.(dirname(path)));
    return syncEntry(dirname(path));
  }
  // A symbolic link stays, and its target is replaced.
  const target = await realpath(path).catch(() => path);
  const previous = await stat(target).catch(() => undefined);
  await rm(`${target}.new`, { force: true });
  const owner = (process.geteuid?.() === 0 && previous) || findOwner?.(dirname(target));
  await replaceFile(target, `${target}.new`, content, (previous?.mode ?? mode) & 0o777, owner);
}

/** The file has the path `unfinished`, which must not exist, until it is complete. */
export async function replaceFile(
  path: string,
  unfinished: string,
  content: Content,
  mode: number,
  owner?: Owner,
): Promise<void> {
  await writeNewFile(unfinished, content, mode, owner);
  await rename(unfinished, path).finally(() => rm(unfinished, { force: true }));
  await syncEntry(dirname(path));
}

async function writeNewFile(path: string, content: Content, mode: number, owner?: Owner) {
  const file = await open(path, 'wx', mode);
  try {
    // Root of a container, or of a network file system, may not give files away.
    if (owner !== undefined) await file.chown(owner.uid, owner.gid).catch(() => {});
    await writeFile(file, content);
    await syncFile(file.fd);
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}
