/** Compares the hash in a follower's position with the chain of this orderer. */
import type { KnownBlock } from '../formats/positions.ts';
import { type Problem, problem } from '../http/errors.ts';
import type { CancelSignal } from '../port.ts';
import { confirmNewestBlocks } from '../waits.ts';
import type { ChannelContext } from './channel-contexts.ts';
import { formatNumber } from './text.ts';

/**
 * `present`: the chain has this block. `unknown`: this orderer has too few blocks, and may only be
 * behind the others. A problem: the chain lacks the block, or its hash cannot be read.
 */
export async function checkKnownBlock(
  { port, blockCache }: ChannelContext,
  { number, hash }: KnownBlock,
  signal: CancelSignal,
): Promise<'present' | 'unknown' | Problem> {
  const hasNewestBlocks = number >= port.height && (await confirmNewestBlocks(port, signal));
  const { height } = port;
  if (number >= height) {
    if (!hasNewestBlocks) return 'unknown';
    const finding = `The position is in block ${formatNumber(number)}, but the chain ends with block ${height - 1}`;
    return historyReplaced(finding, height);
  }
  const actual = await blockCache.readHash(number);
  if (typeof actual !== 'string') return actual;
  if (actual === hash) return 'present';
  const finding = `Block ${number} has the hash ${actual}, and not that of the position`;
  return historyReplaced(finding, height);
}

function historyReplaced(finding: string, height: number): Problem {
  const causes =
    'the orderers were restored from a backup, the channel was created again, or the position is of another channel';
  return problem('history-replaced', `${finding}: ${causes}.`, { height: String(height) });
}
