/**
 * Whether two contradictory statements were made in one epoch of one chain. An orderer and its counter
 * have the same keys in all channels, so a fault in one of them must not count in another.
 */

import { toHex } from '../../base/text.ts';
import { parseBlock } from '../block.ts';
import { type ChannelConfig, orderOf } from '../config/config.ts';
import type { Crypto } from '../crypto-interface.ts';
import { epochNamedBy } from '../epoch-nonce.ts';
import { toUtf8 } from '../protobuf.ts';
import { configOf } from '../updates/update.ts';

/** The parts of a parsed statement (`evidence.ts`) that name its epoch. */
type Statement = {
  readonly kind: string;
  readonly chain: string;
  readonly signerHeader: Uint8Array | undefined;
};

/** True if two statements with one subject belong to the epoch that this config block begins. */
export function areOfEpoch(
  crypto: Crypto,
  configBlock: Uint8Array,
  statements: readonly [Statement, Statement],
): boolean {
  const config = configOf(crypto, configBlock);
  const [{ kind, chain }] = statements;
  if (kind === 'report') return chain === counterEpochDigest(crypto, config, configBlock);
  if (kind !== 'block') return chain === toHex(config.hash);
  // The blocks have one parent, and so one epoch. Earlier versions name none in their signatures.
  const named = statements.map(({ signerHeader }) => epochNamedBy(signerHeader!, config.hash));
  if (named.includes('this')) return true;
  return !config.settings.strictBlocks && named.includes('none');
}

/**
 * The digest by which counters name the epoch (`counter/report.ts`). It is computed here again, because
 * the counter and this folder import nothing of each other.
 */
function counterEpochDigest(
  { sha256 }: Crypto,
  { channel, block, hash, consenters }: ChannelConfig,
  configBlock: Uint8Array,
): string {
  const text = (value: string) => Uint8Array.of(value.length, ...toUtf8(value));
  const littleEndian = (value: number, length: number) =>
    Uint8Array.from({ length }, (_, index) => Math.floor(value / 256 ** index) % 256);
  return toHex(
    sha256(
      text('verbatim/counter-epoch/1'),
      text(channel),
      littleEndian(block, 8),
      hash,
      littleEndian(orderOf(parseBlock(configBlock)!).sequence, 8),
      littleEndian(consenters.length, 4),
      ...consenters.flatMap(({ counter }) => (counter ? [counter.key, counter.instance] : [])),
    ),
  );
}
