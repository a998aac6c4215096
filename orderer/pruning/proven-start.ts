/**
 * Verifies with one source, which may lie, that a ledger can begin at the oldest block of that source. A ledger that began
 * too late would lack envelope IDs that the assembly needs, and its orderer could sign no further block.
 */

import {
  type ChainStartContext,
  type VerifiedChainStart,
  verifyChainStart,
} from '../../client/light/chain-start.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { auditNextBlock } from '../../ledger/verify/audit.ts';
import { horizonOf, settledHeight } from '../blocks/horizon.ts';
import type { BlockSource } from '../catch-up/download.ts';
import type { Services } from '../services/services.ts';

export interface PrunedSource extends BlockSource {
  readonly name: string;
  /** First block that the source has not pruned, as claimed in the last poll. */
  readonly oldest?: BlockNumber;
  /** The next config blocks after a block. Undefined if the source cannot list them. */
  configs?(after: BlockNumber): Promise<readonly Uint8Array[] | undefined>;
}

/** For blocks under a config that is not known yet. */
const responseBytesMax = 64 << 20;
const blocksPerRequestMax = 256;

/** Verifies a block of the source, and the config blocks between `from` and that one. Returns the first error as a string. */
export function readStart(
  source: PrunedSource,
  context: ChainStartContext,
  from: BlockNumber,
  number: BlockNumber,
) {
  const read = async (wanted: BlockNumber) => (await source.blocks(wanted, 1, responseBytesMax))[0];
  return verifyChainStart(context, from, number, read, (after) => source.configs?.(after));
}

/**
 * Returns why the source has not proved that a correct orderer could have pruned up to this start. The proof is in its
 * certified blocks, of which it claims to have `height`: they hold all that a replica remembers at a settled height.
 */
export async function proveStart(
  { crypto, configs }: Pick<Services, 'crypto' | 'configs'>,
  source: PrunedSource,
  start: VerifiedChainStart,
  height: number,
): Promise<string | undefined> {
  const tooLate = `the blocks from ${start.oldest} on lack transactions that orderers must remember`;
  if (height <= start.oldest) return tooLate;
  const end = await readEnd(crypto, source, start, height);
  if (typeof end === 'string') return end;
  const { config } = end.head;
  const { pruning, strictBlocks, duplicateWindow } = config.settings;
  if (pruning === 'forbidden') return 'the channel forbids pruning';
  const later = [...start.configs, ...end.configs];
  const at = (number: BlockNumber) =>
    later.findLast(({ block }) => block < number) ?? configs.at(number);
  const settled = settledHeight(config, height);
  if (strictBlocks && start.oldest > (horizonOf(settled, config, { at }) ?? 0)) return tooLate;
  for (let { head } = start, count = 0; head.height < settled; ) {
    const wanted = Math.min(settled - head.height, blocksPerRequestMax);
    const blocks = await source.blocks(head.height, wanted, responseBytesMax);
    if (blocks.length === 0) return `block ${head.height} is missing or pruned`;
    for (const bytes of blocks.slice(0, wanted)) {
      const audited = auditNextBlock(crypto, head, bytes);
      if (typeof audited === 'string') return audited;
      head = audited.head;
      count += audited.newBlock.envelopeIds.length / 32;
      if (count > duplicateWindow) return undefined;
    }
  }
  return tooLate;
}

/** The verified head of the source's chain at a height above the start, and the configs before its last block. */
async function readEnd(
  crypto: Services['crypto'],
  source: PrunedSource,
  start: VerifiedChainStart,
  height: number,
) {
  const last = await readStart(
    source,
    { crypto, config: start.head.config },
    start.oldest,
    height - 1,
  );
  if (typeof last === 'string') return last;
  const [bytes] = await source.blocks(height - 1, 1, responseBytesMax);
  if (bytes === undefined) return `block ${height - 1} is missing or pruned`;
  const audited = auditNextBlock(crypto, last.head, bytes);
  return typeof audited === 'string' ? audited : { head: audited.head, configs: last.configs };
}
