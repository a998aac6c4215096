/**
 * What a channel needs of a disk, and the channel settings with which a limit holds. However much is pruned, the
 * ledger keeps two windows of blocks (`pruner.ts`), and the journal the batches of up to two windows. All orderers must
 * have the same window, so the administrator's command derives it from the limit, and no orderer does so alone.
 */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { windowMin } from '../../ledger/config/limits.ts';
import {
  batchHeaderBytes,
  type ChannelSettings,
  defaultSettings,
} from '../../ledger/config/settings.ts';
import { fitsSummary } from '../../ledger/config/transition.ts';

/** The settings that follow from the limit. */
export const windowNames = [
  'window',
  'checkpointInterval',
  'depth',
  'blockBytesPreferred',
  'envelopeBytesMax',
] as const;

type Windows = Pick<ChannelSettings, (typeof windowNames)[number]>;

/** All that decides how much of a disk a channel needs. */
export type Sizing = { readonly settings: ChannelSettings; readonly ordererCount: number };

export const sizingOf = ({ settings, consenters }: ChannelConfig): Sizing => ({
  settings,
  ordererCount: consenters.length,
});

const mebibyte = 2 ** 20;
/** The sizes to which blocks and transactions shrink if the lowest window is not enough. */
const smallBlockBytes = [512 << 10, 256 << 10, 128 << 10];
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
  Math.min(2e9, Math.max(limitBytes / 10, Math.min(0.4 * limitBytes, 128e6)));

/** A transaction that is larger than `blockBytesPreferred` has a block of its own. */
const largestBlockOf = ({ blockBytesPreferred, envelopeBytesMax }: ChannelSettings): number =>
  Math.max(blockBytesPreferred, envelopeBytesMax);

/** The most that a summary takes (`summary.ts`). */
export const summaryBytesOf = ({ duplicateWindow, window, blockEnvelopesMax }: ChannelSettings) =>
  36 * Math.max(duplicateWindow, window * blockEnvelopesMax);

/** The most that a channel under full load cannot delete. */
function keptBytesMax({ settings, ordererCount }: Sizing, shareBytes: number): number {
  const { window, checkpointInterval, duplicateWindow } = settings;
  const ledgerBlocks = 2 * window + checkpointInterval;
  // Each orderer has up to half a window of undecided batches, and admits no more than about 16.
  const journalBlocks = 2 * window + ordererCount * Math.min(window / 2, 16);
  const files = blockFileBytes(shareBytes) + partialJournalFiles * journalFileBytes(shareBytes);
  const blocks = overheadFactor * (ledgerBlocks + journalBlocks) * largestBlockOf(settings);
  // Without `hardened` there is no summary, and the remembered transactions stay whole.
  const remembered = settings.hardened
    ? summaryBytesOf(settings)
    : duplicateWindow * settings.envelopeBytesMax;
  return blocks + files + remembered + smallFilesBytes;
}

/** True if the share suffices for all transactions that the channel accepts. */
export const fitsShare = (sizing: Sizing, shareBytes: number): boolean =>
  keptBytesMax(sizing, shareBytes) <= 0.9 * shareBytes;

/** The smallest share that suffices with these settings, rounded up to 10 MB. */
export function smallestShare(sizing: Sizing): number {
  let shareBytes = 1e7;
  while (!fitsShare(sizing, shareBytes)) shareBytes = 1e7 * Math.ceil((1.01 * shareBytes) / 1e7);
  return shareBytes;
}

/**
 * Ever smaller settings, beginning with these. Blocks first shrink to one batch, and then the window is halved. Only
 * with the lowest window do blocks shrink further, and the largest transaction with them.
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
  for (const bytes of smallBlockBytes)
    add({
      blockBytesPreferred: Math.min(bytes, first.blockBytesPreferred),
      envelopeBytesMax: Math.min(bytes, first.envelopeBytesMax),
    });
  return steps;
}

/** `envelopeBytesMax` as it was before a very small limit lowered it. */
function usualEnvelopeBytes(settings: ChannelSettings): number {
  const { window, blockBytesPreferred, envelopeBytesMax, batchBytesMax } = settings;
  const isLowered =
    window <= windowMin &&
    smallBlockBytes.includes(envelopeBytesMax) &&
    blockBytesPreferred <= envelopeBytesMax;
  return isLowered ? batchBytesMax - batchHeaderBytes : envelopeBytesMax;
}

export const windowsOf = (settings: ChannelSettings): Windows =>
  Object.fromEntries(windowNames.map((name) => [name, settings[name]])) as Windows;

export const haveSameWindows = (a: ChannelSettings, b: ChannelSettings): boolean =>
  windowNames.every((name) => a[name] === b[name]);

/**
 * The settings among which a limit chooses, the largest first. Those that an earlier limit has lowered rise
 * again, up to the defaults. Those that an operator has chosen are only lowered.
 */
function stepsFor(settings: ChannelSettings): ChannelSettings[] {
  const envelopeBytesMax = usualEnvelopeBytes(settings);
  const usual = stepsDownFrom({
    ...settings,
    ...windowsOf(defaultSettings),
    blockBytesPreferred: Math.min(defaultSettings.blockBytesPreferred, settings.blockBytesMax),
    envelopeBytesMax,
  });
  const isDerived = usual.some((step) => haveSameWindows(step, settings));
  return isDerived ? usual : stepsDownFrom({ ...settings, envelopeBytesMax });
}

/** The largest settings that fit the share. Undefined if none do. */
export const fitToShare = ({ settings, ordererCount }: Sizing, shareBytes: number) =>
  stepsFor(settings)
    .filter((step) => fitsSummary({ ...step, pruning: 'allowed' }))
    .find((step) => fitsShare({ settings: step, ordererCount }, shareBytes));

/** The smallest share for which `fitToShare` finds settings, and the smallest that lowers no `envelopeBytesMax`. */
export function lowestShares({ settings, ordererCount }: Sizing) {
  const steps = stepsFor(settings);
  const whole = steps.findLast((step) => step.envelopeBytesMax === steps[0]!.envelopeBytesMax)!;
  return {
    bytes: smallestShare({ settings: steps.at(-1)!, ordererCount }),
    forLargestTransactions: smallestShare({ settings: whole, ordererCount }),
  };
}

/** The command that sets this limit, for messages. */
export const limitCommandFor = (limitBytes: number): string =>
  `\`verbatim network limit ${Math.round(limitBytes) / 1e9}\``;
