/** The guard before each answer that a block does not exist, or that a transaction is in no block. */
import { pollUntil } from '../base/waits.ts';
import type { CancelSignal, ChannelPort } from './port.ts';

/** Blocks that are under way take milliseconds. After this time the client may ask another orderer. */
export const denialWaitMs = 1_000;

/**
 * Resolves to true when the orderer has all blocks that were certified anywhere before this call, and to
 * false if it cannot confirm that in time.
 */
export const confirmNewestBlocks = (
  port: Pick<ChannelPort, 'watchNewestBlocks'>,
  signal?: CancelSignal,
): Promise<boolean> => pollUntil(port.watchNewestBlocks(), denialWaitMs, signal);

/**
 * A search that finds nothing shows only that this orderer has not got it: others may have later blocks, and a damaged
 * block may hide it. So every 404 of a read and every final rejection comes after this call, which returns the reason
 * against that answer. Blocks may arrive meanwhile, so a search counts only if it is repeated, or did not need those.
 */
export async function doubtAbsence(
  port: Pick<ChannelPort, 'watchNewestBlocks' | 'findUnsearchableBlock'>,
  signal?: CancelSignal,
): Promise<'lagging' | { readonly damagedBlock: number } | undefined> {
  if (!(await confirmNewestBlocks(port, signal))) return 'lagging';
  const damagedBlock = await port.findUnsearchableBlock();
  return damagedBlock === undefined ? undefined : { damagedBlock };
}
