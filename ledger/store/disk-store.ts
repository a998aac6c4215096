/**
 * Creates and opens the store on disk. Opening succeeds even if files are damaged or missing,
 * and reports what was found.
 */

import type { Folder } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import type { Crypto } from '../crypto-interface.ts';
import type { OnProgress, Store } from '../store-interface.ts';
import { BlockFiles, defaultFileOptions } from './block-files.ts';
import type { SetTimer } from './chain-store.ts';
import { DiskChain } from './disk-chain.ts';
import { fileNames } from './file-names.ts';
import { completeLock, takeSecondLock } from './ledger-lock.ts';
import { readDurableHeight } from './ledger-reader.ts';
import { openLevelDatabase } from './level-database.ts';
import { migrate } from './migration.ts';
import { emptyTip, openChain } from './open-chain.ts';
import { writeGuards } from './version-guards.ts';

type StoreOptions = {
  /** The orderer's folder, which contains the ledger. */
  readonly home: Folder;
  readonly crypto: Crypto;
  /**
   * Called if a write failed. From then on, no block is written and `durableHeight` does not rise:
   * the store must be closed, and the next opening checks what is on disk. Default: throws
   * asynchronously.
   */
  readonly onFatal?: (error: Error) => void;
  /** Called for each problem that was handled without a loss of blocks. */
  readonly onNote?: (note: string) => void;
  /** Default: `onNote` gets the progress of a migration or of a new database, about once a second. */
  readonly onProgress?: OnProgress | undefined;
  /** The largest size of the files in which blocks are stored and pruned. Default: 64 MiB. */
  readonly segmentBytes?: number;
  /** A smaller size for those files, which may change while the store is open. */
  readonly segmentBytesPreferred?: () => number;
  /** Memory for the newest blocks, which may change while the store is open. Default: 16 MiB. */
  readonly recentBytes?: () => number;
};

const progressIntervalMs = 1_000;

/**
 * Creates an empty store. Only a new folder gets one: if a store is missing later, it was lost.
 * Rejects if there is one.
 */
export async function createStore(home: Folder): Promise<void> {
  const ledger = home.folder(fileNames.ledger);
  await ledger.make();
  await (await DualSlotFile.create(home, fileNames.tip, emptyTip)).close();
  await writeGuards(ledger);
}

/**
 * Opens the store and checks which blocks it contains. Rejects if another process has it open, or
 * if the disk fails.
 */
export async function openStore(options: StoreOptions): Promise<Store> {
  const { home, crypto, onFatal = throwLater, onNote = () => {} } = options;
  const { segmentBytes = defaultFileOptions.segmentBytes, segmentBytesPreferred } = options;
  const fileOptions = { ...defaultFileOptions, segmentBytes, segmentBytesPreferred };
  const { recentBytes = () => 16 << 20 } = options;
  const onProgress = options.onProgress ?? throttleProgress(onNote);
  const notes: string[] = [];
  const ledger = home.folder(fileNames.ledger);
  await ledger.make();
  await migrate(ledger, { ...fileOptions, onNote, onProgress }, notes);
  const folder = ledger.folder(fileNames.blocks);
  const files = await BlockFiles.open(folder, fileOptions);
  const openDatabase = async (isCleared: boolean) => {
    const database = await openLevelDatabase(ledger.folder(fileNames.database), isCleared, () =>
      takeSecondLock(ledger),
    );
    await completeLock(ledger).catch(async (error) => {
      await database.close();
      throw error;
    });
    return database;
  };
  // Without the tip file, any block may have been reported as durable.
  const durableHeight = (await readDurableHeight(home.path)) ?? Number.POSITIVE_INFINITY;
  const sources = { crypto, folder, files, openDatabase, onNote, onProgress, onFatal };
  const chain = await DiskChain.open(sources, durableHeight).catch(async (error) => {
    await files.close();
    throw error;
  });
  return openChain({ ...options, onFatal, onNote, setTimer, recentBytes }, chain, notes);
}

/** Reports the first step of each task at once, and later ones at intervals. */
function throttleProgress(onNote: (note: string) => void): OnProgress {
  let last = { task: '', timeMs: 0 };
  return (task, done, total) => {
    const timeMs = performance.now();
    if (task === last.task && timeMs < last.timeMs + progressIntervalMs) return;
    last = { task, timeMs };
    onNote(`${task}: ${done} of ${total} blocks`);
  };
}

function throwLater(error: Error): void {
  setImmediate(() => {
    throw error;
  });
}

const setTimer: SetTimer = (action, delayMs) => {
  const timer = setTimeout(action, delayMs);
  return () => clearTimeout(timer);
};
