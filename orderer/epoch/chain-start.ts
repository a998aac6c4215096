/**
 * Verifies the oldest block of a pruned chain without the blocks before it. Orderers keep each config
 * block and the block before it. Every block names the newest config block, so that all can be found
 * backwards; each is then verified under the previous config, like the config blocks of a receipt, and
 * compared with the verified block before it.
 */
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import { type ChannelConfig, isSignedByFabric } from '../../ledger/config/config.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import type { ChainStart, NewBlock } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { type AuditedBlock, auditNextBlock, type ChainHead } from '../../ledger/verify/audit.ts';
import type { BlockVerificationContext } from '../../ledger/verify/verify-blocks.ts';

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

export type ChainStartContext = BlockVerificationContext & {
  /** The block before the first one to verify, if the caller has it. */
  readonly previous?: Uint8Array | undefined;
};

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
  { crypto, config, previous }: ChainStartContext,
  from: BlockNumber,
  oldest: BlockNumber,
  read: ReadBlock,
): Promise<VerifiedChainStart | string> {
  const configBlocks = await findConfigBlocks(from, oldest, read);
  if (typeof configBlocks === 'string') return configBlocks;
  const kept: NewBlock[] = [];
  const configs: ChannelConfig[] = [];
  const verify = async (number: BlockNumber): Promise<AuditedBlock | string> => {
    const bytes = (await read(number)) ?? empty;
    const header = parseRawDataBlock(bytes)?.header;
    const head = { height: number, tip: header?.previousHash ?? empty, config };
    const audited = auditNextBlock(crypto, head, bytes);
    if (typeof audited === 'string') return audited;
    const error = previous && checkSuccession({ crypto, config }, previous, bytes);
    previous = bytes;
    return error ?? audited;
  };
  for (const number of keptBlocks(configBlocks, oldest).filter((number) => number >= from)) {
    const audited = await verify(number);
    if (typeof audited === 'string') return audited;
    kept.push(audited.newBlock);
    config = audited.head.config;
    if (config.block === number) configs.push(config);
  }
  const audited = await verify(oldest);
  if (typeof audited === 'string') return audited;
  const { previousHash } = parseRawDataBlock(audited.newBlock.parts[0]!)!.header;
  const head = { height: oldest, tip: previousHash, config };
  return { oldest, previousHash, kept, configBlocks, configs, head };
}

/**
 * Why a valid block cannot come after an earlier one of the own chain. Across a gap, only the order shows
 * that. It reveals the blocks of a channel that was removed before this one got its name.
 */
function checkSuccession(
  { crypto, config }: BlockVerificationContext,
  earlierBytes: Uint8Array,
  laterBytes: Uint8Array,
): string | undefined {
  const [earlier, later] = [parseRawDataBlock(earlierBytes)!, parseRawDataBlock(laterBytes)!];
  const [from, to] = [earlier.header.number, later.header.number];
  if (to === from + 1) {
    const isLinked = equalBytes(
      later.header.previousHash,
      headerHash(crypto.sha256, earlier.header),
    );
    return isLinked ? undefined : `block ${to} has a wrong previous hash`;
  }
  const [before, after] = [earlier, later].map(({ metadata }) => {
    const certificate = parseCertificate(metadata);
    if (certificate === undefined || isSignedByFabric(config, certificate)) return undefined;
    return parseConsenterMetadata(certificate.consenterMetadata);
  });
  if (before === undefined || after === undefined) return undefined;
  const isLater = after.sequence > before.sequence && after.timeMs >= before.timeMs;
  return isLater ? undefined : `block ${to} was ordered before block ${from} of this chain`;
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
