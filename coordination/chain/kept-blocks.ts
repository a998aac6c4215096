/**
 * Which blocks the orderers keep for gateways, so that a snapshot is written before it is needed.
 *
 * They keep the *remembered* blocks: the newest 2 × `window`, and `duplicateWindow` envelopes before them. With the setting
 * `hardened`, two rules make that fit both a small disk and a large tree (`orderer/pruning/gateway-blocks.ts`):
 *
 * - Of the remembered blocks before the newest complete snapshot, only those within `recentBytesOf` of the end stay.
 * - A snapshot stays whole, with the blocks after it, while one of the kept remembered blocks has a piece of it. An empty
 *   piece, the *reminder*, is enough. So a large tree need not be written again until the chain has grown by its size.
 *
 * Where the limit of a disk needs the room, only `exemptBytesOf` stay, so that reminders alone keep nothing.
 */
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { highestLimits } from '../state/limits.ts';
import type { AppliedChain } from './applied-chain.ts';

/** A place in the chain. The counts are those of `AppliedChain`. */
export type Position = {
  readonly height: number;
  readonly envelopeCount: number;
  readonly byteCount: number;
};

export const chainStart: Position = { height: 1, envelopeCount: 0, byteCount: 0 };

export const positionOf = ({ head, envelopeCount, byteCount }: AppliedChain): Position => ({
  height: head.height,
  envelopeCount,
  byteCount,
});

export const allowsPruning = ({ head }: AppliedChain): boolean =>
  head.config.settings.pruning === 'allowed';

/** Half of what a limit of the disk reserves for the newest blocks. */
export const recentBytesOf = ({ window, blockBytesPreferred }: ChannelSettings): number =>
  window * blockBytesPreferred;

/** No piece keeps a block that is further from the end of the chain, so a faulty writer cannot keep all. */
export const snapshotDistanceBytesMax = 4 * highestLimits.treeBytes;

/**
 * How much of the end of the chain stays beyond the limit of a disk, if it has this many bytes in pieces of snapshots.
 * A tree needs about three times its size, and the factor leaves room for full blocks between the pieces.
 */
export const exemptBytesOf = (settings: ChannelSettings, pieceBytes: number): number =>
  2 * recentBytesOf(settings) + Math.min(32 * pieceBytes, snapshotDistanceBytesMax);

/** No piece of a snapshot has this index, so that earlier versions ignore a reminder. */
export const reminderIndex = -1;

/** A snapshot is due at this share. The rest leaves time to write it, and for another gateway to fetch it. */
export const dueShare = 1 / 4;

/**
 * How much the chain has grown since a position, as a share of the blocks that orderers keep. While the share is below 1,
 * every orderer still has all blocks from that position on. `snapshotBytes`: the size of a snapshot that reminders keep.
 */
export function shareOfKeptBlocks(
  appliedChain: AppliedChain,
  since: Position,
  snapshotBytes = 0,
): number {
  if (!allowsPruning(appliedChain)) return 0;
  const { head, envelopeCount, byteCount } = appliedChain;
  const { settings } = head.config;
  const ofRemembered = Math.min(
    (head.height - since.height) / (2 * settings.window),
    (envelopeCount - since.envelopeCount) / settings.duplicateWindow,
  );
  if (!settings.hardened) return ofRemembered;
  const bytes = byteCount - since.byteCount;
  const share = Math.max(ofRemembered, bytes / recentBytesOf(settings));
  return snapshotBytes > 0 ? Math.min(share, (dueShare * bytes) / snapshotBytes) : share;
}
