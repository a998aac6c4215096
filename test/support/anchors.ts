/** Anchors of the chains that tests have made. */
import { lastConfigOf, rootOf } from '../../client/light/configs.ts';
import { requireValid } from '../../client/light/source.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeAnchor, followConfigs } from '../../ledger/verify/anchor.ts';

export const configBlocksOf = (blocks: readonly Uint8Array[]): Uint8Array[] =>
  blocks.filter((bytes, number) => number > 0 && lastConfigOf(bytes) === number);

/** The file for the newest config. */
export function anchorOf(blocks: readonly Uint8Array[]): Uint8Array {
  const root = rootOf(nodeCrypto, blocks[0]!);
  return encodeAnchor(requireValid(followConfigs(nodeCrypto, root, configBlocksOf(blocks))));
}
