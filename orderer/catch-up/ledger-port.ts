/** How a download verifies blocks and appends them to the ledger of a running channel. */
import { blockBytesLimit } from '../../ledger/config/limits.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { Services } from '../services/services.ts';
import { appendRun } from '../verification/received-blocks.ts';
import type { BlockSource, DownloadPort } from './download.ts';

export type BlockTarget = {
  /** Appends the next block, which is verified. */
  readonly append: (block: NewBlock) => void;
  /** The ledger has another certified block with this number than the others. */
  readonly onConflict: (block: BlockNumber) => void;
  /** True while nothing may be appended, as when `configs` still lacks a config that was decided here. */
  readonly mustWait?: () => boolean;
};

export type FetchListener = {
  /** Called for each fetched block, in the turn in which it is appended. `configs` has its config. */
  readonly onFetchedBlock?: (block: NewBlock) => void;
};

export function ledgerPort(
  services: Pick<Services, 'crypto' | 'configs' | 'store' | 'blockVerifier'> & FetchListener,
  { append, onConflict, mustWait }: BlockTarget,
): Omit<DownloadPort<BlockSource>, 'onInvalidBlocks' | 'onUnusedResponse'> {
  const { configs, store, blockVerifier, onFetchedBlock } = services;
  return {
    store,
    blockBytesMax: () => blockBytesLimit,
    verify: (from, blocks) => blockVerifier.verify(configs.at(from), from, blocks),
    // A damaged block may hide the config in force. Under an earlier one, a true block would seem forged.
    configBlockAt: (from) =>
      mustWait?.() || configs.unreadableBlocksFor(from).length > 0
        ? undefined
        : configs.at(from).block,
    append(run) {
      const from = store.height;
      const why = appendRun(run, services, store, append, onConflict);
      for (const block of run.blocks)
        if (from <= block.number && block.number < store.height) onFetchedBlock?.(block);
      return why;
    },
  };
}
