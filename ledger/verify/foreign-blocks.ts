/**
 * Recognises a block that the right keys have signed for another chain or epoch. A hash link to a trusted
 * block would show that too, but receipts, pruned chains and repaired blocks have none.
 *
 * With the setting `strictBlocks`, no such block passes. Without it, one passes only if its chain has the
 * same name, and if its correct signers ran an earlier version or are too few to be told from liars.
 */

import type { Certificate } from '../certificate.ts';
import { type ChannelConfig, isSignedByFabric } from '../config/config.ts';
import { headerViews, parseEnvelope } from '../envelope.ts';
import { countNamedEpochs } from '../epoch-nonce.ts';
import { empty, FieldReader, fromUtf8 } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';

/**
 * Why the block with this common.BlockData is of another channel. Orderers refuse each envelope that
 * names another one, so the first envelope speaks for all. Fabric's orderers also accept envelopes that
 * cannot be parsed here, and those show nothing.
 */
export function checkChannelName({ channel }: ChannelConfig, data: Uint8Array): string | undefined {
  const envelope = parseEnvelope(new FieldReader(data).bytes(proto.BlockData.data));
  const headers = envelope && headerViews(envelope.payload);
  const named = fromUtf8(headers?.channel ?? empty);
  if (named === '' || named === channel) return undefined;
  return `has a transaction of another channel than ${channel}`;
}

/**
 * Why these valid signatures are not for the epoch of `config`. `liarsMax`: how many of the signers may be
 * Byzantine. Without the setting, orderers count a signature whatever its nonce is, so that many may name
 * another epoch in a genuine certificate.
 */
export function checkEpoch(
  config: ChannelConfig,
  certificate: Certificate,
  liarsMax: number,
): string | undefined {
  const { another, none } = countNamedEpochs(certificate.signatures, config.hash);
  // Before a takeover, Fabric's orderers keep the setting and ignore it.
  const isBeforeTakeover = config.isOrderedByFabric && isSignedByFabric(config, certificate);
  const isStrict = config.settings.strictBlocks && !isBeforeTakeover;
  if (another > (isStrict ? 0 : liarsMax))
    return `is signed for another chain or epoch than that of config block ${config.block}`;
  return isStrict && none > 0
    ? 'has a signature that names no chain, and the setting strictBlocks requires one'
    : undefined;
}

/** True if a correct consenter has signed this valid certificate for the epoch of `config`. */
export const isSignedForEpoch = (config: ChannelConfig, { signatures }: Certificate): boolean =>
  countNamedEpochs(signatures, config.hash).this > config.faultModel.b;
