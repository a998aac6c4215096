/**
 * Verifies a chain offline, from block 0 and the blocks alone: block numbers, hash links, data
 * hashes, canonical encoding, and for each block a quorum of signatures by the consenters that were
 * configured before it, for this chain (`foreign-blocks.ts`). Blocks that Fabric's Raft orderers wrote have the signatures that its peers
 * require. `auditNextBlock` follows a chain; `auditBlock` checks a single block, and `auditHeader` one
 * without its transactions.
 */
import {
  type Block,
  encodeBlock,
  hashData,
  headerDer,
  parseBlock,
  parseRawDataBlock,
  splitBlockData,
} from '../block.ts';
import {
  type Certificate,
  certificateMetadata,
  isOwnCertificate,
  isSignerHeader,
  metadataValue,
  parseCertificate,
  signedBytes,
} from '../certificate.ts';
import { type ChannelConfig, channelConfig } from '../config/config.ts';
import { isOperatorRestart, restartSignerSet, type SignerSet } from '../config/operator-restart.ts';
import type { Crypto } from '../crypto-interface.ts';
import { isConfigEnvelope } from '../envelope.ts';
import { isRaftConfig, verifyRaftBlock } from '../fabric/block-signatures.ts';
import { empty, equalBytes } from '../protobuf.ts';
import type { NewBlock } from '../store-interface.ts';
import { checkChannelName, checkEpoch } from './foreign-blocks.ts';
import { type Restarted, readRestart } from './restarts.ts';

/** A config, with the restarts that the audit has passed on the way to it. */
export type AuditedConfig = ChannelConfig & Restarted;

/** The newest verified block of a chain, and the config for the block after it. */
export type ChainHead = {
  /** Number of blocks, including block 0; also the number of the next block. */
  readonly height: number;
  /** Header hash of the newest block. */
  readonly tip: Uint8Array;
  /** The config that applies to the next block. */
  readonly config: AuditedConfig;
};

/** A valid block: the head of the chain that ends with it, and the block as a ledger appends it. */
export type AuditedBlock = { readonly head: ChainHead; readonly newBlock: NewBlock };

/** With the parts that were parsed for the audit. `data`: the encoded common.BlockData. */
export type CertifiedBlock = AuditedBlock & {
  readonly data: Uint8Array;
  readonly certificate: Certificate;
};

/** `hash`: the header hash of block 0, which identifies the chain. */
export type Genesis = AuditedBlock & { readonly config: ChannelConfig; readonly hash: Uint8Array };

/** Verifies the next block of a chain. Returns the first error as a string. */
export function auditNextBlock(
  crypto: Crypto,
  { height, tip, config }: ChainHead,
  blockBytes: Uint8Array,
): CertifiedBlock | string {
  const name = `block ${height}`;
  const block = parseRawDataBlock(blockBytes);
  if (block === undefined) return `${name} is not a canonically encoded block`;
  const { header } = block;
  if (header.number !== height) return `expected ${name}, got block ${header.number}`;
  if (!equalBytes(header.previousHash, tip)) return `${name} has a wrong previous hash`;
  return auditBlock(crypto, config, blockBytes, block);
}

/**
 * Reads block 0. Nothing proves its contents: the caller must trust it. Throws an Error
 * if it is not a valid genesis block.
 */
export function readGenesis(crypto: Crypto, blockBytes: Uint8Array): Genesis {
  const block = parseBlock(blockBytes);
  const slots = certificateMetadata(metadataValue(0, empty), [], 0);
  if (
    block?.header.number !== 0 ||
    !equalBytes(block.header.dataHash, hashData(crypto.sha256, block.data)) ||
    !slots.every((slot, index) => equalBytes(slot, block.metadata[index] ?? empty))
  ) {
    throw new Error('not a valid genesis block');
  }
  const read = channelConfig(crypto, blockBytes);
  const mayBeOfRaft = !read.settings.strictBlocks && isRaftConfig(crypto, read);
  const config = mayBeOfRaft ? { ...read, acceptsRaftBlocks: true } : read;
  const { hash } = config;
  const newBlock = { number: 0, headerHash: hash, parts: [blockBytes], envelopeIds: empty };
  return { config, hash, head: { height: 1, tip: hash, config }, newBlock };
}

/**
 * Verifies each block under the config that the one before it leaves. They need not be consecutive:
 * the sequence numbers of the configs show if one was left out. Returns the first error as a string.
 */
export function auditBlocks(
  crypto: Crypto,
  head: ChainHead,
  blocks: readonly Uint8Array[],
): ChainHead | string {
  for (const bytes of blocks) {
    const audited = auditBlock(crypto, head.config, bytes);
    if (typeof audited === 'string') return audited;
    head = audited.head;
  }
  return head;
}

/**
 * Verifies a single block under the config that was in force before it, without its link to the
 * previous block. Returns the first error as a string.
 */
export function auditBlock(
  crypto: Crypto,
  config: ChannelConfig,
  blockBytes: Uint8Array,
  parsed = parseRawDataBlock(blockBytes),
): CertifiedBlock | string {
  if (parsed === undefined) return 'a block is not canonically encoded';
  const { header, data, metadata } = parsed;
  const name = `block ${header.number}`;
  const hash = crypto.dataHash(data);
  if (hash === undefined) return `${name} is not a canonically encoded block`;
  if (!equalBytes(header.dataHash, hash)) {
    return `${name} has a wrong data hash`;
  }
  // The data hash covers the concatenated envelopes without their lengths. Only canonical envelopes
  // have unambiguous boundaries.
  const envelopeIds = crypto.envelopeIds(data);
  if (envelopeIds === undefined)
    return `${name} contains an envelope that is not canonically encoded`;
  // A config envelope is always the only one in its block.
  const [envelope = empty] = (envelopeIds.length === 32 && splitBlockData(data)) || [];
  const certified = auditCertificate(crypto, config, { header, data: [envelope], metadata }, data);
  if (typeof certified === 'string') return certified;
  const { head, certificate } = certified;
  const newBlock = {
    number: header.number,
    headerHash: head.tip,
    parts: [blockBytes],
    envelopeIds,
  };
  return { head, newBlock, data, certificate };
}

/**
 * As `auditBlock`, for a block of which only the header and the metadata are known. A config block does
 * not pass, because the config after it would be unknown.
 */
export function auditHeader(
  crypto: Crypto,
  config: ChannelConfig,
  { header, metadata }: Pick<Block, 'header' | 'metadata'>,
): ChainHead | string {
  const certified = auditCertificate(crypto, config, { header, data: [empty], metadata }, empty);
  return typeof certified === 'string' ? certified : certified.head;
}

/** `block` has only the envelope that may be a config. `data`: the encoded common.BlockData. */
function auditCertificate(
  crypto: Crypto,
  config: AuditedConfig,
  block: Block,
  data: Uint8Array,
): Pick<CertifiedBlock, 'head' | 'certificate'> | string {
  const { header, metadata } = block;
  const name = `block ${header.number}`;
  const certificate = parseCertificate(metadata);
  if (certificate === undefined) return `${name} has no canonically encoded certificate`;
  const isConfig = isConfigEnvelope(block.data[0] ?? empty);
  const isRestart = isConfig && isOperatorRestart(crypto, config, block);
  const der = headerDer(header);
  const signerSet = isRestart ? restartSignerSet(crypto, config) : consenterSignerSet(config);
  const isRaftBlock = config.acceptsRaftBlocks === true && !isOwnCertificate(certificate);
  const certificateError = isRaftBlock
    ? verifyRaftBlock(crypto, config, block)
    : checkCertificate(signerSet, der, certificate);
  if (certificateError !== undefined) return `${name} ${certificateError}`;
  if (certificate.lastConfig !== (isConfig ? header.number : config.block)) {
    return `${name} references the wrong last config block, ${certificate.lastConfig}`;
  }
  const next = isConfig ? readNextConfig(crypto, config, block) : config;
  if (typeof next === 'string') return next;
  if (header.number <= config.block)
    return `${name} does not come after config block ${config.block}`;
  const liarsMax = isRestart ? 0 : config.faultModel.b;
  const foreign =
    checkChannelName(config, data) ??
    (isRaftBlock ? undefined : checkEpoch(config, certificate, liarsMax));
  if (foreign !== undefined) return `${name} ${foreign}`;
  // Only the first blocks of a chain can be of Fabric's orderers.
  const isAccepting = next.acceptsRaftBlocks === true;
  const inForce = isRaftBlock === isAccepting ? next : { ...next, acceptsRaftBlocks: isRaftBlock };
  const tip = crypto.sha256(der);
  const restarts = isRestart
    ? [...(config.restarts ?? []), readRestart(config, next, certificate)]
    : config.restarts;
  const audited = isConfig && restarts ? { ...inForce, restarts } : inForce;
  return { head: { height: header.number + 1, tip, config: audited }, certificate };
}

function consenterSignerSet({ consenters, faultModel }: ChannelConfig): SignerSet {
  return { members: consenters, quorum: Math.max(1, faultModel.quorum) };
}

/** Returns an error unless a quorum of different signers signed, and every signature is valid. */
function checkCertificate(
  { members, quorum }: SignerSet,
  headerDer: Uint8Array,
  { value, signatures }: Certificate,
): string | undefined {
  const named = signatures.map((signature) => ({
    signer: members.find((member) => isSignerHeader(member, signature.identifierHeader)),
    ...signature,
  }));
  const signers = new Set(named.map(({ signer, consenter }) => signer ?? consenter));
  if (signers.size < signatures.length) return 'has two signatures of the same consenter';
  if (signers.size < quorum) return `has ${signers.size} of the ${quorum} signatures required`;
  for (const { signer, consenter, identifierHeader, signature } of named) {
    if (signer === undefined) {
      return `is signed by ${consenter || 'an identity'}, which is not a consenter`;
    }
    if (!signer.key.verify(signedBytes(value, identifierHeader, headerDer), signature)) {
      return `has an invalid signature of consenter ${signer.id}`;
    }
  }
  return undefined;
}

function readNextConfig(
  crypto: Crypto,
  config: ChannelConfig,
  block: Block,
): ChannelConfig | string {
  const name = `block ${block.header.number}`;
  try {
    const next = channelConfig(crypto, encodeBlock(block));
    if (next.channel !== config.channel) return `${name} has a config for channel ${next.channel}`;
    if (next.sequence !== config.sequence + 1) {
      return `${name} has config ${next.sequence}, expected config ${config.sequence + 1}`;
    }
    return next;
  } catch (error) {
    return `${name} has an invalid config: ${(error as Error).message}`;
  }
}
