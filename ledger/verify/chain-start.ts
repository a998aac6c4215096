/**
 * Verifies the oldest block of a pruned chain without the blocks before it. Orderers keep each config
 * block and the block before it. Every block names the newest config block, so that all can be found
 * backwards; each is then verified under the previous config, like the config blocks of a receipt.
 */
import { parseRawDataBlock } from '../block.ts';
import { parseCertificate } from '../certificate.ts';
import { type ChannelConfig, channelConfig } from '../config/config.ts';
import { empty } from '../protobuf.ts';
import type { ChainStart, NewBlock } from '../store/store.ts';
import type { BlockNumber } from '../types.ts';
import { type BlockVerificationContext, verifyBlocks } from './verify-blocks.ts';

export type VerifiedChainStart = ChainStart & {
  /** The numbers of the config blocks that were found, `oldest` included if it is one. */
  readonly configBlocks: readonly BlockNumber[];
  /** The configs in the kept blocks, ascending. */
  readonly configs: readonly ChannelConfig[];
};

/** Yields the number of each block that it needs, and gets the block from a source that is not trusted. */
export type BlockReader<T> = Generator<BlockNumber, T, Uint8Array | undefined>;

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
export function* verifyChainStart(
  { crypto, config }: BlockVerificationContext,
  from: BlockNumber,
  oldest: BlockNumber,
): BlockReader<VerifiedChainStart | string> {
  const configBlocks = yield* findConfigBlocks(from, oldest);
  if (typeof configBlocks === 'string') return configBlocks;
  const kept: NewBlock[] = [];
  const configs: ChannelConfig[] = [];
  const verify = (number: BlockNumber, bytes: Uint8Array = empty) =>
    verifyBlocks({ crypto, config: configs.at(-1) ?? config }, number, [bytes]);
  for (const number of keptBlocks(configBlocks, oldest).filter((number) => number >= from)) {
    const run = verify(number, yield number);
    if (run.error !== undefined) return run.error;
    kept.push(...run.blocks);
    configs.push(...run.configBlocks.map((bytes) => channelConfig(crypto, bytes)));
  }
  const { error, previousHash } = verify(oldest, yield oldest);
  return error ?? { oldest, previousHash, kept, configBlocks, configs };
}

/** The config blocks from `from` to `to`, inclusive, as the unverified blocks name them. */
function* findConfigBlocks(
  from: BlockNumber,
  to: BlockNumber,
): BlockReader<BlockNumber[] | string> {
  const numbers: BlockNumber[] = [];
  for (let number = to; number >= from; ) {
    const block = parseRawDataBlock((yield number) ?? empty);
    const lastConfig = block && parseCertificate(block.metadata)?.lastConfig;
    if (lastConfig === undefined || lastConfig > number)
      return `block ${number} is missing, or names no config block`;
    if (lastConfig < from) break;
    if (2 * numbers.push(lastConfig) > keptBlocksMax) return 'the chain has too many config blocks';
    number = lastConfig - 1;
  }
  return numbers;
}
