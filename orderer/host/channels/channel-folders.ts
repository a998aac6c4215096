/**
 * The folders of channels: `<parent>/<channel>/` with block 0, ledger and journal. A folder is built
 * and deleted under another name, so after a power cut a channel is either complete or absent.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ParticipationError } from '../../../api/port.ts';
import { diskFolder } from '../../../base/io/disk.ts';
import { createWholeFolder, renameDurably } from '../../../base/io/durable-folder.ts';
import { channelNameError } from '../../../ledger/fabric/config-map.ts';
import { createStore } from '../../../ledger/store/disk-store.ts';
import { createJournal } from '../../journal/disk-journal.ts';
import type { JournalLocation } from '../../journal/journal-options.ts';
import { createIncarnation } from '../../recovery/incarnation.ts';
import { oneOfMany } from './open-storage.ts';

export const genesisFile = 'genesis.block';

/** How the names of folders begin that are being created or deleted. No channel has such a name. */
const unfinished = '.unfinished';
const deleted = '.deleted';

/**
 * Creates the folder of a channel, with these files. `journalOwner`: undefined if this orderer may have
 * voted in the channel before. It then has no journal, and does not vote until a new epoch begins.
 */
export async function createChannelFolder(
  parent: string,
  channel: string,
  files: Readonly<Record<string, Uint8Array>>,
  journalOwner: Pick<JournalLocation, 'orderer' | 'genesis'> | undefined,
): Promise<string> {
  const folder = join(parent, channel);
  // An empty folder is replaced.
  if ((await listFolder(folder).catch(() => undefined))?.length !== 0)
    throw new ParticipationError('exists', `channel already exists, or other data is in ${folder}`);
  async function fill(building: string): Promise<void> {
    await mkdir(building, { recursive: true });
    for (const [name, bytes] of Object.entries(files)) await writeFile(join(building, name), bytes);
    const home = diskFolder(building);
    await createIncarnation(home);
    await createStore(home);
    if (journalOwner)
      await createJournal({ folder: home.folder('journal'), ...journalOwner, ...oneOfMany });
  }
  await createWholeFolder(folder, fill, {
    unfinished: join(parent, `${unfinished}.${randomUUID()}`),
  });
  return folder;
}

/** Like `findChannelFolders`, and removes what an interrupted call left behind. */
export async function listChannelFolders(parent: string): Promise<string[]> {
  for (const name of await listFolder(parent))
    if (name.startsWith(unfinished) || name.startsWith(deleted))
      await rm(join(parent, name), { recursive: true, force: true });
  return findChannelFolders(parent);
}

/**
 * The names of all channels, sorted. A folder that is incomplete or unreadable counts as a channel, which then
 * fails; other folders are ignored.
 */
export async function findChannelFolders(parent: string): Promise<string[]> {
  const names: string[] = [];
  for (const name of (await listFolder(parent)).sort((a, b) => (a < b ? -1 : 1)))
    if (channelNameError(name) === undefined && (await isChannelFolder(join(parent, name))))
      names.push(name);
  return names;
}

const isChannelFolder = (folder: string): Promise<boolean> =>
  listFolder(folder).then(
    (files) => [genesisFile, 'boot', 'journal'].some((file) => files.includes(file)),
    () => true,
  );

/** Follows symbolic links. Empty if there is no such folder. */
export async function listFolder(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return [];
    throw new Error(`${folder} cannot be read: ${message}. Give it to the user of the orderer.`);
  }
}

export async function deleteChannelFolder(parent: string, channel: string): Promise<void> {
  const trash = join(parent, `${deleted}.${randomUUID()}`);
  await renameDurably(join(parent, channel), trash);
  await rm(trash, { recursive: true, force: true });
}
