/**
 * Finds and zeroes damaged parts of LevelDB's tables. LevelDB trusts what it reads, and certain bit
 * errors make it abort the process. After such a crash, the next start verifies LevelDB's own
 * checksums where the process read last (`read-trace.ts`). LevelDB treats a zeroed part as empty:
 * its blocks are missing, and other orderers have them.
 *
 * The format of a table, whose parts LevelDB calls blocks:
 *
 *     parts, one after another · … · index · footer 48
 *     part, index   contents · type, 1 byte · CRC-32C of both, masked
 *     in the index  for each part: a key not below its last one → its offset and length
 *     footer        offset and length of the metaindex, then of the index · zeros · magic
 */

import { type DiskFile, type Folder, readIfIntact, readIntactPages } from '../io/disk.ts';
import { readVarint } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';
import { maskedCrc32c } from './crc32c.ts';
import type { BlockRange } from './read-trace.ts';

const footerBytes = 48;
/** The last eight bytes of every table. */
const magic = 0xdb4775248b80fb57n;
/** Length of type and checksum. */
const trailerBytes = 5;

type PartHandle = { readonly at: number; readonly bytes: number };
/** `lastBlock`: the part contains no later block. */
type TablePart = PartHandle & { readonly lastBlock: BlockNumber };

/**
 * Checks all parts that may contain a block of these ranges, and zeroes the damaged and unreadable
 * ones. Returns their number. Intact parts are not changed.
 */
export async function zeroDamagedParts(
  folder: Folder,
  suspectRanges: readonly BlockRange[],
): Promise<number> {
  let zeroed = 0;
  const tables = suspectRanges.length === 0 ? [] : await folder.list();
  for (const name of tables.filter((name) => name.endsWith('.ldb'))) {
    const file = await folder.open(name, 'r');
    const damaged = await findDamagedParts(file, suspectRanges);
    if (damaged.length > 0) await replaceTable(folder, name, file, damaged);
    await file.close();
    zeroed += damaged.length;
  }
  return zeroed;
}

/** Writes a new file: next to an unreadable sector, not even a write may succeed. */
async function replaceTable(
  folder: Folder,
  name: string,
  file: DiskFile,
  damaged: readonly PartHandle[],
): Promise<void> {
  const bytes = await readIntactPages(file, 0, new Uint8Array(await file.size()));
  for (const part of damaged) bytes.fill(0, part.at, part.at + part.bytes);
  const copy = await folder.open(`${name}.new`, 'w+');
  await copy.write(0, bytes);
  await copy.sync();
  await copy.close();
  await folder.rename(`${name}.new`, name);
  await folder.sync();
}

async function findDamagedParts(
  file: DiskFile,
  suspectRanges: readonly BlockRange[],
): Promise<PartHandle[]> {
  const end = await file.size();
  if (end < footerBytes) return [];
  const footer = { at: end - footerBytes, bytes: footerBytes };
  const bytes = await readIfIntact(file, footer.at, new Uint8Array(footer.bytes));
  if (bytes === undefined) return [footer];
  // Without the magic, LevelDB rejects the file by itself, or is still writing it.
  if (new DataView(bytes.buffer).getBigUint64(footerBytes - 8, true) !== magic) return [];
  const index = await readPart(file, indexHandle(bytes));
  if (index === undefined) return [footer];
  const damaged: PartHandle[] = [];
  let from = 0;
  for (const part of parseIndex(index)) {
    const isSuspect = suspectRanges.some(
      (blocks) => blocks.from <= part.lastBlock && blocks.to > from,
    );
    if (isSuspect && (await readPart(file, part)) === undefined) damaged.push(part);
    from = part.lastBlock;
  }
  return damaged;
}

/** Reads a part; undefined if it is unreadable or its checksum is wrong. */
async function readPart(
  file: DiskFile,
  { at, bytes }: PartHandle,
): Promise<Uint8Array | undefined> {
  if (at < 0 || bytes < 0 || at + bytes + trailerBytes > (await file.size())) return undefined;
  const found = await readIfIntact(file, at, new Uint8Array(bytes + trailerBytes));
  if (found === undefined) return undefined;
  const sum = new DataView(found.buffer, found.byteOffset + bytes + 1).getUint32(0, true);
  return sum === maskedCrc32c(found.subarray(0, -4)) ? found.subarray(0, bytes) : undefined;
}

function indexHandle(footer: Uint8Array): PartHandle {
  const cursor = { at: 0 };
  readVarint(footer, cursor);
  readVarint(footer, cursor);
  return { at: readVarint(footer, cursor), bytes: readVarint(footer, cursor) };
}

/** Parses the index. Each entry states how many bytes its key shares with the key before it. */
function parseIndex(index: Uint8Array): TablePart[] {
  const parts: TablePart[] = [];
  const key = new Uint8Array(256);
  const restarts = new DataView(index.buffer, index.byteOffset).getUint32(index.length - 4, true);
  const cursor = { at: 0 };
  while (cursor.at < index.length - 4 * (restarts + 1)) {
    const shared = readVarint(index, cursor);
    const unshared = readVarint(index, cursor);
    const valueBytes = readVarint(index, cursor);
    key.set(index.subarray(cursor.at, cursor.at + unshared), shared);
    const end = cursor.at + unshared + valueBytes;
    cursor.at += unshared;
    parts.push({
      lastBlock: keyBlockNumber(key.subarray(0, shared + unshared - 8)),
      at: readVarint(index, cursor),
      bytes: readVarint(index, cursor),
    });
    cursor.at = end;
  }
  return parts;
}

/**
 * The block number at the start of a key. LevelDB may have shortened the key, which only makes the
 * number higher.
 */
function keyBlockNumber(key: Uint8Array): BlockNumber {
  const bytes = new Uint8Array(8);
  bytes.set(key.subarray(0, 8));
  return Number(new DataView(bytes.buffer).getBigUint64(0));
}
