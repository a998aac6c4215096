/**
 * Verifies blocks that were received from other orderers, and appends verified ones to the ledger.
 *
 * Each block's certificate is verified, although the newest of many blocks would prove the others by
 * its hash links. Signatures are outside all hashes: a reader must find a valid certificate with
 * each block, and a peer that fetches one must not take this orderer for faulty. For small blocks
 * this is up to half of the cost of fetching, so worker threads do it.
 */

import { parseBlockHeader, parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { concat, equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { type AuditedBlock, auditBlock, readGenesis } from '../../ledger/verify/audit.ts';
import { isSignedForEpoch } from '../../ledger/verify/foreign-blocks.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';

/** The trusted data by which blocks are verified. */
export type VerificationContext = {
  readonly crypto: Crypto;
  readonly configs: ConfigHistory;
  /** Header hash of block 0. */
  readonly genesis: Uint8Array;
};

/** A block of Fabric's Raft orderers has no quorum, so it fails here. Under such a config, a correct peer may send one. */
export const mayHaveRaftBlocks = ({ kind, block, isOrderedByFabric }: ChannelConfig): boolean =>
  kind === 'fabric' && (block === 0 || isOrderedByFabric);

/**
 * Appends the new blocks of a verified run and puts the configs among them in force. Returns why the
 * run does not fit the chain or why the block after it is invalid; undefined if there is no such
 * error. `onConflict`: a quorum of this epoch has signed the block after this one, and it follows another
 * one than the newest of the ledger.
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
        // Signatures that name no epoch may be those of another chain with the same name and keys.
        const certificate = parseCertificate(parseRawDataBlock(concat(block.parts))!.metadata)!;
        if (isSignedForEpoch(configs.at(block.number), certificate)) onConflict?.(block.number - 1);
        return `block ${block.number} does not follow the local chain`;
      }
      append(block);
    }
    tip = block.headerHash;
  }
  // The ledger may have passed the run meanwhile. Then nothing has linked its blocks to this chain.
  if (equalBytes(tip, store.tip))
    for (const block of configBlocks) configs.add(channelConfig(crypto, block));
  return error;
}

/**
 * Verifies the copy of a damaged block of the ledger by its certificate, and by the hashes that the ledger
 * still has of it and of the block before it. `previous`: the verified copy of that one, if it is damaged
 * too. Returns an error message if the copy is invalid.
 */
export function verifyCopy(
  context: VerificationContext & { readonly store: Pick<Store, 'conflictsWith'> },
  number: BlockNumber,
  bytes: Uint8Array,
  previous?: NewBlock,
): AuditedBlock | string {
  if (number === 0) return verifyGenesis(context, bytes);
  const { crypto, configs, store } = context;
  const audited = auditBlock(crypto, configs.at(number), bytes);
  if (typeof audited === 'string') return audited;
  const { newBlock } = audited;
  if (newBlock.number !== number) return `expected block ${number}, received ${newBlock.number}`;
  const parent = { number: number - 1, headerHash: parseBlockHeader(bytes)!.previousHash };
  const isForeign =
    store.conflictsWith(newBlock) ||
    store.conflictsWith(parent) ||
    (previous?.number === parent.number && !equalBytes(previous.headerHash, parent.headerHash));
  return isForeign ? `block ${number} is not that of the local chain` : audited;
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
