/**
 * The folders of channels: `<ledger folder>/<channel>/` with block 0, ledger and journal. A folder is
 * complete as soon as it has its final name.
 */
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { channelNameError } from '../../ledger/fabric/config-map.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { makeDurable } from '../../ledger/io/durable-folder.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';

export const genesisFile = 'genesis.block';
/**
 * The block with which this orderer joined, if it is a later one or the orderer follows the channel,
 * until the ledger contains it.
 */
export const joinFile = 'join.block';
/**
 * The owner that a journal names. Channels under Fabric's rules know their orderers by certificates,
 * and the folder has no other.
 */
export const journalOwner = 1;

/**
 * How the names of folders begin that are being created or deleted. No channel can have such a name.
 */
const unfinished = '.unfinished';
const deleted = '.deleted';

/**
 * Creates the folder of a channel that this orderer joins with this config block. If it is a later
 * one, the blocks before it come from other orderers. They show whether this orderer may have voted
 * under that config, so the journal is created afterwards (`onboarding.ts`).
 */
export async function createChannelFolder(
  ledgerFolder: string,
  channel: string,
  configBlock: Uint8Array,
  { isConsenter = true } = {},
): Promise<string> {
  const folder = join(ledgerFolder, channel);
  const building = join(ledgerFolder, `${unfinished}.${channel}`);
  await rm(building, { recursive: true, force: true });
  await mkdir(building, { recursive: true });
  const { header } = parseBlock(configBlock)!;
  const isNew = header.number === 0;
  if (isNew) await writeFile(join(building, genesisFile), configBlock);
  // As in Fabric, followers report the status "onboarding" first.
  if (!isNew || !isConsenter) await writeFile(join(building, joinFile), configBlock);
  const home = diskFolder(building);
  await createIncarnation(home);
  await createStore(home);
  const genesis = headerHash(nodeCrypto.sha256, header);
  const journal = { folder: home.folder('journal'), orderer: journalOwner, genesis };
  if (isNew) await createJournal(journal);
  await makeDurable(building);
  await rename(building, folder);
  await diskFolder(ledgerFolder).sync();
  return folder;
}

/**
 * The names of all channels, sorted. Removes what an interrupted call left behind. Other folders are
 * ignored, such as those that charts prepare for Fabric's own orderer. Throws an error if a channel
 * would be missed: one of Fabric's own orderer, or one whose folder is incomplete or unreadable.
 */
export async function listChannelFolders(ledgerFolder: string): Promise<string[]> {
  await mkdir(ledgerFolder, { recursive: true });
  const entries = (await readdir(ledgerFolder)).sort((a, b) => (a < b ? -1 : 1));
  for (const name of entries)
    if (name.startsWith(unfinished) || name.startsWith(deleted))
      await rm(join(ledgerFolder, name), { recursive: true, force: true });
  const names: string[] = [];
  for (const name of entries.filter((entry) => channelNameError(entry) === undefined))
    if (await isChannelFolder(join(ledgerFolder, name))) names.push(name);
  // Where Fabric's own orderer keeps its blocks, and those with which it is joining.
  const places = ['chains', 'pendingops/join'].filter((place) => !names.includes(place));
  for (const place of places) {
    const others = await listFolder(join(ledgerFolder, place));
    if (others.length === 0) continue;
    throw new Error(
      `${ledgerFolder} contains channels of Fabric's own orderer, in ${place}: ${others.join(', ')}. Set FileLedger.Location to an empty folder, and join the channels again with osnadmin.`,
    );
  }
  return names;
}

async function isChannelFolder(folder: string): Promise<boolean> {
  const files = await listFolder(folder);
  if (files.includes(genesisFile) || files.includes(joinFile)) return true;
  if (!files.includes('journal')) return false;
  throw new Error(
    `${folder} is the folder of a channel, and has no ${genesisFile}. Copy that file from another orderer, or delete the folder and join the channel again.`,
  );
}

/** Follows symbolic links. Empty if there is no such folder. */
async function listFolder(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return [];
    throw new Error(`${folder} cannot be read: ${message}. Give it to the user of the orderer.`);
  }
}

export async function deleteChannelFolder(ledgerFolder: string, channel: string): Promise<void> {
  const trash = join(ledgerFolder, `${deleted}.${channel}`);
  await rm(trash, { recursive: true, force: true });
  await rename(join(ledgerFolder, channel), trash);
  await diskFolder(ledgerFolder).sync();
  await rm(trash, { recursive: true, force: true });
}
