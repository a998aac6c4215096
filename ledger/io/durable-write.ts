/** Writes a small file so that a power failure leaves its old content or its new one. */
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncEntry, syncFile } from './durable-folder.ts';

export type Owner = { readonly uid: number; readonly gid: number };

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
  // A symbolic link stays, and its target is replaced.
  const target = isNew ? path : await realpath(path).catch(() => path);
  if (isNew) {
    await writeNewFile(target, content, mode, findOwner?.(dirname(target)));
  } else {
    const previous = await stat(target).catch(() => undefined);
    await rm(`${target}.new`, { force: true });
    const owner = (process.geteuid?.() === 0 && previous) || findOwner?.(dirname(target));
    await writeNewFile(`${target}.new`, content, (previous?.mode ?? mode) & 0o777, owner);
    await rename(`${target}.new`, target);
  }
  await syncEntry(dirname(target));
}

async function writeNewFile(
  path: string,
  content: string | Uint8Array,
  mode: number,
  owner: Owner | undefined,
) {
  const file = await open(path, 'wx', mode);
  try {
    // Root of a container, or of a network file system, may not give files away.
    if (owner !== undefined) await file.chown(owner.uid, owner.gid).catch(() => {});
    await file.writeFile(content);
    await syncFile(file.fd);
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}
