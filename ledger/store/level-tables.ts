/**
 * Verifies the checksums in LevelDB's tables. The LevelDB of the package `level` does not: a flipped
 * bit can hide a key, or make it abort the process.
 *
 * The format of a table, whose parts LevelDB calls blocks:
 *
 *     parts, one after another · … · index · footer 48
 *     part, index   contents · 1 if they are compressed, else 0 · CRC-32C of both, masked
 *     in the index  for each part: a key not below its last one → its offset and length
 *     footer        offset and length of the metaindex, then of the index · zeros · magic
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { maskedCrc32c } from '../../base/crc32c.ts';
import { type Folder, readIntactPages, withFile } from '../../base/io/disk.ts';
import { uncompressBlock } from '../../base/io/snappy-block.ts';
import { readVarint } from '../protobuf.ts';

const footerBytes = 48;
/** The last eight bytes of every table. */
const magic = 0xdb4775248b80fb57n;
/** Length of type and checksum. */
const trailerBytes = 5;
const indexBytesMax = 64 << 20;
/** About a millisecond of checksums. */
const partsPerTurn = 64;

type TablePart = { readonly at: number; readonly bytes: number };

export const isTable = (name: string): boolean => name.endsWith('.ldb');

/** Pages that the disk cannot read are zeros. Empty if LevelDB has deleted the table meanwhile. */
export async function readTable(folder: Folder, name: string): Promise<Uint8Array> {
  const file = await folder.open(name, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  if (!file) return new Uint8Array(0);
  return withFile(file, async () => readIntactPages(file, 0, new Uint8Array(await file.size())));
}

/** The parts with a wrong checksum. If the index has one, the result is the footer that leads to it. */
export async function findDamagedParts(table: Uint8Array): Promise<TablePart[]> {
  const footer = { at: table.length - footerBytes, bytes: footerBytes };
  const view = new DataView(table.buffer, table.byteOffset, table.length);
  // Without the magic, LevelDB rejects the file by itself, or has not finished it.
  if (footer.at < 0 || view.getBigUint64(table.length - 8, true) !== magic) return [];
  const isIntact = ({ at, bytes }: TablePart): boolean =>
    at >= 0 &&
    bytes >= 0 &&
    at + bytes + trailerBytes <= table.length &&
    view.getUint32(at + bytes + 1, true) === maskedCrc32c(table.subarray(at, at + bytes + 1));
  const partsIn = ({ at, bytes }: TablePart): TablePart[] => {
    const contents = Buffer.from(table.buffer, table.byteOffset + at, bytes);
    // A program that opens the database with the defaults of `level` writes compressed tables.
    return parseIndex(
      table[at + bytes] === 1 ? uncompressBlock(contents, indexBytesMax) : contents,
    );
  };
  const cursor = { at: footer.at };
  const [metaindex, index] = [readPart(table, cursor), readPart(table, cursor)];
  // The metaindex lists the Bloom filter of the table.
  const isReadable = isIntact(index) && isIntact(metaindex) && partsIn(metaindex).every(isIntact);
  if (!isReadable) return [footer];
  const damaged: TablePart[] = [];
  for (const [i, part] of partsIn(index).entries()) {
    if (!isIntact(part)) damaged.push(part);
    if (i % partsPerTurn === partsPerTurn - 1) await nextTurn();
  }
  return damaged;
}

function readPart(bytes: Uint8Array, cursor: { at: number }): TablePart {
  return { at: readVarint(bytes, cursor), bytes: readVarint(bytes, cursor) };
}

/** An entry is: bytes shared with the key before · other bytes of the key · length of the value. */
function parseIndex(index: Uint8Array): TablePart[] {
  const parts: TablePart[] = [];
  const restarts = new DataView(index.buffer, index.byteOffset).getUint32(index.length - 4, true);
  const cursor = { at: 0 };
  while (cursor.at < index.length - 4 * (restarts + 1)) {
    readVarint(index, cursor);
    const keyBytes = readVarint(index, cursor);
    readVarint(index, cursor);
    cursor.at += keyBytes;
    parts.push(readPart(index, cursor));
  }
  return parts;
}
