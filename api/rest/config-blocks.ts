/**
 * Collects the config blocks that a receipt or a piece of evidence includes. With them, a verifier
 * that trusts only block 0 can derive the consenters of a later block.
 */
import type { BlockNumber } from '../../ledger/types.ts';
import { isProblem, type Problem } from '../http/errors.ts';
import type { ChannelContext } from './route.ts';

/**
 * Returns the config blocks between block 0 and block `number`, oldest first. It walks backwards:
 * each block names the newest config block up to itself.
 */
export async function readConfigBlocksBelow(
  { blockCache }: ChannelContext,
  number: BlockNumber,
): Promise<Uint8Array[] | Problem> {
  const configBlocks: Uint8Array[] = [];
  for (let next = number - 1; next > 0; ) {
    const block = await blockCache.read(next);
    if (isProblem(block)) return block;
    const configBlock = await blockCache.read(block.lastConfig);
    if (isProblem(configBlock)) return configBlock;
    if (configBlock.number > 0) configBlocks.unshift(configBlock.bytes);
    next = configBlock.number - 1;
  }
  return configBlocks;
}
