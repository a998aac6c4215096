/**
 * Reads the append-only files from front to back, without the database. The database is rebuilt in
 * this way, and a backup reads a running orderer, whose database is locked.
 */
import {
  type Folder,
  ignoreUnreadable,
  readIntactPages,
  readUnlessDamaged,
} from '../../base/io/disk.ts';
import type { BlockNumber } from '../types.ts';
import { firstBlockOf, markerOf } from './file-names.ts';
import {
  type Entry,
  entryHeaderBytes,
  hasValidChecksum,
  markerBytes,
  parseEntry,
  parseHeader,
} from './segment-entry.ts';

/** Where an entry is stored. The block is at its end. */
export type EntryPlace = {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
};

export type PlacedEntry = Entry & { readonly place: EntryPlace };

const chunkBytes = 1 << 20;

/** The intact entries of one file, from offset `start` on. Damaged parts are skipped. */
export async function* scanFile(
  folder: Folder,
  name: string,
  start = 0,
): AsyncGenerator<PlacedEntry & { readonly writeStart: BlockNumber }> {
  const file = await folder.open(name, 'r').catch(ignoreUnreadable);
  if (file === undefined) return;
  try {
    const [size, marker] = [await file.size(), markerOf(name)];
    let chunk = { offset: start, bytes: Buffer.alloc(0) };
    /** At least `length` bytes from `offset` on. Each chunk is new memory: callers keep entries. */
    const read = async (offset: number, length: number): Promise<Buffer> => {
      if (offset + length > chunk.offset + chunk.bytes.length) {
        const bytes = Buffer.alloc(Math.min(Math.max(length, chunkBytes), size - offset));
        if ((await readUnlessDamaged(folder, () => file.read(offset, bytes))) === undefined)
          await readIntactPages(file, offset, bytes);
        chunk = { offset, bytes };
      }
      return chunk.bytes.subarray(offset - chunk.offset);
    };
    for (let offset = start; offset + entryHeaderBytes <= size;) {
      const rest = await read(offset, entryHeaderBytes);
      const header = parseHeader(marker, rest);
      if (header !== undefined && offset + header.length <= size) {
        const { number, writeStart, length } = header;
        const entry = parseEntry(marker, number, await read(offset, length));
        if (entry !== undefined && hasValidChecksum(entry)) {
          const { summary, bytes } = entry;
          yield { number, summary, bytes, writeStart, place: { file: name, offset, length } };
          offset += length;
          continue;
        }
      }
      const next = rest.indexOf(marker, 1);
      offset += next > 0 ? next : rest.length - markerBytes + 1;
    }
  } finally {
    await file.close();
  }
}

export type ScanRange = {
  readonly from: BlockNumber;
  /** An entry below `from`. If it is in the segment of `from`, the scan begins after it. */
  readonly after?: EntryPlace | undefined;
  /** The blocks below this height are known to be durable. */
  readonly durableHeight: BlockNumber;
};

/**
 * The intact entries of the segments, ascending. The outcome of the last write is unknown, so its
 * blocks from `durableHeight` on are left out: the journal and other orderers have them.
 */
export async function* scanSegments(
  folder: Folder,
  segments: readonly string[],
  { from, after, durableHeight }: ScanRange,
): AsyncGenerator<PlacedEntry> {
  for (const [i, name] of segments.entries()) {
    const isNewest = i === segments.length - 1;
    // What a segment has beyond the start of the next one was never durable.
    const end = isNewest ? Number.POSITIVE_INFINITY : firstBlockOf(segments[i + 1]!);
    if (end <= from) continue;
    let unconfirmed: PlacedEntry[] = [];
    const start = after?.file === name ? after.offset + after.length : 0;
    for await (const entry of scanFile(folder, name, start)) {
      if (entry.number < from || entry.number >= end) continue;
      // A write begins only after the one before it is durable.
      if (entry.writeStart > (unconfirmed[0]?.number ?? end)) {
        yield* unconfirmed;
        unconfirmed = [];
      }
      if (isNewest && entry.number >= durableHeight) unconfirmed.push(entry);
      else yield entry;
    }
  }
}
