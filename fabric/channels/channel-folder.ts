/**
 * What the folder of a channel has under Fabric's rules, besides that of any channel
 * (`orderer/host/channels/channel-folders.ts`).
 */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { integrityError } from '../../ledger/store/block-integrity.ts';
import { FileError, readStoredFile } from '../../orderer/files/stored-file.ts';
import * as folders from '../../orderer/host/channels/channel-folders.ts';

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
 * Creates the folder of a channel that this orderer joins with this config block. If it is a later
 * one, the blocks before it come from other orderers. They show whether this orderer may have voted
 * under that config, so the journal is created afterwards (`onboarding.ts`).
 */
export function createChannelFolder(
  ledgerFolder: string,
  channel: string,
  configBlock: Uint8Array,
  { isConsenter = true } = {},
): Promise<string> {
  const { header } = parseBlock(configBlock)!;
  const isNew = header.number === 0;
  const files = {
    ...(isNew && { [folders.genesisFile]: configBlock }),
    // As in Fabric, followers report the status "onboarding" first.
    ...((!isNew || !isConsenter) && { [joinFile]: configBlock }),
  };
  const owner = { orderer: journalOwner, genesis: headerHash(nodeCrypto.sha256, header) };
  return folders.createChannelFolder(ledgerFolder, channel, files, isNew ? owner : undefined);
}

/** The names of all channels, sorted. Throws if channels of Fabric's own orderer would be missed. */
export async function listChannelFolders(ledgerFolder: string): Promise<string[]> {
  await mkdir(ledgerFolder, { recursive: true });
  const names = await folders.listChannelFolders(ledgerFolder);
  // Where Fabric's own orderer keeps its blocks, and those with which it is joining.
  const places = ['chains', 'pendingops/join'].filter((place) => !names.includes(place));
  for (const place of places) {
    const others = await folders.listFolder(join(ledgerFolder, place));
    if (others.length === 0) continue;
    throw new Error(
      `${ledgerFolder} contains channels of Fabric's own orderer, in ${place}: ${others.join(', ')}. Set FileLedger.Location to an empty folder, and join the channels again with osnadmin.`,
    );
  }
  return names;
}

/** The config block with which this orderer joined; undefined if the ledger contains it. */
export async function readJoinBlock(folder: string): Promise<Uint8Array | undefined> {
  const file = join(folder, joinFile);
  return existsSync(file)
    ? readBlockFile(file, 'remove the channel, and join it again')
    : undefined;
}

export async function readGenesisBlock(folder: string): Promise<Uint8Array> {
  if ((await folders.listFolder(folder)).includes(folders.genesisFile))
    return readBlockFile(
      join(folder, folders.genesisFile),
      'copy it from another orderer, or stop this one and run `verbatim server scrub`',
    );
  throw new Error(
    `${folder} is the folder of a channel, and has no ${folders.genesisFile}. Copy that file from another orderer or from a backup.`,
  );
}

/** Throws a FileError unless the file has a block whose data matches its header. */
function readBlockFile(file: string, remedy: string): Uint8Array {
  const bytes = readStoredFile(file, remedy);
  const header = parseBlock(bytes)?.header;
  const why = header
    ? integrityError(nodeCrypto, bytes, header.number, headerHash(nodeCrypto.sha256, header))
    : 'malformed block';
  if (why !== undefined) throw new FileError(`${file} is damaged (${why}): ${remedy}`);
  return bytes;
}
