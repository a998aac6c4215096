/**
 * Creates the folder of a network or of an orderer, with all of its files or not at all. They are made in a folder
 * beside it, which is then renamed. The root of a volume cannot be replaced, so there they are made in a folder inside
 * it, and moved up.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { chmod, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import {
  createWholeFolder,
  type FolderOptions,
  renameDurably,
  syncEntry,
} from '../../base/io/durable-folder.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { withLock } from './processes.ts';
import { unfinishedPrefix } from './unfinished-command.ts';

/** A new ext4 volume has this folder, and still counts as empty. Only root may read it. */
export const volumeEntry = 'lost+found';

const innerName = `${unfinishedPrefix}.init`;
/** Begins the name of the last file, from when all files are made until the others have left the inner folder. */
const completePrefix = `${innerName}.`;

export const isVolumeRoot = (folder: string): boolean =>
  existsSync(join(folder, volumeEntry)) ||
  (existsSync(folder) && statSync(folder).dev !== statSync(dirname(folder)).dev);

export const listNames = (folder: string): string[] =>
  existsSync(folder) ? readdirSync(folder).sort() : [];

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

/** Calls `create` with a temporary folder. `findNetwork` returns a value if `home` contains a network already. */
export function createHome(
  home: string,
  findNetwork: (home: string) => unknown,
  create: (folder: string) => Promise<void>,
): Promise<void> {
  return withLock(`init ${home}`, async () => {
    if (findNetwork(home)) throw new Failure('failed', `${home} already contains a network.`);
    const names = attempt(() => listContent(home)) ?? [];
    if (names.length > 0 && isBeingMoved(home)) {
      console.error(`An interrupted command had created the network in ${home}, with its options.`);
      return finishFolder(home);
    }
    if (names.length > 0) {
      const advice = names.some((name) => name.startsWith(unfinishedPrefix))
        ? ' If `verbatim server restore` was interrupted there, repeat it.'
        : '';
      throw new Failure(
        'configuration',
        `${home} contains other files. Set VERBATIM_HOME to an empty folder.${advice}`,
      );
    }
    if (home.split('/').includes('~')) {
      throw new Failure(
        'configuration',
        `VERBATIM_HOME has a ~, which only a shell replaces. Write the whole path of your home folder instead of it.`,
      );
    }
    const fill = (folder: string) => makeFolder(folder).then(() => create(folder));
    const findNetworkFile = (folder: string) =>
      readdirSync(folder).find((name) => name.endsWith('network.json'))!;
    try {
      await createFolderOrVolume(home, fill, findNetworkFile);
    } catch (error) {
      throw describe(home, error);
    }
  });
}

/**
 * Creates a folder and those above it. Node's recursive `mkdir` never ends on a file system that
 * responds with ENOENT, such as `/proc`.
 */
export async function makeFolder(folder: string): Promise<void> {
  if (existsSync(folder)) return;
  await makeFolder(dirname(folder));
  await mkdir(folder, { mode: 0o700 });
}

function describe(home: string, error: unknown): unknown {
  const code = errorCode(error) ?? '';
  if (code === 'EBUSY') {
    return new Failure('configuration', `${home} is a mount point. Use a folder inside it.`);
  }
  if (['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'ENOENT'].includes(code)) {
    return new Failure(
      'configuration',
      `This user cannot create ${home}. Set VERBATIM_HOME to a folder that can be created.`,
    );
  }
  if (code !== 'ENOSPC') return error;
  return new Failure(
    'configuration',
    `The disk is full. The network in ${home} could not be created.`,
  );
}
