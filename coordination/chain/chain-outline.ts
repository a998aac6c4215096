/**
 * Tells chains apart by their config blocks. Those are never pruned, and a restored chain continues with
 * one: the block of `network restart`. Certificates alone cannot show which chain is the current one,
 * because those of an abandoned chain stay valid. That takes more orderers than may be Byzantine.
 */

import { withTimeout } from '../../base/signals.ts';
import { toHex } from '../../base/text.ts';
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { empty } from '../../ledger/protobuf.ts';
import { auditBlock, type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import type { OrdererConnection } from './orderer-selector.ts';
import type { Credentials } from './snapshot-file.ts';

export type ChainOutline = {
  readonly head: ChainHead;
  /** All config blocks after block 0, ascending. */
  readonly configBlocks: readonly Uint8Array[];
};

/** `oldest`: the first block that the orderer claims to have. Nothing verifies it. */
export type OrdererOutline = ChainOutline & { readonly oldest: number };

const outlineTimeoutMs = 60_000;
/** A faulty orderer can invent any number of config blocks, because they are verified only at the end. */
const configBlocksMax = 10_000;

/**
 * Rejects unless the config blocks and the newest block verify from block 0 on. So a Byzantine orderer can
 * only describe an earlier part of the chain, or a chain that a restore has abandoned.
 */
export async function fetchOutline(
  orderer: OrdererConnection,
  { crypto, genesis }: Credentials,
  closed: AbortSignal,
): Promise<OrdererOutline> {
  return withTimeout(closed, outlineTimeoutMs, async (signal) => {
    const fetchBlock = async (number: number) =>
      (await orderer.blocks(number, 1, signal))[0] ?? empty;
    const { height, oldest } = await orderer.state(signal);
    // Only numbers are collected on the way back, because no block can be verified yet. Each block names
    // the config block in force, and the block before each config block is never pruned either.
    const numbers = new Set<number>();
    for (let number = height - 1, count = 0; number > 0; count++) {
      if (count > configBlocksMax)
        throw new Error(`the orderer names more than ${configBlocksMax} config blocks`);
      const lastConfig = lastConfigOf(await fetchBlock(number));
      if (lastConfig === undefined || lastConfig > number)
        throw new Error(`block ${number} names no valid config block`);
      numbers.add(height - 1);
      if (lastConfig > 0) numbers.add(lastConfig);
      number = lastConfig - 1;
    }
    let { head } = readGenesis(crypto, genesis);
    const configBlocks: Uint8Array[] = [];
    for (const number of [...numbers].reverse()) {
      const block = await fetchBlock(number);
      const audited = auditBlock(crypto, head.config, block);
      if (typeof audited === 'string') throw new Error(audited);
      head = audited.head;
      if (head.height !== number + 1) throw new Error(`block ${number} has another number`);
      if (head.config.block === number) configBlocks.push(block);
    }
    return { head, configBlocks, oldest };
  });
}

/**
 * The longest of these chains that more than `liarsMax` of them contain. So a correct orderer has it.
 * Undefined if there is none.
 */
export function findWitnessedChain(
  crypto: Crypto,
  outlines: readonly ChainOutline[],
  liarsMax: number,
): ChainOutline | undefined {
  const contains = (whole: ChainOutline, part: ChainOutline): boolean =>
    whole.head.height >= part.head.height && findFork(crypto, whole, part) === undefined;
  return outlines
    .toSorted((a, b) => b.head.height - a.head.height)
    .find((outline) => outlines.filter((other) => contains(other, outline)).length > liarsMax);
}

/** The first block in which two chains differ; undefined if one of them continues the other. */
export function findFork(crypto: Crypto, a: ChainOutline, b: ChainOutline): number | undefined {
  const height = Math.min(a.head.height, b.head.height);
  for (let index = 0; ; index++) {
    const pair = [a.configBlocks[index], b.configBlocks[index]];
    const number = Math.min(...pair.map((block) => (block ? numberOf(block) : height)));
    if (number >= height) return undefined;
    if (hashOf(crypto, pair[0]) !== hashOf(crypto, pair[1])) return number;
  }
}

/** True if a chain with this block forks from the outlined one there. It does not verify the block. */
export function isForkingBlock(crypto: Crypto, chain: ChainOutline, block: Uint8Array): boolean {
  const number = parseRawDataBlock(block)?.header.number;
  if (number === undefined || number >= chain.head.height) return false;
  const configBlock = chain.configBlocks.find((each) => numberOf(each) === number);
  if (configBlock === undefined) return lastConfigOf(block) === number;
  return hashOf(crypto, configBlock) !== hashOf(crypto, block);
}

/** `block`: one that was verified. */
export const numberOf = (block: Uint8Array): number => parseRawDataBlock(block)!.header.number;

const hashOf = ({ sha256 }: Crypto, block: Uint8Array | undefined): string | undefined =>
  block && toHex(headerHash(sha256, parseRawDataBlock(block)!.header));

const lastConfigOf = (block: Uint8Array): number | undefined =>
  parseCertificate(parseRawDataBlock(block)?.metadata ?? [])?.lastConfig;
