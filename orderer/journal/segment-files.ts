/**
 * File operations in the journal's folder: segment files with ascending serial numbers, an empty
 * file after the newest one, and `aside/` with the segments of the last damaged journal.
 *
 * Files that are no longer needed are reused, and a new file is filled before its first use: a write
 * into blocks that the file system must still allocate takes twice as long. The filler is not zeros. A
 * power failure leaves each sector as it was or as it was written, so a sector of zeros is always damage.
 */
import { type DiskFile, type Folder, readFileSize, withFile } from '../../base/io/disk.ts';

/** Padded to the length of the largest serial number (below 2³²), so that names sort by number. */
export const segmentName = (serial: number): string =>
  `segment-${String(serial).padStart(10, '0')}`;

/** Serial numbers of the segments in the folder, ascending. Empty if the folder does not exist. */
export async function listSegments(folder: Folder): Promise<number[]> {
  return (await folder.list())
    .map((file) => /^segment-(\d{10})$/.exec(file)?.[1])
    .filter((digits) => digits !== undefined)
    .map(Number)
    .sort((a, b) => a - b);
}

/** Reads a segment, or its first `bytesMax` bytes, into memory from `allocate`. */
export async function readSegment(
  folder: Folder,
  serial: number,
  allocate: (bytes: number) => Uint8Array,
  bytesMax = Number.POSITIVE_INFINITY,
): Promise<Uint8Array> {
  return withFile(await folder.open(segmentName(serial), 'r'), async (file) => {
    const size = Math.min(await file.size(), bytesMax);
    const bytes = await file.read(0, allocate(size).subarray(0, size));
    if (bytes.length < size)
      throw new Error(`${segmentName(serial)} was truncated while it was read`);
    return bytes;
  });
}

/** A new file has this name until it is filled. */
const unfinishedName = 'unfinished';

/**
 * Puts a file of this size in the place of segment `serial`: a spare one if that fits, and else a new
 * one. At no time does that name have a file that is filled in part.
 */
export async function prepareSegment(
  folder: Folder,
  serial: number,
  bytes: number,
  spares: number[] = [],
): Promise<void> {
  const spare = spares.shift();
  let source = spare === undefined ? undefined : segmentName(spare);
  if (source === undefined || (await readFileSize(folder, source)) !== bytes) {
    if (source !== undefined) await folder.remove(source);
    source = unfinishedName;
    await (await folder.open(source, 'w+')).close();
    await writeFiller(folder, source, 0, bytes).catch(async (error) => {
      // On a disk that is almost full, the file would keep the last space from the ledger and from pruning.
      await folder.remove(unfinishedName).catch(() => {});
      throw error;
    });
  }
  await folder.rename(source, segmentName(serial));
  // A sentinel after an empty file would look as if that file had been truncated.
  await folder.sync();
}

/** No segment has the serial number of a stamp that consists of this byte. */
export const fillerByte = 0xff;
const fillerBytes = 1 << 16;
/** Votes wait for the same disk meanwhile. */
const fillerBytesPerWrite = 2 << 20;

/** Durably overwrites the bytes [from, to) of a file. */
export async function writeFiller(folder: Folder, name: string, from: number, to: number) {
  const filler = folder.allocateAligned(fillerBytes).fill(fillerByte);
  // Direct writes: filling the page cache would take more CPU than all later writes of the file.
  await withFile(await folder.openDurable(name), async (file) => {
    for (let at = from; at < to; at += fillerBytesPerWrite) {
      const length = Math.min(fillerBytesPerWrite, to - at);
      const pieces = Array.from({ length: Math.ceil(length / fillerBytes) }, (_, i) =>
        filler.subarray(0, length - i * fillerBytes),
      );
      await file.write(at, ...pieces);
    }
  });
}

/**
 * Deletes all files except the segments from `oldest` to `newest`, and leaves a sentinel after them.
 * The others have no records that are needed. They may be damaged, or hold the zeros of an earlier version,
 * so they are not reused.
 */
export async function removeUnusedFiles(folder: Folder, oldest: number, newest: number) {
  await folder.remove(unfinishedName);
  for (const serial of (await listSegments(folder)).toReversed())
    if (serial < oldest || serial > newest + 1) await folder.remove(segmentName(serial));
  await folder.sync();
  await withFile(await folder.open(segmentName(newest + 1), 'w+'), (file) => file.sync());
  await folder.sync();
}

/**
 * Creates the empty file that must follow the newest segment, and makes all file names durable. The
 * empty file proves that no later segment was written: without it, the loss of the newest segment
 * would not be detected.
 */
export async function createSentinel(folder: Folder, serial: number): Promise<void> {
  if ((await readFileSize(folder, segmentName(serial))) === undefined) {
    await (await folder.open(segmentName(serial), 'wx+')).close();
  }
  await folder.sync();
}

/** Moves all segments to `aside/`, and deletes those that are already there. */
export async function quarantineSegments(folder: Folder): Promise<void> {
  const segments = await listSegments(folder);
  if (segments.length === 0) return;
  await folder.remove('aside');
  await folder.folder('aside').make();
  for (const serial of segments)
    await folder.rename(segmentName(serial), `aside/${segmentName(serial)}`);
  await folder.sync();
}

/** Opens a prepared segment for durable writes. */
export function openSegment(folder: Folder, serial: number): Promise<DiskFile> {
  return folder.openDurable(segmentName(serial));
}
