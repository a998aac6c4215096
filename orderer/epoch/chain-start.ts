/**
 * Verifies the oldest block of a pruned chain without the blocks before it. Orderers keep each config
 * block and the block before it. Every block names the newest config block, so that all can be found
 * backwards; each is then verified under the previous config, like the config blocks of a receipt.
 */
import { parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { ChainStart, NewBlock } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import { type BlockVerificationContext, verifyBlocks } from '../../ledger/verify/verify-blocks.ts';

export type VerifiedChainStart = ChainStart & {
  /** The numbers of the config blocks that were found, `oldest` included if it is one. */
  readonly configBlocks: readonly BlockNumber[];
  /** The configs in the kept blocks, ascending. */
  readonly configs: readonly ChannelConfig[];
  /** The chain before `oldest`. */
  readonly head: ChainHead;
};

/** Gets a block from a source that is not trusted. */
export type ReadBlock = (number: BlockNumber) => Promise<Uint8Array | undefined>;

/** Bounds the requests to a source that makes up config blocks. */
const keptBlocksMax = 20_000;

/** The blocks below `oldest` that an orderer keeps, ascending, given the numbers of all configs. */
export function keptBlocks(
  configBlocks: readonly BlockNumber[],
  oldest: BlockNumber,
): BlockNumber[] {
  const numbers = new Set(configBlocks.flatMap((number) => [number - 1, number]));
  return [...numbers].filter((number) => number >= 0 && number < oldest).sort((a, b) => a - b);
}

/**
 * Verifies the block `oldest`, and the kept blocks from `from` on. `context` has the config that
 * applies to block `from`. Returns the first error as a string.
 */
export async function verifyChainStart(
  { crypto, config }: BlockVerificationContext,
  from: BlockNumber,
  oldest: BlockNumber,
  read: ReadBlock,
): Promise<VerifiedChainStart | string> {
  const configBlocks = await findConfigBlocks(from, oldest, read);
  if (typeof configBlocks === 'string') return configBlocks;
  const kept: NewBlock[] = [];
  const configs: ChannelConfig[] = [];
  const verify = async (number: BlockNumber) =>
    verifyBlocks({ crypto, config }, number, [(await read(number)) ?? empty]);
  for (const number of keptBlocks(configBlocks, oldest).filter((number) => number >= from)) {
    const run = await verify(number);
    if (run.error !== undefined) return run.error;
    kept.push(...run.blocks);
    configs.push(...run.configBlocks.map((bytes) => channelConfig(crypto, bytes)));
    config = configs.at(-1) ?? config;
  }
  const { error, previousHash } = await verify(oldest);
  const head = { height: oldest, tip: previousHash, config };
  return error ?? { oldest, previousHash, kept, configBlocks, configs, head };
}

/** The config blocks from `from` to `to`, inclusive, as the unverified blocks name them. */
async function findConfigBlocks(
  from: BlockNumber,
  to: BlockNumber,
  read: ReadBlock,
): Promise<BlockNumber[] | string> {
  const numbers: BlockNumber[] = [];
  for (let number = to; number >= from; ) {
    const block = parseRawDataBlock((await read(number)) ?? empty);
    const lastConfig = block && parseCertificate(block.metadata)?.lastConfig;
    if (lastConfig === undefined || lastConfig > number)
      return `block ${number} is missing, or names no config block`;
    if (lastConfig < from) break;
    if (2 * numbers.push(lastConfig) > keptBlocksMax) return 'the chain has too many config blocks';
    number = lastConfig - 1;
  }
  return numbers;
}
