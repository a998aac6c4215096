/**
 * The audit of blocks for verifiers that answer to people: an invalid block throws a `Rejection`. The verdict is always
 * that of `audit.ts` and `anchor.ts`. This file only finds the reason, after they have refused a block.
 */
import { attempt } from '../../base/attempt.ts';
import { type Block, parseRawDataBlock } from '../block.ts';
import { findValidSignature, parseCertificate } from '../certificate.ts';
import { type ChannelConfig, channelConfig } from '../config/config.ts';
import type { Crypto } from '../crypto-interface.ts';
import { countNamedEpochs } from '../epoch-nonce.ts';
import { empty, equalBytes } from '../protobuf.ts';
import {
  type Anchor,
  checkUnlinked,
  followConfigs,
  keepToAnchor,
  type VerifiedConfig,
} from './anchor.ts';
import { auditBlock, auditHeader, type ChainHead } from './audit.ts';
import { checkChannelName } from './foreign-blocks.ts';
import { Rejection } from './rejection.ts';

export type SignedHeader = Pick<Block, 'header' | 'metadata'>;

/** As `auditBlock` and `keepToAnchor`. */
export function requireBlock(
  crypto: Crypto,
  anchor: Anchor | undefined,
  config: ChannelConfig,
  bytes: Uint8Array,
): ChainHead {
  const block = parseRawDataBlock(bytes);
  const audited = auditBlock(crypto, config, bytes, block);
  if (typeof audited !== 'string') return requireAnchored(anchor, config, block!, audited.head);
  throw rejectBlock(crypto, config, bytes, audited);
}

/** Finds the reason for which `auditBlock` has refused a block with the error `why`. */
export function rejectBlock(
  crypto: Crypto,
  config: ChannelConfig,
  bytes: Uint8Array,
  why: string,
): Rejection {
  const block = parseRawDataBlock(bytes);
  const dataHash = block && crypto.dataHash(block.data);
  if (block === undefined || dataHash === undefined) return new Rejection('damaged', why);
  if (!equalBytes(dataHash, block.header.dataHash) || !crypto.envelopeIds(block.data))
    return new Rejection('forged', why);
  if (checkChannelName(config, block.data)) return new Rejection('other-chain', why);
  const own = attempt(() => channelConfig(crypto, bytes));
  return rejectCertificate(config, block, why, own?.sequence);
}

/** As `auditHeader` and `keepToAnchor`. */
export function requireHeader(
  crypto: Crypto,
  anchor: Anchor | undefined,
  config: ChannelConfig,
  signed: SignedHeader,
): ChainHead {
  const head = auditHeader(crypto, config, signed);
  if (typeof head === 'string') throw rejectCertificate(config, signed, head);
  return requireAnchored(anchor, config, signed, head);
}

/** As `followConfigs`. */
export function requireConfigs(
  crypto: Crypto,
  anchor: Anchor,
  blocks: readonly Uint8Array[],
): VerifiedConfig {
  const followed = followConfigs(crypto, anchor.config, blocks);
  if (typeof followed !== 'string') return followed;
  let config: ChannelConfig = anchor.genesis;
  for (const bytes of blocks) {
    if (parseRawDataBlock(bytes)?.header.number !== 0)
      config = requireBlock(crypto, anchor, config, bytes).config;
    else if (!equalBytes(bytes, anchor.genesis.bytes)) throw new Rejection('other-chain', followed);
  }
  throw new Rejection('forged', followed);
}

/** Call this for a block with a valid certificate that has the number of the next block of `head`. */
export function requireLink({ tip }: ChainHead, { number, previousHash }: Block['header']): void {
  if (!equalBytes(previousHash, tip))
    throw new Rejection(
      'replaced',
      `block ${number} has a wrong previous hash: it is certified, but in another history than block ${number - 1}`,
    );
}

/** As `checkUnlinked`. */
export function requireProved(anchor: Anchor, block: number): void {
  const why = checkUnlinked(anchor, block);
  if (why !== undefined) throw new Rejection('unproven', why);
}

/** `sequence`: that of the config in the block, if it has one. */
function rejectCertificate(
  config: ChannelConfig,
  signed: SignedHeader,
  why: string,
  sequence?: number,
): Rejection {
  const certificate = parseCertificate(signed.metadata);
  if (certificate === undefined) return new Rejection('damaged', why);
  const epochs = countNamedEpochs(certificate.signatures, config.hash);
  const isOfOtherConfig =
    sequence === undefined
      ? certificate.lastConfig !== config.block
      : sequence !== config.sequence + 1;
  if (epochs.this > 0 || (!isOfOtherConfig && epochs.another === 0))
    return new Rejection('forged', why);
  const isGenuine = hasCorrectSigner(config, signed);
  if (!isOfOtherConfig)
    return isGenuine
      ? new Rejection('other-chain', why)
      : new Rejection('unproven', `${why}. It is of another chain, or forged`);
  const remedy = 'The config blocks before it must be verified first, in order';
  const what = `${why}. It names another config than that of block ${config.block}`;
  return isGenuine
    ? new Rejection('other-members', `${what}. ${remedy}`)
    : new Rejection('unproven', `${what}, and is signed by other orderers, or forged. ${remedy}`);
}

/** The block is valid under `config`, and ends the chain of `head`. */
function requireAnchored(
  anchor: Anchor | undefined,
  config: ChannelConfig,
  signed: SignedHeader,
  head: ChainHead,
): ChainHead {
  const anchored = anchor ? keepToAnchor(anchor, head) : head;
  if (typeof anchored !== 'string') return anchored;
  const restart = anchor!.configs.find(
    ({ isRestart, previous }) => isRestart && equalBytes(previous?.hash ?? empty, config.hash),
  );
  // Former keys are no evidence, because the anchor exists to shut them out.
  if (restart === undefined || !hasCorrectSigner(anchor!.config, signed))
    throw new Rejection('unproven', anchored);
  throw new Rejection(
    'abandoned',
    `block ${signed.header.number} is no longer in the chain: history was replaced by the chain restart at block ${restart.block}`,
  );
}

/** True if more consenters of this config have signed the block than may lie. Its certificate is well-formed. */
export function hasCorrectSigner(
  config: ChannelConfig,
  { header, metadata }: SignedHeader,
): boolean {
  const certificate = parseCertificate(metadata)!;
  const signers = config.consenters.filter((each) => findValidSignature(each, header, certificate));
  return signers.length > config.faultModel.b;
}
