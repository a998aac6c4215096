/**
 * The stored format of the blocks. Formats 1 and 2 have a LevelDB database in `blocks/`. Format 3
 * has segments there, and keeps the database of an earlier format in `level/`.
 *
 * Earlier versions would take a folder without their database for an empty ledger. Therefore
 * `blocks/` also has the beginning of a LevelDB database. It names an order of keys that no version
 * has, and LevelDB refuses to open it with an error that contains this name.
 */
import type { Folder } from '../io/disk.ts';
import { parseSegmentName } from './block-segment.ts';
import { maskedCrc32c } from './crc32c.ts';

export const blocksFolder = 'blocks';
export const earlierFolder = 'level';

/** LevelDB reads this file first. It contains the name of the next one. */
const currentFile = 'CURRENT';
const manifestFile = 'FORMAT-3';
const orderOfKeys = 'stored format 3, which a later version of Verbatim has written,';

/** True if `blocks/` has these files in formats 1 and 2, or if it is empty. */
export function isEarlierFormat(files: readonly string[]): boolean {
  return !files.includes(manifestFile) && !files.some(parseSegmentName);
}

/**
 * Brings the ledger's folder into format 3. Does nothing if it is. No other process may use it.
 * Returns true if there are blocks in an earlier format.
 */
export async function upgradeFolder(ledger: Folder, notes: string[]): Promise<boolean> {
  const blocks = ledger.folder(blocksFolder);
  const files = await blocks.list();
  let hasEarlier = (await ledger.list()).includes(earlierFolder);
  if (files.includes(currentFile) && files.includes(manifestFile)) return hasEarlier;
  if (!hasEarlier && files.length === 0) {
    notes.push(`${blocks.path} is missing: created an empty folder`);
  } else if (!hasEarlier && isEarlierFormat(files)) {
    await ledger.rename(blocksFolder, earlierFolder);
    hasEarlier = true;
    notes.push(`${ledger.path} has stored format 3 from now on: earlier versions cannot open it`);
  }
  await createBlocksFolder(ledger);
  return hasEarlier;
}

/** Creates the folder for segments, or what is missing in it. */
export async function createBlocksFolder(ledger: Folder): Promise<void> {
  const blocks = ledger.folder(blocksFolder);
  await blocks.make();
  await writeFile(blocks, manifestFile, encodeManifest());
  await writeFile(blocks, currentFile, Buffer.from(`${manifestFile}\n`));
  await blocks.sync();
  await ledger.sync();
}

async function writeFile(folder: Folder, name: string, bytes: Uint8Array): Promise<void> {
  const file = await folder.open(name, 'w+');
  await file.write(0, bytes);
  await file.sync();
  await file.close();
}

/** A log with one record: masked CRC-32C · length u16 · type 1 · (tag 1 · name of the order). */
function encodeManifest(): Uint8Array {
  const name = Buffer.from(orderOfKeys);
  const bytes = Buffer.concat([new Uint8Array(6), Uint8Array.of(1, 1, name.length), name]);
  bytes.writeUInt32LE(maskedCrc32c(bytes.subarray(6)), 0);
  bytes.writeUInt16LE(2 + name.length, 4);
  return bytes;
}
