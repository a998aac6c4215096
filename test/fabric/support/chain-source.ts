import type { ChainSource } from '../../../fabric/channels/chain-download.ts';
import { parseBlock } from '../../../ledger/block.ts';

/** An orderer with this chain, which sends at most `countMax` blocks or headers at once. */
export function source(name: string, chain: readonly Uint8Array[], countMax = 100): ChainSource {
  return {
    name,
    blocks: async (from, count) =>
      chain.slice(from, from + Math.min(count, countMax)).map((block) => Uint8Array.from(block)),
    headers: async (from, to) =>
      chain.slice(from, Math.min(to, from + countMax)).map((block) => parseBlock(block)!.header),
  };
}
