/**
 * The chain can lose the last block of a stream. That happens when all orderers are
 * restored from a backup: they continue with other blocks under the same numbers. A channel that is
 * removed and added again does the same.
 */

import type { HeaderJson } from '../api/formats/json-types.ts';
import { parsePosition } from '../api/formats/positions.ts';
import { hasProblem } from './request.ts';

/** A stream has ended, because the orderers' chain lacks the last block that it has yielded. */
export class AbandonedBlockError extends Error {
  override readonly name = 'AbandonedBlockError';
  /** The number of that block. Earlier ones may be lost, too: `Client.isInChain` says which. */
  readonly block: number;

  constructor(block: number) {
    super(
      `the chain of the orderers lacks block ${block} that was received here: history was replaced, because they were restored from a backup or the channel was created again, or else a faulty one has sent that block`,
    );
    this.block = block;
  }
}

/** True if the chain has the block of this position, and so all before it. `readHeader` verifies what it returns. */
export async function isInChain(
  position: string,
  readHeader: (number: number) => Promise<HeaderJson>,
): Promise<boolean> {
  const known = typeof position === 'string' ? parsePosition(position)?.known : undefined;
  if (known === undefined)
    throw new TypeError('`position` must be that of a transaction, such as 7:2@<hash of block 7>');
  try {
    return (await readHeader(known.number)).hash === known.hash;
  } catch (error) {
    if (hasProblem(error, 'no-such-block')) return false;
    throw error;
  }
}
