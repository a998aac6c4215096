/**
 * Creates and opens the store on disk. Opening succeeds even if files are damaged or missing,
 * and reports what was found.
 */
import type { Crypto } from '../crypto/crypto.ts';
import type { Folder } from '../io/disk.ts';
import { DualSlotFile } from '../io/dual-slot-file.ts';
import type { SetTimer } from './chain-store.ts';
import { createBlockDatabase, openBlockDatabase } from './level-block-database.ts';
import { emptyTip, fileNames, openChain, openTip } from './open-chain.ts';
import { readPruningMarks } from './pruning-marks.ts';
import { ReadTrace } from './read-trace.ts';
import { RepairableDatabase } from './repairable-database.ts';
import { SegmentBlockDatabase } from './segment-block-database.ts';
import type { Store } from './store.ts';
import { blocksFolder, createBlocksFolder, earlierFolder, upgradeFolder } from './stored-format.ts';

export type StoreOptions = {
  /** The orderer's folder, which contains the ledger. */
  readonly home: Folder;
  readonly crypto: Crypto;
  /**
   * Called if a write failed. From then on, nothing is written and `durableHeight` does not rise:
   * the process must exit, and the next start checks what is on disk. Default: throws
   * asynchronously.
   */
  readonly onFatal?: (error: Error) => void;
  /** Called for each problem that was found and handled while the store is open. */
  readonly onNote?: (note: string) => void;
  /** Size of the files in which blocks are stored and pruned. Default: 64 MiB. */
  readonly segmentBytes?: number;
};

/**
 * Creates an empty store. Only `network init` calls it: if a store is missing later, it was lost.
 * Rejects if there is one.
 */
export async function createStore(home: Folder): Promise<void> {
  const folder = home.folder(fileNames.ledger);
  await folder.make();
  await (await DualSlotFile.create(home, fileNames.tip, emptyTip)).close();
  const reads = await ReadTrace.open(folder, 'reads');
  await (await createBlockDatabase(folder, 'repaired', reads)).close();
  await reads.close();
  await createBlocksFolder(folder);
}

/**
 * Opens the store and checks which blocks it contains. Rejects if another process has it open, or
 * if the disk fails.
 */
export async function openStore(options: StoreOptions): Promise<Store> {
  const { home, crypto, onFatal = throwLater, onNote } = options;
  const notes: string[] = [];
  const folder = home.folder(fileNames.ledger);
  await folder.make();
  const reads = await ReadTrace.open(folder, 'reads');
  // Its lock keeps other processes out of the whole folder.
  const repaired = await openBlockDatabase(folder, 'repaired', reads, notes);
  const hasEarlier = await upgradeFolder(folder, notes);
  const range = await readPruningMarks(folder.folder(blocksFolder));
  const removeEarlier = (): Promise<void> => folder.remove(earlierFolder);
  // The last process may have ended while it deleted these files.
  if (range.oldest > 0) await removeEarlier();
  const earlier =
    hasEarlier && range.oldest === 0
      ? await openBlockDatabase(folder, earlierFolder, reads, notes)
      : undefined;
  const { tip, durableHeight } = await openTip(home, notes);
  const blocks = await SegmentBlockDatabase.open({
    folder: folder.folder(blocksFolder),
    durableHeight,
    segmentBytes: options.segmentBytes ?? segmentBytes,
    randomBytes,
    earlier,
    removeEarlier,
  });
  const pruning = { segments: blocks, range };
  const store = await openChain(
    { home, crypto, onFatal, setTimer, recentBytes, pruning, ...(onNote && { onNote }) },
    tip,
    new RepairableDatabase(crypto, blocks, repaired),
    reads,
    notes,
  );
  await reads.clear();
  return store;
}

function throwLater(error: Error): void {
  setImmediate(() => {
    throw error;
  });
}

const recentBytes = 16 << 20;
const segmentBytes = 64 << 20;

const randomBytes = (count: number): Uint8Array => crypto.getRandomValues(new Uint8Array(count));

const setTimer: SetTimer = (action, delayMs) => {
  const timer = setTimeout(action, delayMs);
  return () => clearTimeout(timer);
};
