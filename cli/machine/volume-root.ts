/**
 * Gives a new folder all of its files, or none. They are made in a folder beside it, which is then renamed. The root
 * of a volume cannot be replaced, so there they are made in a folder inside it, and moved up.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { chmod, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  createWholeFolder,
  type FolderOptions,
  renameDurably,
  syncEntry,
} from '../../base/io/durable-folder.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { unfinishedPrefix } from './unfinished-command.ts';

/** A new ext4 volume has this folder, and still counts as empty. Only root may read it. */
export const volumeEntry = 'lost+found';

const innerName = `${unfinishedPrefix}.init`;
/** Begins the name of the last file, from when all files are made until the others have left the inner folder. */
const completePrefix = `${innerName}.`;

export const isVolumeRoot = (folder: string): boolean =>
  existsSync(join(folder, volumeEntry)) ||
  (existsSync(folder) && statSync(folder).dev !== statSync(dirname(folder)).dev);

const listNames = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder) : []);

/** The names in a folder, without those that a new volume or an incomplete creation has. */
export const listContent = (folder: string): string[] =>
  listNames(folder).filter((name) => name !== volumeEntry && name !== innerName);

/**
 * Like `createWholeFolder`, also for the root of a volume. `findLastName` gets the folder with the new files, and
 * returns the name of the one by which commands recognise the folder.
 */
export async function createFolderOrVolume(
  folder: string,
  fill: (unfinished: string) => Promise<void>,
  findLastName: (unfinished: string) => string,
  options?: Pick<FolderOptions, 'kept' | 'onDurable'>,
): Promise<void> {
  const inner = join(folder, innerName);
  if (!isVolumeRoot(folder) && !existsSync(inner))
    return createWholeFolder(folder, fill, { ...options, unfinished: `${folder}.unfinished` });
  // After this step the files count as made, even if the command is killed.
  function commit(): Promise<void> {
    const lastName = findLastName(inner);
    return rename(join(inner, lastName), join(folder, completePrefix + lastName));
  }
  await createWholeFolder(folder, fill, { ...options, unfinished: inner, commit });
  await finishFolder(folder);
}

const findLastFile = (folder: string): string | undefined =>
  listNames(folder).find((name) => name.startsWith(completePrefix));

/** True if a command was interrupted while it moved the files up. `finishFolder` moves the rest. */
export const isBeingMoved = (folder: string): boolean => findLastFile(folder) !== undefined;

/** The last file gets its name at the end, so no command finds a folder that lacks something. */
export async function finishFolder(folder: string): Promise<void> {
  const [inner, lastFile] = [join(folder, innerName), findLastFile(folder)!];
  await syncEntry(folder);
  // The root of a volume may belong to another user, who has then chosen its rights. Some file systems have no rights.
  await chmod(folder, 0o700).catch((error) => {
    if (!['EPERM', 'ENOTSUP'].includes(errorCode(error) ?? '')) throw error;
  });
  for (const name of listNames(inner)) await rename(join(inner, name), join(folder, name));
  await rm(inner, { recursive: true, force: true });
  await syncEntry(folder);
  await renameDurably(join(folder, lastFile), join(folder, lastFile.slice(completePrefix.length)));
}
