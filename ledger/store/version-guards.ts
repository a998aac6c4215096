/**
 * Makes earlier versions refuse a ledger of stored format 9. They would not find its repaired and kept
 * blocks, or would take it for empty. Versions of formats 1 and 2 open a LevelDB database in `blocks/`,
 * and those of formats 3 to 8 one in `repaired/`. So both folders have the beginning of a database that
 * names an unknown order of keys. LevelDB refuses to open it, with an error that contains this name.
 */

import { readFile } from 'node:fs/promises';
import { maskedCrc32c } from '../../base/crc32c.ts';
import { type Folder, ignoreUnreadable } from '../../base/io/disk.ts';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import type { Damage } from '../store-interface.ts';
import { fileNames } from './file-names.ts';

/** The name of the manifest in each folder: the first format that has this guard. */
export const guardNames = { blocks: 'FORMAT-3', repaired: 'FORMAT-9' } as const;
type GuardedFolder = keyof typeof guardNames;
const guardedFolders = [fileNames.blocks, fileNames.repaired] as const;

/** LevelDB reads this file first. It contains the name of the manifest. */
const currentFile = 'CURRENT';
const orderOfKeys = 'stored format 9, which a later version of Verbatim has written,';

export async function hasGuards(ledger: Folder): Promise<boolean> {
  for (const name of guardedFolders) {
    const files = await ledger.folder(name).list();
    const hasDatabase =
      name === fileNames.repaired && files.some((file) => file.startsWith('MANIFEST'));
    if (hasDatabase || !files.includes(currentFile) || !files.includes(guardNames[name]))
      return false;
  }
  return true;
}

/** Creates the folders if they are missing. Deletes the database in `repaired/`, except its lock. */
export async function writeGuards(
  ledger: Folder,
  names: readonly GuardedFolder[] = guardedFolders,
): Promise<void> {
  for (const name of names) {
    const folder = ledger.folder(name);
    await folder.make();
    await ledger.sync();
    const obsolete = name === fileNames.repaired ? await folder.list() : [];
    for (const file of obsolete) if (file !== 'LOCK') await folder.remove(file);
    for (const [file, content] of guardFilesOf(ledger, name)) await writeFileDurably(file, content);
  }
}

const guardFilesOf = ({ path }: Folder, name: GuardedFolder): [string, Uint8Array][] => [
  [`${path}/${name}/${guardNames[name]}`, encodeManifest()],
  [`${path}/${name}/${currentFile}`, Buffer.from(`${guardNames[name]}\n`)],
];

/** Writes the guards again if one is damaged. */
export async function checkGuards(ledger: Folder): Promise<Damage[]> {
  const found: Damage[] = [];
  for (const [subject, content] of guardedFolders.flatMap((name) => guardFilesOf(ledger, name))) {
    const bytes = await readFile(subject).catch(ignoreUnreadable);
    if (!bytes?.equals(content)) found.push({ subject, why: 'it is missing or damaged' });
  }
  if (found.length > 0) await writeGuards(ledger);
  return found;
}

/** A log with one record: masked CRC-32C · length u16 · type 1 · (tag 1 · name of the order). */
function encodeManifest(): Uint8Array {
  const name = Buffer.from(orderOfKeys);
  const bytes = Buffer.concat([new Uint8Array(6), Uint8Array.of(1, 1, name.length), name]);
  bytes.writeUInt32LE(maskedCrc32c(bytes.subarray(6)), 0);
  bytes.writeUInt16LE(2 + name.length, 4);
  return bytes;
}
