/**
 * Opens the chain in the block database and determines its height. The database may lose synced
 * blocks without an error; the tip file records how many there were. Damage to other blocks is
 * detected when they are read.
 */
import type { Crypto } from '../crypto/crypto.ts';
import type { Folder } from '../io/disk.ts';
import { DualSlotFile, type SlotValue } from '../io/dual-slot-file.ts';
import { equalBytes } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';
import { ChainStore, type PrunableSegments, type SetTimer } from './chain-store.ts';
import { HashIndex } from './hash-index.ts';
import { type StoredRange, wholeChain } from './pruning-marks.ts';
import type { ReadTrace } from './read-trace.ts';
import { recordedHeaderHash } from './record.ts';
import type { RepairableDatabase } from './repairable-database.ts';
import type { Store } from './store.ts';

/**
 * The tip file is outside the ledger folder: if the folder is lost, the tip still shows its height.
 */
export const fileNames = { ledger: 'ledger', tip: 'tip' } as const;
export const emptyTip: SlotValue = { height: 0, hash: new Uint8Array(32) };

export type OpenChainOptions = {
  /** The orderer's folder, which contains the ledger. */
  readonly home: Folder;
  readonly crypto: Crypto;
  readonly onFatal: (error: Error) => void;
  readonly setTimer: SetTimer;
  /** Called for each problem that was found and handled while the store is open. */
  readonly onNote?: (note: string) => void;
  /** Memory for the newest blocks, in bytes. */
  readonly recentBytes: number;
  /** Absent if the primary database has no segments: then nothing can be pruned. */
  readonly pruning?: { readonly segments: PrunableSegments; readonly range: StoredRange };
};

/** Opens the store. `notes` already contains what was found when the files were opened. */
export async function openChain(
  { home, crypto, onFatal, onNote, setTimer, recentBytes, pruning }: OpenChainOptions,
  tip: DualSlotFile,
  database: RepairableDatabase,
  reads: ReadTrace,
  notes: string[],
): Promise<Store> {
  const { segments, range = wholeChain } = pruning ?? {};
  await segments?.removeBelow(range.oldest);
  const { height, hash } = await findNewestBlock(database, tip.value, range);
  if (height < tip.value.height) {
    notes.push(`blocks ${height} to ${tip.value.height - 1} are lost: other orderers have them`);
  }
  // Even if it does not change: the last process may have ended before the file was on disk.
  await tip.write(height > tip.value.height ? { height, hash } : tip.value);
  const index = await HashIndex.open(
    home.folder(fileNames.ledger).folder('index'),
    height,
    (from, to) => database.recordsForIndex(from, to),
    onFatal,
    range.oldest,
  );
  index.onDamage = (why) => onNote?.(`${why}: rebuilding this part of the index`);
  const opened = { height, tip: hash, notes };
  return ChainStore.open({
    crypto,
    database,
    tip,
    index,
    reads,
    recentBytes,
    onFatal,
    setTimer,
    opened,
    segments,
    range,
  });
}

/**
 * Opens the tip file, or creates it again. All blocks below `durableHeight` were durable; if the
 * file was lost, any may have been.
 */
export async function openTip(
  home: Folder,
  notes: string[],
): Promise<{ readonly tip: DualSlotFile; readonly durableHeight: BlockNumber }> {
  const tip = await DualSlotFile.open(home, fileNames.tip);
  const path = `${home.path}/${fileNames.tip}`;
  if (tip?.isTorn) notes.push(`${path}: one of two copies was damaged, using the other one`);
  if (tip !== undefined) return { tip, durableHeight: tip.value.height };
  notes.push(
    `${path} is missing or damaged: lost blocks at the end of the ledger cannot be detected`,
  );
  await home.remove(fileNames.tip);
  const created = await DualSlotFile.create(home, fileNames.tip, emptyTip);
  return { tip: created, durableHeight: Number.POSITIVE_INFINITY };
}

/**
 * Determines the height, and the header hash of the newest block. Throws if tip file and ledger
 * belong to different chains.
 */
async function findNewestBlock(
  database: RepairableDatabase,
  tip: SlotValue,
  { oldest, previousHash }: StoredRange,
): Promise<SlotValue> {
  const headerHashAt = async (height: number): Promise<Uint8Array | undefined> => {
    if (height === oldest) return previousHash;
    const record = await database.record(height - 1);
    return record && recordedHeaderHash(record);
  };
  const hashAtTip = await headerHashAt(tip.height);
  if (tip.height > 0 && hashAtTip !== undefined && !equalBytes(hashAtTip, tip.hash)) {
    throw new Error(`block ${tip.height - 1} in the ledger does not match the tip file`);
  }
  for (let height = Math.max(oldest, await database.count()); ; height -= 1) {
    // The newest block itself may be damaged. Its header hash is enough to repair it and to append
    // further blocks.
    const hash = (await headerHashAt(height)) ?? (height === tip.height ? tip.hash : undefined);
    if (hash !== undefined) return { height, hash };
  }
}
