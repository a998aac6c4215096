/**
 * Verifies blocks that were received from other orderers, and appends verified ones to the ledger.
 *
 * Each block's certificate is verified, although the newest of many blocks would prove the others by
 * its hash links. Signatures are outside all hashes: a reader must find a valid certificate with
 * each block, and a peer that fetches one must not take this orderer for faulty. For small blocks
 * this is up to half of the cost of fetching, so worker threads do it.
 */

import { headerHash, parseRawDataBlock, type RawDataBlock } from '../../ledger/block.ts';
import { readEnvelopeIds } from '../../ledger/bulk/block-envelope-ids.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock, Store } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { auditBlock, readGenesis } from '../../ledger/verify/audit.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { toHex } from '../encoding/bytes.ts';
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

export type VerifiedBlock = {
  readonly block: NewBlock;
  /** The config in the block, if any. */
  readonly config: ChannelConfig | undefined;
};

/**
 * Verifies a single block anywhere in the chain by its certificate: a quorum signs only one block
 * for each number. Returns an error message if the block is invalid.
 */
export function verifyBlock(
  context: VerificationContext,
  number: BlockNumber,
  bytes: Uint8Array,
): VerifiedBlock | string {
  const { crypto, configs } = context;
  const rawBlock = parseRawDataBlock(bytes);
  if (rawBlock === undefined) return 'not a canonically encoded block';
  const { header } = rawBlock;
  if (header.number !== number) return `expected block ${number}, received ${header.number}`;
  const config = number === 0 ? genesisConfig(context, bytes) : configAfter(context, rawBlock);
  if (typeof config === 'string') return config;
  const hash = headerHash(crypto.sha256, header);
  const envelopeIds = readEnvelopeIds(crypto, bytes);
  const block = { number, headerHash: hash, parts: [bytes], envelopeIds };
  return { block, config: config === configs.at(number) ? undefined : config };
}

/** The config in force after a valid block; an error message if the block is invalid. */
function configAfter(
  { crypto, configs }: VerificationContext,
  block: RawDataBlock,
): ChannelConfig | string {
  const audited = auditBlock(crypto, configs.at(block.header.number), block);
  return typeof audited === 'string' ? audited : audited.config;
}

/** The config in block 0. This block has no signatures and is identified by its hash. */
function genesisConfig(
  { crypto, genesis }: VerificationContext,
  bytes: Uint8Array,
): ChannelConfig | string {
  try {
    const { hash, config } = readGenesis(crypto, bytes);
    if (toHex(hash) === toHex(genesis)) return config;
  } catch {
    // Handled like the first block of another chain.
  }
  return 'not the first block of this chain';
}
