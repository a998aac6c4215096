/**
 * Verifies the oldest block of a pruned chain without the blocks before it. Orderers keep each config
 * block and the block before it. Each is verified under the config in force, and compared with the verified
 * block before it.
 */
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import { type ChannelConfig, isSignedByFabric } from '../../ledger/config/config.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import type { ChainStart, NewBlock } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { auditBlock, type ChainHead } from '../../ledger/verify/audit.ts';
import type { BlockVerificationContext } from '../../ledger/verify/verify-blocks.ts';
import { type ConfigSource, readBlock, readConfigBlocks, readLastConfig } from './configs.ts';
import { requireValid, VerificationError } from './source.ts';

export type VerifiedChainStart = ChainStart & {
  /** The numbers of the config blocks that were found, `oldest` included if it is one. */
  readonly configBlocks: readonly BlockNumber[];
  /** The configs in the kept blocks, ascending. */
  readonly configs: readonly ChannelConfig[];
  /** The chain before `oldest`. */
  readonly head: ChainHead;
};

/** Gets a block from a source that is not trusted. */
type ReadBlock = (number: BlockNumber) => Promise<Uint8Array | undefined>;

export type ChainStartContext = BlockVerificationContext & {
  /** The block before the first one to verify, if the caller has it. */
  readonly previous?: Uint8Array | undefined;
};

/**
 * Verifies the block `oldest`, and the kept blocks from `from` on. `context` has the config that
 * applies to block `from`. Returns the first error as a string.
 */
export async function verifyChainStart(
  { crypto, config, previous }: ChainStartContext,
  from: BlockNumber,
  oldest: BlockNumber,
  read: ReadBlock,
  listConfigs?: (after: BlockNumber) => Promise<readonly Uint8Array[] | undefined> | undefined,
): Promise<VerifiedChainStart | string> {
  const source: ConfigSource = {
    blocks: async (number) => [(await read(number)) ?? empty],
    configs: async (after) => listConfigs?.(after),
  };
  // The caller ends the work by letting its reads fail.
  const { signal } = new AbortController();
  const kept: NewBlock[] = [];
  const configs: ChannelConfig[] = [];
  const configBlocks: BlockNumber[] = [];
  const verify = (bytes: Uint8Array): void => {
    const { newBlock, head } = requireValid(auditBlock(crypto, config, bytes));
    const error = previous && checkSuccession({ crypto, config }, previous, bytes);
    if (error !== undefined) throw new VerificationError(error);
    previous = bytes;
    if (newBlock.number === oldest) return;
    kept.push(newBlock);
    config = head.config;
    if (config.block === newBlock.number) configs.push(config);
  };
  try {
    // It is read first, because the source may prune it while the configs are verified.
    const first = await readBlock(source, oldest, signal);
    const last = await readLastConfig({ blocks: async () => [first] }, oldest, signal);
    for await (const { header, bytes } of readConfigBlocks(source, from - 1, last, signal)) {
      const before = header.number - 1;
      if (before >= from && before > config.block) {
        verify(await readBlock(source, before, signal));
        // The ledger would otherwise lack the block before that config.
        if (config.block === before) return `config block ${before} is not listed`;
      }
      configBlocks.push(header.number);
      if (header.number < oldest) verify(bytes);
    }
    verify(first);
    const { previousHash } = parseRawDataBlock(first)!.header;
    const head = { height: oldest, tip: previousHash, config };
    return { oldest, previousHash, kept, configBlocks, configs, head };
  } catch (error) {
    if (error instanceof VerificationError) return error.message;
    throw error;
  }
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
