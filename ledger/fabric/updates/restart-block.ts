/**
 * The block with which a channel under Fabric's rules continues after too many consenters have lost
 * their votes. Peers accept only blocks that the consenters have signed, so the administrators cannot
 * sign it as in `operator-restart.ts`. It is an ordinary config block with an update that changes
 * nothing. The consenters sign it one after another, each at the request of its own operator. In the
 * fault model `hybrid` its envelope lists the present counters, which the operators vouch for.
 */

import { type Block, encodeBlock } from '../../block.ts';
import {
  type BlockSigner,
  encodeSignedBlock,
  isSignerHeader,
  parseCertificate,
  signParsedBlock,
  unsignedBlock,
} from '../../certificate.ts';
import { channelConfig, orderOf } from '../../config/config.ts';
import type { Crypto } from '../../crypto-interface.ts';
import { parseEnvelope, parseHeaders } from '../../envelope.ts';
import { empty, equalBytes } from '../../protobuf.ts';
import { clockAheadMsMax } from '../../types.ts';
import { hasSameContent } from '../config-tree.ts';
import { validateFabricConfig } from './ordered-update.ts';

/** The end of the chain that a restart block continues. */
type ChainEnd = {
  readonly newestBlock: Block;
  /** The block with the config in force. */
  readonly configBlock: Uint8Array;
};

/** The time in the envelope. The hash of the block does not cover the other one. */
export const creationTimeOf = ({ data: [envelope = empty] }: Block): number =>
  parseHeaders(parseEnvelope(envelope)?.payload ?? empty)?.timestampMs ?? 0;

/** The block with this config envelope, without signatures. */
export function unsignedRestartBlock(
  { sha256 }: Crypto,
  { newestBlock }: ChainEnd,
  envelope: Uint8Array,
  nowMs: number,
): Block {
  const last = orderOf(newestBlock);
  const order = { sequence: last.sequence + 1, timeMs: Math.max(last.timeMs, nowMs) };
  return unsignedBlock(sha256, newestBlock.header, [envelope], order);
}

/** Why a consenter must not sign this block as a restart; undefined if it may. */
export function restartBlockError(
  crypto: Crypto,
  end: ChainEnd,
  block: Block,
  nowMs: number,
): string | undefined {
  const [envelope = empty] = block.data;
  const { timeMs } = orderOf(block);
  if (!isSameRestart(block, unsignedRestartBlock(crypto, end, envelope, timeMs)))
    return `the block does not follow block ${end.newestBlock.header.number} of this orderer`;
  if (timeMs > Math.max(orderOf(end.newestBlock).timeMs, nowMs + clockAheadMsMax))
    return 'the time of the block is ahead of the clock of this orderer';
  const current = channelConfig(crypto, end.configBlock);
  const verdict = validateFabricConfig(crypto, current, envelope, timeMs);
  if (verdict.kind === 'rejected') return `the block has no valid config: ${verdict.why}`;
  const isUnchanged = hasSameContent(current.fabricConfig, verdict.config.fabricConfig);
  return isUnchanged ? undefined : 'the block changes the config';
}

/** True if the two blocks differ in their signatures at most. */
export function isSameRestart(a: Block, b: Block): boolean {
  const unsigned = ({ header, data, metadata }: Block): Uint8Array =>
    encodeBlock({ header, data, metadata: [parseCertificate(metadata)?.value ?? empty] });
  return equalBytes(unsigned(a), unsigned(b));
}

/**
 * Adds the signature of a consenter to a block that `restartBlockError` has accepted. `epoch`: the header
 * hash of the config block in force.
 */
export function signRestartBlock(
  block: Block,
  consenter: BlockSigner,
  epoch: Uint8Array,
): Uint8Array {
  const { signatures } = parseCertificate(block.metadata)!;
  const others = signatures.filter((each) => !isSignerHeader(consenter, each.identifierHeader));
  return encodeSignedBlock(block, [...others, signParsedBlock(consenter, epoch, block)]);
}
