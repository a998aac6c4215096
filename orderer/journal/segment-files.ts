/**
 * File operations in the journal's folder: segment files with ascending serial numbers, an empty
 * file after the newest one, and `aside/` with the segments of the last damaged journal.
 *
 * Files that are no longer needed are reused, and a new file is filled with zeros before its first
 * use: a write into blocks that the file system must still allocate takes twice as long.
 */
import { type DiskFile, type Folder, readFileSize, withFile } from '../../ledger/io/disk.ts';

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

/** Creates the file of segment `serial`: renames a spare one if there is any, else writes zeros. */
export async function prepareSegment(
  folder: Folder,
  serial: number,
  bytes: number,
  spares: number[] = [],
): Promise<void> {
  const name = segmentName(serial);
  if ((await readFileSize(folder, name)) === bytes) return;
  const spare = spares.shift();
  if (spare !== undefined) await folder.rename(segmentName(spare), name);
  if ((await readFileSize(folder, name)) === bytes) return;
  await (await folder.open(name, 'w+')).close();
  await writeZeros(folder, serial, 0, bytes);
}

const zeroBytes = 1 << 16;
/** Votes wait for the same disk meanwhile. */
const zeroBytesPerWrite = 2 << 20;

/** Durably overwrites the bytes [from, to) of a segment. */
export async function writeZeros(folder: Folder, serial: number, from: number, to: number) {
  const zeros = folder.allocateAligned(zeroBytes).fill(0);
  // Direct writes: filling the page cache would take more CPU than all later writes of the file.
  await withFile(await openSegment(folder, serial), async (file) => {
    for (let at = from; at < to; at += zeroBytesPerWrite) {
      const length = Math.min(zeroBytesPerWrite, to - at);
      const pieces = Array.from({ length: Math.ceil(length / zeroBytes) }, (_, i) =>
        zeros.subarray(0, length - i * zeroBytes),
      );
      await file.write(at, ...pieces);
    }
  });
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
