/** Creates the folder of a network, with all of its files or not at all. */
import { existsSync, readdirSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { withLock } from './processes.ts';
import { unfinishedPrefix } from './unfinished-command.ts';
import { createFolderOrVolume, finishFolder, isBeingMoved, listContent } from './volume-root.ts';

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
