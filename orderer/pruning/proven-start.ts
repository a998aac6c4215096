/**
 * Verifies with one source, which may lie, that a ledger can begin at the oldest block of that source. A ledger that began
 * too late would lack envelope IDs that the assembly needs, and its orderer could sign no further block.
 */

import {
  type ChainStartContext,
  type VerifiedChainStart,
  verifyChainStart,
} from '../../client/light/chain-start.ts';
import { concat } from '../../ledger/protobuf.ts';
import type { BlockHeader, BlockNumber } from '../../ledger/types.ts';
import { auditNextBlock, type ChainHead } from '../../ledger/verify/audit.ts';
import { horizonOf, settledHeight } from '../blocks/horizon.ts';
import type { BlockSource } from '../catch-up/download.ts';
import type { Services } from '../services/services.ts';
import {
  checkCertificate,
  decodeHead,
  decodeSummary,
  pieceBytes,
  type Summary,
} from './summary.ts';

export interface PrunedSource extends BlockSource {
  readonly name: string;
  /** First block that the source has not pruned, as claimed in the last poll. */
  readonly oldest?: BlockNumber;
  /** The headers of these blocks, `to` exclusive, or of the first ones. */
  headers?(from: BlockNumber, to: BlockNumber): Promise<readonly BlockHeader[]>;
  /** The next config blocks after a block. Undefined if the source cannot list them. */
  configs?(after: BlockNumber): Promise<readonly Uint8Array[] | undefined>;
  /** A piece of its summary. Empty if it has none above this height. */
  summary?(above: number, offset: number, bytesMax: number): Promise<Uint8Array>;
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
 * The source's summary above a height, or why it has given no valid one. Its signatures are verified before the second
 * piece is read, so a liar cannot choose its length. `headAt` returns a verified head of the chain, or why it cannot.
 */
export async function fetchSummary(
  crypto: Services['crypto'],
  source: PrunedSource,
  above: number,
  headAt: (height: number) => Promise<ChainHead | string>,
): Promise<Summary | string> {
  try {
    const first = await source.summary?.(above, 0, pieceBytes);
    const found = first && decodeHead(first);
    if (!first || !found || found.certificate.height <= above) return 'it has no newer summary';
    const head = await headAt(found.certificate.height);
    const why = typeof head === 'string' ? head : checkCertificate(found.certificate, head);
    if (why !== undefined) return why;
    const pieces = [first];
    for (let offset = pieceBytes; offset < found.length; offset += pieceBytes)
      pieces.push(await source.summary!(above, offset, pieceBytes));
    return (await decodeSummary(crypto, concat(pieces))) ?? 'its summary is not the signed one';
  } catch (error) {
    return (error as Error).message;
  }
}

/** As `fetchSummary`, for a ledger that is to begin at this start. */
export function fetchSummaryFor(
  crypto: Services['crypto'],
  source: PrunedSource,
  start: VerifiedChainStart,
) {
  return fetchSummary(crypto, source, start.oldest, async (height) => {
    const end = await readEnd(crypto, source, start, height);
    return typeof end === 'string' ? end : end.head;
  });
}

/**
 * Returns why the source has not proved that a correct orderer could have pruned up to this start. It claims to have
 * `height` blocks. All that a replica remembers at a settled height must be in a verified summary, or in those blocks.
 * `claimants`: the number of orderers that claim to have pruned as far.
 */
export async function proveStart(
  { crypto, configs }: Pick<Services, 'crypto' | 'configs'>,
  source: PrunedSource,
  start: VerifiedChainStart,
  {
    height,
    hasSummary,
    claimants,
  }: Readonly<{ height: number; hasSummary: boolean; claimants: number }>,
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
  // Admission does not search the summary, and would take the envelope of a stale batch again and again.
  const horizon = horizonOf(hasSummary ? height : settled, config, { at }) ?? 0;
  if (strictBlocks && start.oldest > horizon) return tooLate;
  if (hasSummary) return undefined;
  const shown = [start.head.config, ...end.configs, config];
  const isConfirmed = shown.every(({ faultModel }) => claimants > faultModel.b);
  const mayLackSummary = shown.some(
    ({ settings }) => settings.pruning === 'allowed' && !settings.hardened,
  );
  // Under load, the source would prune its oldest block while a whole duplicate window is read.
  if (mayLackSummary && isConfirmed) return undefined;
  // A liar must not leave this orderer without the start of the Merkle tree.
  if (!mayLackSummary && !isConfirmed) return 'it has given no valid summary of the pruned blocks';
  for (let { head } = start, count = 0; head.height < settled;) {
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
