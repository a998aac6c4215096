/** Verifies consecutive blocks that another orderer sent, and prepares them for `Store.append`. */

import { parseRawDataBlock } from '../block.ts';
import type { ChannelConfig } from '../config/config.ts';
import type { Crypto } from '../crypto-interface.ts';
import { empty } from '../protobuf.ts';
import type { NewBlock } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import { auditNextBlock, type ChainHead } from './audit.ts';

export type VerifiedBlocks = {
  /** The previous hash in the first block. The caller must compare it with its own chain. */
  readonly previousHash: Uint8Array;
  readonly blocks: readonly NewBlock[];
  /** The config blocks among `blocks`. */
  readonly configBlocks: readonly Uint8Array[];
  /** Why the block after `blocks` is invalid; undefined if all given blocks are valid. */
  readonly error: string | undefined;
};

export type BlockVerificationContext = {
  readonly crypto: Crypto;
  /** The config that applies to the first block. */
  readonly config: ChannelConfig;
};

/**
 * Verifies blocks, the first of which must have the number `from`, up to the first invalid one:
 * numbers, links, contents and certificates.
 */
export function verifyBlocks(
  context: BlockVerificationContext,
  from: BlockNumber,
  encodedBlocks: readonly Uint8Array[],
): VerifiedBlocks {
  const steps = verifyBlocksInSteps(context, from, encodedBlocks);
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** As `verifyBlocks`, with one step for each block. */
export function* verifyBlocksInSteps(
  { crypto, config }: BlockVerificationContext,
  from: BlockNumber,
  encodedBlocks: readonly Uint8Array[],
): Generator<void, VerifiedBlocks> {
  const previousHash = parseRawDataBlock(encodedBlocks[0] ?? empty)?.header.previousHash ?? empty;
  const blocks: NewBlock[] = [];
  const configBlocks: Uint8Array[] = [];
  let head: ChainHead = { height: from, tip: previousHash, config };
  for (const bytes of encodedBlocks) {
    const result = auditNextBlock(crypto, head, bytes);
    if (typeof result === 'string') return { previousHash, blocks, configBlocks, error: result };
    blocks.push(result.newBlock);
    if (result.head.config.block !== head.config.block) configBlocks.push(bytes);
    head = result.head;
    yield;
  }
  return { previousHash, blocks, configBlocks, error: undefined };
}
