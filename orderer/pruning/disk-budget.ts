/**
 * What a channel needs of a disk, and the channel settings with which a limit holds. However much is pruned, the
 * ledger keeps two windows of blocks (`pruner.ts`), and the journal the batches of up to two windows. All orderers must
 * have the same window, so the administrator's command derives it from the limit, and no orderer does so alone.
 */
import { type ChannelSettings, defaultSettings } from '../../ledger/config/settings.ts';

/** The settings that follow from the limit. */
export type Windows = Pick<
  ChannelSettings,
  'window' | 'checkpointInterval' | 'depth' | 'blockBytesPreferred'
>;

const mebibyte = 2 ** 20;
/** The lowest window that a channel accepts (`ledger/config/transition.ts`). */
const windowMin = 8;
const blockBytesMin = 128 << 10;
/** LevelDB's log and upper tables, the configs, and the newest tiles of the Merkle tree. */
const smallFilesBytes = 3 * mebibyte;
/** For the records, the index and the Merkle tree of blocks, and for the unused ends of the journal's files. */
const overheadFactor = 4 / 3;
/** A journal has a file that is trimmed in part, one that is written, and one that is prepared. */
const partialJournalFiles = 3;

/** Pruning deletes whole files of blocks. `shareBytes`: the part of the limit that falls to one channel. */
export const blockFileBytes = (shareBytes: number): number =>
  Math.min(64 * mebibyte, Math.max(mebibyte, shareBytes / 32));

export const journalFileBytes = (shareBytes: number): number =>
  [64 * mebibyte, 16 * mebibyte].find((bytes) => 32 * bytes <= shareBytes) ?? 4 * mebibyte;

/** Pruning begins this far below the limit, which leaves room for what arrives meanwhile. */
export const headroomOf = (limitBytes: number): number =>
  Math.min(2e9, Math.max(limitBytes / 10, Math.min(limitBytes / 4, 32e6)));

/** The most that a channel under full load cannot delete, if no block has more than `blockBytes`. */
function keptBytesMax(
  { window, checkpointInterval, duplicateWindow, blockEnvelopesMax }: ChannelSettings,
  ordererCount: number,
  blockBytes: number,
  shareBytes: number,
): number {
  const ledgerBlocks = 2 * window + checkpointInterval;
  // Each orderer has up to half a window of undecided batches, and admits no more than about 16.
  const journalBlocks = 2 * window + ordererCount * Math.min(window / 2, 16);
  const files = blockFileBytes(shareBytes) + partialJournalFiles * journalFileBytes(shareBytes);
  const summary = 36 * Math.max(duplicateWindow, window * blockEnvelopesMax);
  const blocks = overheadFactor * (ledgerBlocks + journalBlocks) * blockBytes;
  return blocks + files + summary + smallFilesBytes;
}

/** True if the share suffices while no transaction is larger than a full block. */
export const fitsShare = (
  settings: ChannelSettings,
  ordererCount: number,
  shareBytes: number,
  blockBytes = settings.blockBytesPreferred,
): boolean => keptBytesMax(settings, ordererCount, blockBytes, shareBytes) <= 0.9 * shareBytes;

/** A transaction that is larger than `blockBytesPreferred` has a block of its own. */
export const largestBlockOf = ({
  blockBytesPreferred,
  envelopeBytesMax,
}: ChannelSettings): number => Math.max(blockBytesPreferred, envelopeBytesMax);

/** The smallest share that suffices, rounded up to 10 MB. */
export function smallestShare(settings: ChannelSettings, ordererCount: number, blockBytes: number) {
  let shareBytes = 1e7;
  while (!fitsShare(settings, ordererCount, shareBytes, blockBytes))
    shareBytes = 1e7 * Math.ceil((1.01 * shareBytes) / 1e7);
  return shareBytes;
}

/**
 * Ever smaller settings, beginning with these. Blocks first shrink to one batch, then the window is halved, and only the
 * smallest window gets blocks below the largest transaction. No step changes which transactions are accepted or remembered.
 */
function stepsDownFrom(first: ChannelSettings): ChannelSettings[] {
  const steps = [first];
  const add = (change: Partial<Windows>) => steps.push({ ...steps.at(-1)!, ...change });
  if (first.blockBytesPreferred > first.batchBytesMax)
    add({ blockBytesPreferred: first.batchBytesMax });
  for (let window = first.window / 2; window >= windowMin; window /= 2) {
    const checkpointInterval = Math.min(first.checkpointInterval, window / 4);
    add({ window, checkpointInterval, depth: Math.min(first.depth, window / 2) });
  }
  for (let bytes = steps.at(-1)!.blockBytesPreferred >> 1; bytes >= blockBytesMin; bytes >>= 1)
    add({ blockBytesPreferred: bytes });
  return steps;
}

export const windowsOf = (settings: ChannelSettings): Windows => {
  const { window, checkpointInterval, depth, blockBytesPreferred } = settings;
  return { window, checkpointInterval, depth, blockBytesPreferred };
};

export const haveSameWindows = (a: ChannelSettings, b: ChannelSettings): boolean =>
  JSON.stringify(windowsOf(a)) === JSON.stringify(windowsOf(b));

/**
 * The largest settings that fit the share, or else the smallest ones. Those that an earlier limit has lowered rise
 * again, up to the defaults. Those that an operator has chosen are only lowered.
 */
export function fitToShare(
  settings: ChannelSettings,
  ordererCount: number,
  shareBytes: number,
): ChannelSettings {
  const blockBytesPreferred = Math.min(defaultSettings.blockBytesPreferred, settings.blockBytesMax);
  const usual = stepsDownFrom({ ...settings, ...windowsOf(defaultSettings), blockBytesPreferred });
  const isDerived = usual.some((step) => haveSameWindows(step, settings));
  const steps = isDerived ? usual : stepsDownFrom(settings);
  return (
    steps.find((step) => fitsShare(step, ordererCount, shareBytes, largestBlockOf(step))) ??
    steps.find((step) => step.window <= windowMin && fitsShare(step, ordererCount, shareBytes)) ??
    steps.at(-1)!
  );
}
