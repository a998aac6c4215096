/**
 * What the backup of a pruned channel needs beside its blocks, because after a restore no orderer may have it:
 *
 * - The summary (`orderer/pruning/summary.ts`). The blocks alone lack IDs that the orderers must remember.
 * - The start from which the Merkle tree of the transparency log can be built.
 * - For the tree of the coordination service, a complete snapshot that a listed writer has signed. It is in the blocks.
 */
import { diskFolder } from '../../base/io/disk.ts';
import { PublishedSnapshots } from '../../coordination/chain/published-snapshots.ts';
import { readBlockContent } from '../../coordination/state/apply.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { type LedgerReader, openLedgerReader } from '../../ledger/store/ledger-reader.ts';
import type { CertifiedBlock } from '../../ledger/verify/audit.ts';
import {
  checkCertificate,
  decodeSummary,
  hasSummaries,
  pieceBytes,
  type Summary,
} from '../../orderer/pruning/summary.ts';
import { readSummaryFile } from '../../orderer/pruning/summary-file.ts';
import { StoredTree } from '../../proofs/log/stored-tree.ts';
import { DamagedTileError, TreeFiles } from '../../proofs/log/tree-files.ts';
import { decodeState, encodeState } from '../../proofs/log/tree-state.ts';
import type { ArchiveReader, ArchiveWriter, ChannelEntry, ContentCheck, Gap } from './archive.ts';

export type SummarizedLedger = {
  readonly ledger: LedgerReader;
  readonly summary: Summary | undefined;
};

const attemptsMax = 5;

/** A running orderer may replace its summary while the ledger is opened, so the file is read before and after. */
export async function openSummarizedLedger(
  folder: string,
  heldFilesMax: number,
): Promise<SummarizedLedger> {
  const read = () => readSummaryFile(crypto, diskFolder(folder));
  for (let attempt = 1; ; attempt++) {
    const before = await read();
    const ledger = await openLedgerReader(folder, heldFilesMax);
    const after = await read().catch(() => before);
    const { oldest, height } = ledger;
    if (oldest === 0) return { ledger, summary: undefined };
    const summary = [after, before].find(
      (each) => each && oldest < each.height && each.height <= height,
    );
    if (summary !== undefined || before?.height === after?.height || attempt === attemptsMax)
      return { ledger, summary };
    await ledger.close();
  }
}

export async function writeSummary(archive: ArchiveWriter, { bytes }: Summary): Promise<void> {
  for (let at = 0; at < bytes.length; at += pieceBytes)
    await archive.add('summary', bytes.subarray(at, at + pieceBytes));
}

export async function readSummary(
  archive: ArchiveReader,
  { summaryBytes = 0, oldest, height }: ChannelEntry,
): Promise<Summary | undefined> {
  if (summaryBytes === 0) return undefined;
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < summaryBytes; at += pieceBytes) pieces.push(await archive.read('summary'));
  const summary = await decodeSummary(crypto, Buffer.concat(pieces));
  if (summary !== undefined && oldest < summary.height && summary.height <= height) return summary;
  throw archive.damage('the summary of its pruned blocks is invalid');
}

/** Verifies the summary of a channel against its blocks, or finds out whether these suffice without one. */
export function checkSummary(
  { name, oldest }: ChannelEntry,
  summary: Summary | undefined,
  failure: (why: string) => Error,
): ContentCheck {
  let envelopeCount = 0;
  let isSummarized = false;
  let lacksIds = false;
  return {
    add({ head, newBlock }) {
      const why = summary?.height === head.height ? checkCertificate(summary, head) : undefined;
      if (why !== undefined) throw failure(why);
      const { window, duplicateWindow } = head.config.settings;
      envelopeCount += newBlock.envelopeIds.length / 32;
      isSummarized ||= hasSummaries(head.config);
      lacksIds = envelopeCount <= duplicateWindow || head.height - oldest < window;
    },
    findGaps() {
      if (oldest <= 1 || summary !== undefined || !isSummarized || !lacksIds) return [];
      const text = `Channel "${name}" is pruned, and the orderer had no intact summary of the pruned blocks. If all orderers are restored from this backup, they order nothing. Back up another orderer, or let \`verbatim server scrub\` repair this one while it runs.`;
      return [{ text, isCertain: true }];
    },
  };
}

/** The earliest start of the log within these blocks. Undefined if none is needed, or the files of the tree have none. */
export async function readLogStart(
  folder: string,
  oldest: number,
  height: number,
): Promise<string | undefined> {
  const files = new TreeFiles(diskFolder(folder));
  const state = oldest > 0 ? await files.readHead() : undefined;
  if (state === undefined) return undefined;
  const block = Math.max(oldest, state.firstBlock);
  if (block > state.height || block >= height) return undefined;
  try {
    const start = await new StoredTree(files, nodeCrypto.sha256, state).startAt(block);
    return Buffer.from(encodeState(start)).toString('base64');
  } catch (error) {
    if (error instanceof DamagedTileError) return undefined;
    throw error;
  }
}

export async function restoreLogStart(folder: string, { logStart = '' }: ChannelEntry) {
  const start = decodeState(Buffer.from(logStart, 'base64'));
  if (start === undefined) return;
  const files = new TreeFiles(diskFolder(folder));
  await files.makeFolder();
  await files.writeHead(start);
}

/** Follows the configs of a channel in a backup, from the one that is in force at its oldest block. */
export function checkLog({ name, oldest, logStart }: ChannelEntry): ContentCheck {
  /** True while the log in force has begun before the oldest block. */
  let needsStart: boolean | undefined;
  return {
    add({ head }) {
      needsStart = (needsStart ?? oldest > 0) && head.config.settings.proofs;
    },
    findGaps() {
      if (!needsStart || logStart !== undefined) return [];
      const text = `Channel "${name}" is pruned, and the orderer had no intact Merkle tree for its proofs. Back up an orderer that gives proofs. If all orderers are restored from this backup, switch the setting proofs off and on, which begins a new log.`;
      return [{ text, isCertain: true }];
    },
  };
}

/**
 * Finds out whether the blocks restore the tree of the coordination service. Other transactions may have displaced every
 * block of the service, so blocks without bundles do not prove that the channel has no tree. `gatewayFolder`: a folder
 * whose snapshots prove that it has one.
 */
export function checkTree({ name, oldest, height }: ChannelEntry) {
  const snapshots = new PublishedSnapshots(crypto);
  let hasBundles = false;
  let hasSnapshot = false;
  let isOfFabric = false;
  const isMissing = () => oldest > 1 && !hasSnapshot && !isOfFabric;
  return {
    add(block: CertifiedBlock): void {
      isOfFabric = block.head.config.fabricConfig !== undefined;
      if (!isMissing()) return;
      // The config after the block serves here: only a config block changes it, and that has no bundles.
      const content = readBlockContent(block.head.config, block);
      // A gateway that waits for a tree submits bundles, too, but without operations.
      hasBundles ||= content.bundles.some(({ bundle }) => bundle.operations.length > 0);
      hasSnapshot = snapshots.read(content, block.head).length > 0;
    },
    findGaps(gatewayFolder?: string): Gap[] {
      if (!isMissing()) return [];
      if (!hasBundles && gatewayFolder === undefined) {
        const text = `Channel "${name}" is pruned, and the backup has no coordination tree for it. If gateways have ever used this channel, their tree cannot be restored from this backup: see docs/backup.md.`;
        return [{ text, isCertain: false }];
      }
      const evidence = hasBundles ? '' : `, which has snapshots in ${gatewayFolder}`;
      const text =
        `The backup lacks the coordination tree of channel "${name}"${evidence}: the blocks below ${oldest} are pruned, and the others have no snapshot of a listed writer. ` +
        `To get the tree from it, a gateway needs a snapshot file whose name has a height from ${oldest} to ${height}.`;
      return [{ text, isCertain: true }];
    },
  };
}
