/**
 * Makes the database agree with the files of blocks. One procedure covers all cases: it adds the
 * records of the blocks that the files have beyond the database. After a crash these are few, and all
 * if the database is new, lost or damaged. Each write is a valid state, so an interrupted run goes on
 * at the next start.
 */

import type { Folder } from '../../base/io/disk.ts';
import { toHex } from '../../base/text.ts';
import type { Crypto } from '../crypto-interface.ts';
import { equalBytes } from '../protobuf.ts';
import type { OnProgress } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import type { BlockFiles } from './block-files.ts';
import { isCopies, markerOf } from './file-names.ts';
import type { OpenDatabase } from './level-database.ts';
import {
  findUnmarkedRange,
  isStored,
  readPruningMarks,
  type StoredRange,
  writePruningMarks,
} from './pruning-marks.ts';
import { type FoundBlock, RecordDatabase } from './record-database.ts';
import { DamagedDatabaseError, type Head } from './record-keys.ts';
import type { EntryPlace, PlacedEntry, ScanRange } from './scan-entries.ts';
import { entryHeaderBytes, hasValidChecksum, headerHashOf, parseHeader } from './segment-entry.ts';

export type RecordSources = {
  readonly crypto: Crypto;
  readonly files: BlockFiles;
  /** The folder of `files`. */
  readonly folder: Folder;
  readonly openDatabase: OpenDatabase;
  /** Called for each problem that was found and handled. */
  readonly onNote: (note: string) => void;
  readonly onProgress: OnProgress;
};

/** The chain that the database must have at the end. */
type Target = {
  /** Of the open store. Otherwise the marks tell it. */
  readonly range?: StoredRange;
  /** The blocks below this height are known to be durable. */
  readonly durableHeight: BlockNumber;
  /** The newest block, if the store is open. Otherwise the chain ends where the files do. */
  readonly end?: Pick<Head, 'height' | 'hash'>;
};

const blocksPerWrite = 256;
const bytesPerWrite = 8 << 20;

/**
 * Opens the database, and builds it again if it is damaged or does not belong to the files. With `damage`, which the
 * caller has found, it does that at once. Damage to a new database is an error.
 */
export async function openRecords(
  sources: RecordSources,
  target: Target,
  damage?: DamagedDatabaseError,
): Promise<{ readonly records: RecordDatabase; readonly range: StoredRange }> {
  const isCleared = damage !== undefined;
  if (isCleared)
    sources.onNote(
      `the database is damaged (${damage.message}): rebuilding it from the files of blocks`,
    );
  let records: RecordDatabase | undefined;
  try {
    records = new RecordDatabase(await sources.openDatabase(isCleared), sources.crypto);
    await records.load();
    const range = target.range ?? (await restoreRange(sources, records));
    await checkAgainstFiles(records, sources.files, range);
    await addMissingCopies(records, sources.files, range);
    await addMissingRecords(records, sources, range, target);
    return { records, range };
  } catch (error) {
    await records?.close();
    if (isCleared || !(error instanceof DamagedDatabaseError)) throw error;
    return openRecords(sources, target, error);
  }
}

async function restoreRange(
  { folder, files, onNote }: RecordSources,
  records: RecordDatabase,
): Promise<StoredRange> {
  const marked = await readPruningMarks(folder);
  const { oldest } = records.head;
  const [first] = await records.blocks(oldest, oldest + 1);
  const recorded = { oldest, previousHash: first?.place && first.previousHash };
  const range = await findUnmarkedRange(folder, files, marked, recorded);
  if (range === undefined) return marked;
  await writePruningMarks(folder, range);
  onNote(`the mark oldest-${range.oldest} is missing: wrote it again`);
  return range;
}

/** Detects a database that is newer than the files, or that of another folder. */
async function checkAgainstFiles(
  records: RecordDatabase,
  files: BlockFiles,
  range: StoredRange,
): Promise<void> {
  const { head } = records;
  if (head.oldest > range.oldest)
    throw new DamagedDatabaseError('the files have other pruned blocks');
  const entry = head.newestEntry;
  if (entry === undefined || entry.number < range.oldest) return;
  const header = await files.read(entry, new Uint8Array(entryHeaderBytes));
  const isPresent =
    files.segmentOf(entry.number) === entry.file &&
    (await files.sizeOf(entry.file)) >= entry.offset + entry.length &&
    (header && parseHeader(markerOf(entry.file), header))?.number === entry.number;
  if (isPresent) return;
  const [{ place } = {}] = await records.blocks(entry.number, entry.number + 1);
  const isRepaired = place && isCopies(place.file) && (await files.readEntry(entry.number, place));
  if (!isRepaired)
    throw new DamagedDatabaseError(`the files do not have its block ${entry.number}`);
}

/**
 * Records the copies that are needed, if their file has another size than the database knows. It is longer if the last
 * process ended between a copy and its record. If it is shorter, the database stays, too: it still has the config
 * blocks, and the hashes by which the copies of other orderers are verified.
 */
async function addMissingCopies(
  records: RecordDatabase,
  files: BlockFiles,
  range: StoredRange,
): Promise<void> {
  const { writes, copiesBytes } = records.head;
  if (writes === 0 || copiesBytes === files.copiesBytes) return;
  for (const [number, place] of await files.findCopies()) {
    const [value] = isStored(range, number) ? await records.blocks(number, number + 1) : [];
    const copy = value && (await files.readEntry(number, place));
    if (value === undefined || copy === undefined) continue;
    if (value.place && value.hash !== toHex(headerHashOf(copy)))
      throw new DamagedDatabaseError(`the files have another block ${number}`);
    // A copy without a record may not be durable, so an intact block keeps its place.
    const recorded = value.place && (await files.readEntry(number, value.place));
    if (!recorded || !hasValidChecksum(recorded)) await records.replace([copy], copiesBytes);
  }
  await records.replace([], files.copiesBytes);
}

async function addMissingRecords(
  records: RecordDatabase,
  { files, onProgress }: RecordSources,
  range: StoredRange,
  { durableHeight, end }: Target,
): Promise<void> {
  const isNew = records.head.writes === 0;
  const from = Math.max(records.head.height, range.oldest);
  const scan = { from, after: records.head.newestEntry, durableHeight };
  const isComplete =
    !isNew &&
    records.head.oldest === range.oldest &&
    from >= durableHeight &&
    (await isEmpty(files.scan(scan)));
  if (isComplete) return;
  const { copiesBytes } = files;
  const copies = await files.findCopies();
  if (isNew) await records.replace([], copiesBytes);
  if (records.head.oldest < range.oldest) {
    const kept = [...range.kept];
    while (kept.length > 0) {
      const read = kept.splice(0, blocksPerWrite).map((n) => readCopy(files, copies, n));
      await records.replace(await Promise.all(read), copiesBytes);
    }
    await records.prune(range);
  }
  const expectedHeight = Number.isFinite(durableHeight)
    ? durableHeight
    : (files.segmentStarts.at(-1) ?? 0);
  let [blocks, bytes]: [FoundBlock[], number] = [[], 0];
  let isLong = false;
  for await (const block of readChain(files, copies, scan, end?.height)) {
    blocks.push(block);
    bytes += typeof block === 'number' ? 0 : block.bytes.length;
    if (blocks.length < blocksPerWrite && bytes < bytesPerWrite) continue;
    await records.add(blocks);
    [blocks, bytes] = [[], 0];
    const { height } = records.head;
    onProgress('indexing', height, Math.max(height + 1, expectedHeight));
    isLong = true;
  }
  await records.add(blocks);
  if (isLong) onProgress('indexing', records.head.height, records.head.height);
  const isNewestLost = end?.height === records.head.height && end.hash !== records.head.hash;
  if (isNewestLost) await records.setNewestHash(end.hash);
}

async function isEmpty(entries: AsyncIterable<PlacedEntry>): Promise<boolean> {
  for await (const _ of entries) return false;
  return true;
}

type Copies = ReadonlyMap<BlockNumber, EntryPlace>;

export async function readCopy(
  files: BlockFiles,
  copies: Copies,
  number: BlockNumber,
): Promise<FoundBlock> {
  const place = copies.get(number);
  return (place && (await files.readEntry(number, place))) ?? number;
}

/**
 * Each block from `scan.from` on, from its segment or from its copy. Ends at `height` if that is given,
 * and otherwise with the newest intact block.
 */
export async function* readChain(
  files: BlockFiles,
  copies: Copies,
  scan: ScanRange,
  height?: BlockNumber,
): AsyncGenerator<FoundBlock> {
  let next = scan.from;
  for await (const entry of files.scan(scan)) {
    if (entry.number >= (height ?? Number.POSITIVE_INFINITY)) break;
    if (entry.number < next) continue;
    while (next < entry.number) yield readCopy(files, copies, next++);
    // The copy is preferred: pruning may be about to delete the segment.
    const copy = copies.has(next) ? await readCopy(files, copies, next) : next;
    const isSame = typeof copy !== 'number' && equalBytes(headerHashOf(copy), headerHashOf(entry));
    yield isSame ? copy : entry;
    next += 1;
  }
  while (height === undefined ? copies.has(next) && next < scan.durableHeight : next < height)
    yield readCopy(files, copies, next++);
}
