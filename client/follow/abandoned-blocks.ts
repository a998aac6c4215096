/**
 * The chain can lose the last block of a stream. That happens when all orderers are
 * restored from a backup: they continue with other blocks under the same numbers. A channel that is
 * removed and added again does the same.
 */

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
