/** Measures how soon the orderers may prune a given block, so that a snapshot is written before that. */
import type { AppliedChain } from './applied-chain.ts';

/** A place in the chain. `envelopeCount`: as in `AppliedChain`. */
export type Position = { readonly height: number; readonly envelopeCount: number };

export const chainStart: Position = { height: 1, envelopeCount: 0 };

export const positionOf = ({ head, envelopeCount }: AppliedChain): Position => ({
  height: head.height,
  envelopeCount,
});

export const allowsPruning = ({ head }: AppliedChain): boolean =>
  head.config.settings.pruning === 'allowed';

/**
 * How much the chain has grown since a position, as a share of the part that orderers never prune: the newest
 * 2 × `window` blocks, and `duplicateWindow` envelopes. While the share is below 1, every orderer still has
 * all blocks from that position on.
 */
export function shareOfKeptBlocks(appliedChain: AppliedChain, since: Position): number {
  if (!allowsPruning(appliedChain)) return 0;
  const { head, envelopeCount } = appliedChain;
  const { window, duplicateWindow } = head.config.settings;
  return Math.min(
    (head.height - since.height) / (2 * window),
    (envelopeCount - since.envelopeCount) / duplicateWindow,
  );
}

/** A snapshot is due at this share. The rest leaves time to write it, and for another gateway to fetch it. */
export const dueShare = 1 / 4;
