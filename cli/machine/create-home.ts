/** Creates the folder of a network, with all of its files or not at all. */
import { existsSync, statSync } from 'node:fs';
import { chmod, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeDurable, syncEntry } from '../../base/io/durable-folder.ts';
import { errorCode, Failure } from '../terminal/failure.ts';
import { withLock } from './processes.ts';
import { unfinishedPrefix } from './unfinished-command.ts';

/** A new ext4 volume has this folder, and still counts as empty. */
export const volumeEntry = 'lost+found';

/** In the root of a volume: the folder in which the network is created, and then its file until the others have left that folder. */
const innerName = `${unfinishedPrefix}.init`;
const completePrefix = `${innerName}.`;

/**
 * Calls `create` with a temporary folder next to `home`, and renames that folder. The root of a volume cannot be
 * replaced, so there the temporary folder is inside. `findNetwork` returns a value if `home` contains a network already.
 */
export function createHome(
  home: string,
  findNetwork: (home: string) => unknown,
  create: (folder: string) => Promise<void>,
): Promise<void> {
  return withLock(`init ${home}`, async () => {
    if (findNetwork(home)) throw new Failure('failed', `${home} already contains a network.`);
    const names = await readdir(home).catch((): string[] => []);
    if (names.some((name) => name.startsWith(completePrefix))) {
      console.error(`An interrupted command had created the network in ${home}, with its options.`);
      return moveIntoVolume(home);
    }
    if (names.some((name) => name !== volumeEntry && name !== innerName)) {
      const advice = names.some((name) => name.startsWith(unfinishedPrefix))
        ? ' If `verbatim restore` was interrupted there, repeat it.'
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
    const isVolume = names.length > 0 || isMountPoint(home);
    const unfinished = isVolume ? join(home, innerName) : `${home}.unfinished`;
    try {
      await rm(unfinished, { recursive: true, force: true });
      await makeFolder(unfinished);
      await create(unfinished);
      await makeDurable(unfinished);
      await (isVolume ? markComplete(home) : rename(unfinished, home));
    } catch (error) {
      await rm(unfinished, { recursive: true, force: true }).catch(() => {}); // `error` is the one to report
      throw describe(home, error);
    }
    await (isVolume ? moveIntoVolume(home) : syncEntry(dirname(home)));
  });
}

const isMountPoint = (folder: string): boolean =>
  existsSync(folder) && statSync(folder).dev !== statSync(dirname(folder)).dev;

async function markComplete(home: string): Promise<void> {
  const inner = join(home, innerName);
  const name = (await readdir(inner)).find((each) => each.endsWith('network.json'))!;
  await rename(join(inner, name), join(home, `${completePrefix}${name}`));
}

/** The file of the network gets its name last, so no command finds a network that lacks something. */
async function moveIntoVolume(home: string): Promise<void> {
  const inner = join(home, innerName);
  await syncEntry(home);
  // The root of a volume may belong to another user, who has then chosen its rights.
  await chmod(home, 0o700).catch(() => {});
  for (const name of existsSync(inner) ? await readdir(inner) : [])
    await rename(join(inner, name), join(home, name));
  await rm(inner, { recursive: true, force: true });
  await syncEntry(home);
  const marked = (await readdir(home)).find((name) => name.startsWith(completePrefix))!;
  await rename(join(home, marked), join(home, marked.slice(completePrefix.length)));
  await syncEntry(home);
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
