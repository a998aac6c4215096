/**
 * The summary of a pruned channel in a backup (`orderer/pruning/summary.ts`). The blocks alone lack IDs that the
 * orderers must remember, and after a restore no other orderer may have them.
 */
import { diskFolder } from '../../base/io/disk.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { type LedgerReader, openLedgerReader } from '../../ledger/store/ledger-reader.ts';
import {
  checkCertificate,
  decodeSummary,
  hasSummaries,
  pieceBytes,
  type Summary,
} from '../../orderer/pruning/summary.ts';
import { readSummaryFile } from '../../orderer/pruning/summary-file.ts';
import type { ArchiveReader, ArchiveWriter, ChannelEntry, ContentCheck } from './archive.ts';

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
