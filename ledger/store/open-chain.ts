/**
 * Opens the store on a durable chain: compares it with the tip file, which records how many blocks
 * there were, and completes the index of transactions. Damage to single blocks is detected when they
 * are read.
 *
 * This is what follows from damage or loss:
 *
 * - A block or a segment is fetched from another orderer. So are the newest blocks or the whole folder, whose loss
 *   the tip file reveals. If both copies in the tip file are lost too, this start cannot detect that.
 * - The database and the index are rebuilt from `blocks/`, so it is always safe to delete `database/` of a stopped
 *   orderer. A pruning mark is written again from the segments and the configs.
 * - With a segment or tip file of another chain, the start fails and names the file.
 *
 * Each start verifies the checksums of LevelDB's tables. A bit that flips later can hide a key for a hash or a
 * creator, but never a record, and a table that shrinks can end the process.
 */

import type { Folder } from '../../base/io/disk.ts';
import { DualSlotFile, type SlotValue } from '../../base/io/dual-slot-file.ts';
import { fromHex, toHex } from '../../base/text.ts';
import type { OnProgress, Store } from '../store-interface.ts';
import { createBlockReader } from './block-reader.ts';
import { ChainStore, type ChainStoreDependencies } from './chain-store.ts';
import type { StoredChain } from './disk-chain.ts';
import { fileNames } from './file-names.ts';
import { HashIndex } from './hash-index.ts';
import { createLookups } from './lookups.ts';

export const emptyTip: SlotValue = { height: 0, hash: new Uint8Array(32) };

type OpenChainOptions = Omit<ChainStoreDependencies, 'chain' | 'tip' | 'index' | 'notes'> & {
  /** The orderer's folder, which contains the ledger. */
  readonly home: Folder;
  readonly onProgress?: OnProgress | undefined;
};

/** `notes` already contains what was found in the files. If this rejects, it has closed `chain`. */
export async function openChain(
  options: OpenChainOptions,
  chain: StoredChain,
  notes: string[],
): Promise<Store> {
  const { home, onFatal, onNote } = options;
  let tip: DualSlotFile | undefined;
  let index: HashIndex | undefined;
  try {
    tip = await openTip(home, notes);
    await compareWithTip(chain, tip.value, notes);
    const { height } = chain.end;
    const hash = fromHex(chain.end.hash)!;
    // Even if it does not change: the last process may have ended before the file was on disk.
    await tip.write(height > tip.value.height ? { height, hash } : tip.value);
    index = await HashIndex.open(
      home.folder(fileNames.ledger).folder(fileNames.index),
      height,
      (from, to) => chain.shortIds(from, to),
      onFatal,
      chain.range.oldest,
      (why) => onNote(`${why}: rebuilding this part of the index`),
    );
    await index.addStoredBlocks(height, options.onProgress);
    const dependencies = { ...options, chain, tip, index, notes };
    const store = new ChainStore(dependencies);
    const reader = createBlockReader(dependencies, store);
    return Object.assign(store, reader, createLookups(dependencies, store, reader));
  } catch (error) {
    await index?.close();
    await Promise.allSettled([tip?.close(), chain.close()]);
    throw error;
  }
}

/** Opens the tip file, or creates it again. */
async function openTip(home: Folder, notes: string[]): Promise<DualSlotFile> {
  const tip = await DualSlotFile.open(home, fileNames.tip);
  const path = `${home.path}/${fileNames.tip}`;
  if (tip?.isTorn) notes.push(`${path}: one of two copies was damaged, using the other one`);
  if (tip !== undefined) return tip;
  notes.push(
    `${path} is missing or damaged: lost blocks at the end of the ledger cannot be detected`,
  );
  await home.remove(fileNames.tip);
  return DualSlotFile.create(home, fileNames.tip, emptyTip);
}

/** Notes lost blocks. Throws if tip file and ledger belong to different chains. */
async function compareWithTip(chain: StoredChain, tip: SlotValue, notes: string[]): Promise<void> {
  const { height } = chain.end;
  if (height < tip.height)
    notes.push(`blocks ${height} to ${tip.height - 1} are lost: other orderers have them`);
  if (height < tip.height || tip.height === 0) return;
  const [record] = await chain.records(tip.height - 1, tip.height);
  if (record !== undefined && record.hash !== toHex(tip.hash))
    throw new Error(
      `block ${tip.height - 1} in the ledger does not match the tip file, so one of the two is of another chain: if the ledger is the right one, delete the file "${fileNames.tip}"`,
    );
}
