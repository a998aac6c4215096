/**
 * Reads the ledger of an orderer that may be running, from another process, and changes nothing in
 * it. The database is locked, so only the files of blocks are read. They are only appended to, and the
 * tip file names the blocks that are complete. So the blocks below the height at the opening are a
 * consistent chain, whatever the orderer does meanwhile.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DiskFile, diskFolder, type Folder, ignoreUnreadable } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import type { BlockNumber } from '../types.ts';
import { BlockFiles } from './block-files.ts';
import { readChain, readCopy } from './build-records.ts';
import { type EarlierDatabase, hasBlocksInLevel, openEarlierDatabase } from './earlier-database.ts';
import { fileNames, isSegment } from './file-names.ts';
import { readPruningMarks, type StoredRange } from './pruning-marks.ts';
import type { FoundBlock } from './record-database.ts';

/** A block cannot be read because the orderer has pruned it. */
export class PrunedBlockError extends Error {}

export type LedgerReader = Pick<StoredRange, 'oldest' | 'kept'> & {
  readonly height: number;
  /** Rejects if the block is damaged, or was pruned since and is not held. Only checksums are verified. */
  block(number: BlockNumber): Promise<Uint8Array>;
  /** All stored blocks, ascending, beginning with the kept ones. Rejects like `block`. */
  blocks(): AsyncGenerator<Uint8Array>;
  close(): Promise<void>;
};

/** The number of durable blocks in the ledger of this folder; undefined if its tip file is lost. */
export async function readDurableHeight(home: string): Promise<number | undefined> {
  const tip = await DualSlotFile.open(readOnly(diskFolder(home)), fileNames.tip);
  await tip?.close();
  return tip?.value.height;
}

/**
 * `home`: the folder that contains the ledger. Rejects if the ledger has lost its newest blocks. Up to
 * `heldFilesMax` of the oldest segments stay open until `close`, so they can be read after a pruning.
 */
export async function openLedgerReader(home: string, heldFilesMax = 0): Promise<LedgerReader> {
  const folder = diskFolder(join(home, fileNames.ledger, fileNames.blocks));
  const held = new Map<string, DiskFile>();
  const release = () => Promise.all([...held.values()].map((file) => file.close()));
  try {
    for (const name of (await folder.list()).filter(isSegment).sort().slice(0, heldFilesMax)) {
      const file = await folder.open(name, 'r').catch(ignoreUnreadable);
      if (file !== undefined) held.set(name, file);
    }
    const reader = await openBlocks(home, readOnly(folder, held));
    return { ...reader, close: () => reader.close().finally(release) };
  } catch (error) {
    await release();
    throw error;
  }
}

/** `folder` has the files of blocks. */
async function openBlocks(home: string, folder: Folder): Promise<LedgerReader> {
  const ledger = readOnly(diskFolder(join(home, fileNames.ledger)));
  const tipHeight = await readDurableHeight(home);
  const durableHeight = tipHeight ?? Number.POSITIVE_INFINITY;
  const { oldest, kept } = await readPruningMarks(folder);
  const files = await BlockFiles.open(folder);
  const copies = await files.findCopies();
  const earlier: EarlierDatabase[] = [];
  let scratch: string | undefined;
  const close = async (): Promise<void> => {
    for (const source of [files, ...earlier]) await source.close();
    if (scratch !== undefined) await rm(scratch, { recursive: true, force: true });
  };
  /** A block that the files lack may be in the databases of an earlier format. */
  const bytesOf = async (found: FoundBlock): Promise<Uint8Array> => {
    if (typeof found !== 'number') return found.bytes;
    for (const database of earlier)
      for (const { bytes } of await database.entries(found, found + 1)) return bytes;
    const isPruned = found >= oldest && found < (await readPruningMarks(folder)).oldest;
    if (isPruned) throw new PrunedBlockError(`block ${found} was pruned meanwhile`);
    throw new Error(`block ${found} is damaged`);
  };
  async function* read(from: BlockNumber, to: BlockNumber): AsyncGenerator<Uint8Array> {
    for (const number of [...kept].sort((a, b) => a - b))
      if (number >= from && number < to) yield bytesOf(await readCopy(files, copies, number));
    const scan = { from: Math.max(from, oldest), durableHeight };
    if (scan.from < to)
      for await (const found of readChain(files, copies, scan, to)) yield bytesOf(found);
  }
  try {
    const first = hasBlocksInLevel(await folder.list()) ? fileNames.blocks : fileNames.earlier;
    for (const name of [first, fileNames.repaired]) {
      const database = await openEarlierDatabase(ledger.folder(name), async () => {
        scratch ??= await mkdtemp(join(tmpdir(), 'verbatim-'));
        return join(scratch, name);
      });
      if (database !== undefined) earlier.push(database);
    }
    let height = Math.max(oldest, files.segmentStarts.at(-1) ?? 0);
    for await (const _ of readChain(files, copies, { from: height, durableHeight })) height += 1;
    for (const database of earlier) height = Math.max(height, await database.height());
    if (height < (tipHeight ?? 0))
      throw new Error(`the blocks from ${height} on are lost in ${ledger.path}`);
    const block = async (number: BlockNumber): Promise<Uint8Array> => {
      for await (const bytes of read(number, number + 1)) return bytes;
      throw new PrunedBlockError(`block ${number} was pruned`);
    };
    return { oldest, kept, height, block, blocks: () => read(0, height), close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Files that are opened for writing can only be read, and all other changes are refused. */
function readOnly(folder: Folder, held?: ReadonlyMap<string, DiskFile>): Folder {
  const refuse = () => Promise.reject(new Error(`${folder.path} is damaged`));
  return {
    path: folder.path,
    isReadOnly: true,
    folder: (name) => readOnly(folder.folder(name)),
    list: () => folder.list(),
    async open(name, flags) {
      if (!flags.startsWith('r')) return refuse();
      const file = held?.get(name);
      if (file === undefined) return folder.open(name, 'r');
      return {
        size: () => file.size(),
        birthTime: () => file.birthTime(),
        read: (at, into) => file.read(at, into),
        write: refuse,
        sync: refuse,
        close: async () => {},
      };
    },
    allocateAligned: (bytes) => folder.allocateAligned(bytes),
    sync: async () => {},
    make: refuse,
    openDurable: refuse,
    rename: refuse,
    remove: refuse,
  };
}
