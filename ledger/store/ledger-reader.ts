/**
 * Reads the ledger of an orderer that may be running, from another process, and changes nothing in
 * it. Segments are only appended to, and the tip file names the blocks that are complete. So the
 * blocks below the height at the opening are a consistent chain, whatever the orderer does meanwhile.
 */
import { copyFile, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Crypto } from '../crypto/crypto.ts';
import { diskFolder, type Folder } from '../io/disk.ts';
import { DualSlotFile } from '../io/dual-slot-file.ts';
import type { BlockNumber } from '../types.ts';
import type { BlockDatabase, Row } from './block-database.ts';
import { storedBlockError } from './block-integrity.ts';
import { createBlockDatabase, openBlockDatabase } from './level-block-database.ts';
import { fileNames } from './open-chain.ts';
import { readPruningMarks, type StoredRange } from './pruning-marks.ts';
import { ReadTrace } from './read-trace.ts';
import { SegmentBlockDatabase } from './segment-block-database.ts';
import { blocksFolder, earlierFolder, isEarlierFormat } from './stored-format.ts';

export type LedgerReader = Pick<StoredRange, 'oldest' | 'kept'> & {
  readonly height: number;
  /** Some consecutive blocks, at least one. Rejects if the first is damaged, or was pruned since. */
  read(from: BlockNumber, countMax: number): Promise<Uint8Array[]>;
  close(): Promise<void>;
};

const repairedFolder = 'repaired';

/** The number of durable blocks in the ledger of this folder; undefined if its tip file is lost. */
export async function readDurableHeight(home: string): Promise<number | undefined> {
  const tip = await DualSlotFile.open(readOnly(diskFolder(home)), fileNames.tip);
  await tip?.close();
  return tip?.value.height;
}

/** `home`: the folder that contains the ledger. Rejects if the ledger has lost its newest blocks. */
export async function openLedgerReader(home: string, crypto: Crypto): Promise<LedgerReader> {
  const ledger = readOnly(diskFolder(join(home, fileNames.ledger)));
  const folder = ledger.folder(blocksFolder);
  const durableHeight = await readDurableHeight(home);
  const { oldest, kept } = await readPruningMarks(folder);
  const copies = new DatabaseCopies(ledger);
  try {
    const earlierName = isEarlierFormat(await folder.list()) ? blocksFolder : earlierFolder;
    const segments = await SegmentBlockDatabase.open({
      folder,
      durableHeight: durableHeight ?? Number.POSITIVE_INFINITY,
      segmentBytes: 0,
      randomBytes: (count) => new Uint8Array(count),
      earlier: oldest === 0 ? await copies.open(earlierName) : undefined,
    });
    copies.onClose(() => segments.close());
    const height = ((await segments.lastNumber()) ?? -1) + 1;
    if (height < (durableHeight ?? 0))
      throw new Error(`the blocks from ${height} on are lost in ${ledger.path}`);
    const intact = (from: BlockNumber, rows: readonly Row[]): Uint8Array[] => {
      const end = rows.findIndex(({ bytes, record }, i) =>
        storedBlockError(crypto, from + i, bytes, record),
      );
      return rows.slice(0, end < 0 ? undefined : end).map(({ bytes }) => bytes!);
    };
    const read = async (from: BlockNumber, countMax: number): Promise<Uint8Array[]> => {
      const written = intact(from, await segments.rows(from, Math.min(height, from + countMax)));
      if (written.length > 0) return written;
      const repaired = await copies.open(repairedFolder);
      const copy = intact(from, (await repaired?.rows(from, from + 1)) ?? []);
      if (copy.length > 0) return copy;
      const isPruned = from >= oldest && from < (await readPruningMarks(folder)).oldest;
      throw new Error(`block ${from} ${isPruned ? 'was pruned meanwhile' : 'is damaged'}`);
    };
    return { oldest, kept, height, read, close: () => copies.close() };
  } catch (error) {
    await copies.close();
    throw error;
  }
}

/**
 * Takes the lock with which an orderer keeps other processes out of its ledger, without opening that
 * ledger: an empty database in `scratch` gets the same lock file. Returns a function that releases
 * it; undefined if an orderer has it.
 */
export async function lockLedger(
  home: string,
  scratch: string,
): Promise<(() => Promise<void>) | undefined> {
  const locked = diskFolder(resolve(home, fileNames.ledger, repairedFolder));
  if (!(await locked.list()).includes('LOCK')) return async () => {};
  const folder = diskFolder(scratch);
  await folder.folder('lock').make();
  await symlink(join(locked.path, 'LOCK'), join(scratch, 'lock/LOCK'));
  const reads = await ReadTrace.open(folder, 'reads');
  try {
    const database = await createBlockDatabase(folder, 'lock', reads);
    return () => database.close();
  } catch (error) {
    if ((error as { cause?: { code?: string } }).cause?.code !== 'LEVEL_LOCKED') throw error;
    return undefined;
  } finally {
    await reads.close();
  }
}

/**
 * Only one process can open a LevelDB database, and opening it writes. So each is opened as a copy in
 * a temporary folder, with links to its tables, which LevelDB never changes.
 */
class DatabaseCopies {
  readonly #ledger: Folder;
  readonly #databases = new Map<string, BlockDatabase>();
  readonly #closers: (() => Promise<void>)[] = [];

  constructor(ledger: Folder) {
    this.#ledger = ledger;
  }

  /** Undefined if the ledger has no such database. */
  async open(name: string): Promise<BlockDatabase | undefined> {
    if (this.#databases.has(name)) return this.#databases.get(name);
    const original = this.#ledger.folder(name);
    const files = await original.list();
    if (files.length === 0) return undefined;
    const scratch = diskFolder(await mkdtemp(join(tmpdir(), 'verbatim-')));
    this.onClose(() => rm(scratch.path, { recursive: true, force: true }));
    await scratch.folder(name).make();
    for (const file of files) {
      const [from, to] = [resolve(original.path, file), join(scratch.path, name, file)];
      if (file.endsWith('.ldb')) await symlink(from, to);
      else if (/^(CURRENT|MANIFEST-\d+|\d+\.log)$/.test(file)) await copyFile(from, to);
    }
    const reads = await ReadTrace.open(scratch, 'reads');
    this.onClose(() => reads.close());
    // Read-only, because a repair would write into the tables of the original.
    const database = await openBlockDatabase(readOnly(scratch), name, reads, []);
    this.onClose(() => database.close());
    this.#databases.set(name, database);
    return database;
  }

  onClose(close: () => Promise<void>): void {
    this.#closers.unshift(close);
  }

  async close(): Promise<void> {
    for (const close of this.#closers.splice(0)) await close();
  }
}

/** Files that are opened for writing can only be read, and all other changes are refused. */
function readOnly(folder: Folder): Folder {
  const refuse = () => Promise.reject(new Error(`${folder.path} is damaged`));
  return {
    path: folder.path,
    folder: (name) => readOnly(folder.folder(name)),
    list: () => folder.list(),
    open: (name, flags) => (flags.startsWith('r') ? folder.open(name, 'r') : refuse()),
    readSync: (name, at, into) => folder.readSync(name, at, into),
    allocateAligned: (bytes) => folder.allocateAligned(bytes),
    sync: async () => {},
    make: refuse,
    openDurable: refuse,
    rename: refuse,
    remove: refuse,
  };
}
