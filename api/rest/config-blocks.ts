/**
 * Collects the config blocks that a receipt or a piece of evidence includes. With them, a verifier
 * that trusts only block 0 can derive the consenters of a later block.
 */
import type { BlockNumber } from '../../ledger/types.ts';
import { isProblem, type Problem } from '../http/errors.ts';
import type { ChannelContext } from './channel-contexts.ts';

/**
 * Returns the config blocks between block 0 and block `number`, oldest first. It walks backwards:
 * each block names the newest config block up to itself.
 */
export async function readConfigBlocksBelow(
  { blockCache }: ChannelContext,
  number: BlockNumber,
): Promise<Uint8Array[] | Problem> {
  const configBlocks: Uint8Array[] = [];
  for (let next = number - 1; next > 0;) {
    const head = await blockCache.readHead(next);
    if (isProblem(head)) return head;
    if (head.lastConfig === 0) break;
    const configBlock = await blockCache.read(head.lastConfig);
    if (isProblem(configBlock)) return configBlock;
    configBlocks.unshift(configBlock.bytes);
    next = head.lastConfig - 1;
  }
  return configBlocks;
}
