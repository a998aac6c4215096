/**
 * Brings the folder of an earlier stored format into format 9. Segments stay as they are. Blocks that
 * earlier formats have in LevelDB databases are written into files; `build-records.ts` then builds the
 * new database. A source is deleted only after its blocks are durable, so every step can be repeated
 * after a power failure.
 */
import { mkdtemp } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Folder } from '../../base/io/disk.ts';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import { BlockFiles, type BlockFilesOptions } from './block-files.ts';
import type { RecordSources } from './build-records.ts';
import { type EarlierDatabase, hasBlocksInLevel, openEarlierDatabase } from './earlier-database.ts';
import { fileNames, markerOf, segmentName } from './file-names.ts';
import { lockLedger } from './ledger-lock.ts';
import { LockedLedgerError } from './level-database.ts';
import { readPruningMarks } from './pruning-marks.ts';
import { type Entry, encodeEntries, entryLength, markerBytes } from './segment-entry.ts';
import { hasGuards, writeGuards } from './version-guards.ts';

type MigrationOptions = BlockFilesOptions & Pick<RecordSources, 'onNote' | 'onProgress'>;

const scratchPrefix = 'migration-';
/** The blocks of one write are in memory together. */
const writeBytesMax = 16 << 20;
const blocksPerRead = 16;

/** Does nothing if the folder has format 9. Rejects if an orderer runs in it. */
export async function migrate(
  ledger: Folder,
  options: MigrationOptions,
  notes: string[],
): Promise<void> {
  if (await hasGuards(ledger)) return;
  const scratch = await mkdtemp(join(ledger.path, scratchPrefix));
  try {
    const unlock = await lockLedger(ledger, scratch);
    if (unlock === undefined) throw new LockedLedgerError();
    try {
      for (const name of await ledger.list())
        if (name.startsWith(scratchPrefix) && name !== basename(scratch)) await ledger.remove(name);
      await convert(ledger, scratch, options, notes);
    } finally {
      await unlock();
    }
  } finally {
    await ledger.remove(basename(scratch));
  }
}

async function convert(
  ledger: Folder,
  scratch: string,
  options: MigrationOptions,
  notes: string[],
): Promise<void> {
  const blocks = ledger.folder(fileNames.blocks);
  const hasEarlier = (await ledger.list()).includes(fileNames.earlier);
  const isMissing = !hasEarlier && (await blocks.list()).length === 0;
  if (isMissing) notes.push(`${blocks.path} is missing: created an empty folder`);
  else
    options.onNote(
      `migrating ${ledger.path} to stored format 9, which earlier versions cannot open`,
    );
  if (!hasEarlier && hasBlocksInLevel(await blocks.list()))
    await ledger.rename(fileNames.blocks, fileNames.earlier);
  await writeGuards(ledger, [fileNames.blocks]);
  const convertDatabase = async (name: string, write: typeof writeSegments): Promise<void> => {
    const database = await openEarlierDatabase(ledger.folder(name), async () =>
      join(scratch, name),
    );
    await (database && write(database, blocks, options).finally(() => database.close()));
  };
  if ((await readPruningMarks(blocks)).oldest === 0)
    await convertDatabase(fileNames.earlier, writeSegments);
  await convertDatabase(fileNames.repaired, writeCopies);
  for (const name of [fileNames.earlier, 'reads']) await ledger.remove(name);
  await writeGuards(ledger, [fileNames.repaired]);
}

/**
 * Writes the blocks before the first segment, from the newest to the oldest. So the name of the first
 * segment always shows where the work goes on. Damaged blocks are left out: other orderers have them.
 */
async function writeSegments(
  database: EarlierDatabase,
  folder: Folder,
  { segmentBytes, randomBytes, onProgress }: MigrationOptions,
): Promise<void> {
  for (const name of await folder.list()) if (name.endsWith('.new')) await folder.remove(name);
  const height = await database.height();
  let first = Math.min(height, (await BlockFiles.open(folder)).segmentStarts[0] ?? height);
  while (first > 0) {
    const entries: Entry[] = [];
    for (let bytes = 0; first > 0 && bytes < Math.min(segmentBytes, writeBytesMax);) {
      const to = first;
      first = Math.max(0, to - blocksPerRead);
      for (const entry of (await database.entries(first, to)).toReversed()) {
        entries.push(entry);
        bytes += entryLength(entry);
      }
    }
    const name = segmentName(first, randomBytes(markerBytes));
    // Each block counts as a write of its own: all were durable before.
    const pieces = entries.reverse().flatMap((entry) => encodeEntries(markerOf(name), [entry]));
    await writeFileDurably(join(folder.path, name), Buffer.concat(pieces));
    onProgress('converting', height - first, height);
  }
}

async function writeCopies(
  database: EarlierDatabase,
  folder: Folder,
  options: MigrationOptions,
): Promise<void> {
  const files = await BlockFiles.open(folder, options);
  const numbers = await database.numbers();
  for (let done = 0; done < numbers.length; done += blocksPerRead) {
    const read = numbers.slice(done, done + blocksPerRead).map((n) => database.entries(n, n + 1));
    const entries = (await Promise.all(read)).flat();
    if (entries.length > 0) await files.appendCopies(entries);
    options.onProgress('converting', done, numbers.length);
  }
}
