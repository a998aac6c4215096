/** Tells a gateway how soon the orderers may prune blocks that it needs, by the rules of `ledger/coordination/kept-blocks.ts`. */
import { recentBytesOf } from '../../ledger/coordination/kept-blocks.ts';
import type { AppliedChain } from './applied-chain.ts';

/** A place in the chain. The counts are those of `AppliedChain`. */
export type Position = Readonly<ReturnType<typeof positionOf>>;

export const chainStart: Position = { height: 1, envelopeCount: 0, byteCount: 0 };

export const positionOf = ({ head, envelopeCount, byteCount }: AppliedChain) => ({
  height: head.height,
  envelopeCount,
  byteCount,
});

export const allowsPruning = ({ head }: AppliedChain): boolean =>
  head.config.settings.pruning === 'allowed';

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
