/**
 * Verifies blocks that were received from other orderers, and appends verified ones to the ledger.
 *
 * Each block's certificate is verified, although the newest of many blocks would prove the others by
 * its hash links. Signatures are outside all hashes: a reader must find a valid certificate with
 * each block, and a peer that fetches one must not take this orderer for faulty. For small blocks
 * this is up to half of the cost of fetching, so worker threads do it.
 */

import { channelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock, Store } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { type AuditedBlock, auditBlock, readGenesis } from '../../ledger/verify/audit.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';

/** The trusted data by which blocks are verified. */
export type VerificationContext = {
  readonly crypto: Crypto;
  readonly configs: ConfigHistory;
  /** Header hash of block 0. */
  readonly genesis: Uint8Array;
};

/**
 * Appends the new blocks of a verified run and puts the configs among them in force. Returns why the
 * run does not fit the chain or why the block after it is invalid; undefined if there is no such
 * error. `onConflict`: a quorum has signed this block, and it follows another one than the newest of
 * the ledger.
 */
export function appendRun(
  { previousHash, blocks, configBlocks, error }: VerifiedBlocks,
  { crypto, configs }: Pick<VerificationContext, 'crypto' | 'configs'>,
  store: Pick<Store, 'height' | 'tip'>,
  append: (block: NewBlock) => void,
  onConflict?: (block: BlockNumber) => void,
): string | undefined {
  let tip = previousHash;
  for (const block of blocks) {
    if (block.number === store.height) {
      if (!equalBytes(tip, store.tip)) {
        onConflict?.(block.number - 1);
        return `block ${block.number} does not follow the local chain`;
      }
      append(block);
    }
    tip = block.headerHash;
  }
  for (const block of configBlocks) configs.add(channelConfig(crypto, block));
  return error;
}

/**
 * Verifies a single block anywhere in the chain by its certificate: a quorum signs only one block
 * for each number. Returns an error message if the block is invalid.
 */
export function verifyBlock(
  context: VerificationContext,
  number: BlockNumber,
  bytes: Uint8Array,
): AuditedBlock | string {
  if (number === 0) return verifyGenesis(context, bytes);
  const audited = auditBlock(context.crypto, context.configs.at(number), bytes);
  if (typeof audited === 'string' || audited.newBlock.number === number) return audited;
  return `expected block ${number}, received ${audited.newBlock.number}`;
}

/** Block 0 has no signatures and is identified by its hash. */
function verifyGenesis(
  { crypto, genesis }: VerificationContext,
  bytes: Uint8Array,
): AuditedBlock | string {
  try {
    const audited = readGenesis(crypto, bytes);
    if (equalBytes(audited.hash, genesis)) return audited;
  } catch {
    // Handled like the first block of another chain.
  }
  return 'not the first block of this chain';
}
