/** Writes a small file so that a power failure leaves its old content or its new one. */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { link, open, readdir, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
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

/** The longest name that file systems take. */
const nameBytesMax = 255;

/** A channel's name leaves room for six more bytes only. A name that would be too long is shortened, and stays unique. */
export function withEnding(path: string, ending: string): string {
  const name = basename(path);
  if (Buffer.byteLength(name + ending) <= nameBytesMax) return path + ending;
  const digest = createHash('sha256').update(name).digest().toString('hex', 0, 16);
  return join(dirname(path), `${[...name].slice(0, 40).join('')}~${digest}${ending}`);
}

/** If root replaces a file, it keeps its owner. */
export async function writeFileDurably(
  path: string,
  content: string | Uint8Array,
  { isNew = false, mode = 0o666, findOwner }: WriteOptions = {},
): Promise<void> {
  if (isNew) {
    await createFile(path, content, mode, findOwner?.(dirname(path)));
    return syncEntry(dirname(path));
  }
  // A symbolic link stays, and its target is replaced.
  const target = await realpath(path).catch(() => path);
  const previous = await stat(target).catch(() => undefined);
  const unfinished = withEnding(target, '.new');
  await rm(unfinished, { force: true });
  const owner = (process.geteuid?.() === 0 && previous) || findOwner?.(dirname(target));
  await writeNewFile(unfinished, content, (previous?.mode ?? mode) & 0o777, owner);
  await rename(unfinished, target).finally(() => rm(unfinished, { force: true }));
  await syncEntry(dirname(target));
}

/** Replaces a file that other processes may write at the same time. */
export async function replaceFile(path: string, content: Content, mode: number): Promise<void> {
  const unfinished = nameUnfinished(path);
  await writeNewFile(unfinished, content, mode);
  try {
    await rename(unfinished, path);
  } catch (error) {
    // Another process has finished first, and has removed this copy. Its write counts as the later one.
    const isOvertaken = (error as NodeJS.ErrnoException).code === 'ENOENT' && existsSync(path);
    if (!isOvertaken) throw error;
  } finally {
    await rm(unfinished, { force: true });
  }
  await removeUnfinished(path);
  await syncEntry(dirname(path));
}

/** A name for the file until it is complete, which no other process uses. */
export const nameUnfinished = (path: string): string =>
  withEnding(path, `.${randomBytes(6).toString('hex')}.unfinished`);

/** Earlier versions have also used a UUID, with or without the last word. */
const unfinishedEnding = /\.([\da-f-]+\.unfinished|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12})$/;

/** Removes the incomplete copies of this file that killed processes have left, as far as this user may. */
export async function removeUnfinished(path: string): Promise<void> {
  for (const name of await readdir(dirname(path)).catch(() => [])) {
    const [ending] = unfinishedEnding.exec(name) ?? [];
    if (ending !== undefined) await rm(withEnding(path, ending)).catch(() => {});
  }
}

/** The file gets its name when it is complete. Unlike a rename, a link never replaces another file. */
async function createFile(path: string, content: Content, mode: number, owner?: Owner) {
  const unfinished = nameUnfinished(path);
  try {
    await writeNewFile(unfinished, content, mode, owner);
    await link(unfinished, path);
  } catch {
    // This succeeds on a file system without links. Otherwise it fails too, with the cause and the right path.
    await writeNewFile(path, content, mode, owner);
  } finally {
    await rm(unfinished).catch(() => {});
    await removeUnfinished(path);
  }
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
