/** Writes files that must survive a power failure once a command has reported them. */
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncEntry, syncFile } from '../../ledger/io/durable-folder.ts';
import { findOtherOwner, type Owner } from './orderer-folder.ts';

/**
 * Writes a file durably. A crash leaves the old content or the new one. With `isNew`, rejects with
 * `EEXIST` if the file exists. If root writes it, it keeps its owner, and a new file in the folder of
 * an orderer belongs to the orderer's user.
 */
export async function writeDurably(
  path: string,
  content: string | Uint8Array,
  { isNew = false, mode = 0o666 }: { readonly isNew?: boolean; readonly mode?: number } = {},
): Promise<void> {
  // A symbolic link stays, and its target is replaced.
  const target = isNew ? path : await realpath(path).catch(() => path);
  if (isNew) {
    await writeNewFile(target, content, mode, findOtherOwner(dirname(target)));
  } else {
    const previous = await stat(target).catch(() => undefined);
    await rm(`${target}.new`, { force: true });
    const owner = (process.geteuid?.() === 0 && previous) || findOtherOwner(dirname(target));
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
