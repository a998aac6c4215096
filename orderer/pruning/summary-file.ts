/** The file with the newest summary of a channel (`summary.ts`). It is replaced as a whole. */
import { type Folder, ignoreUnreadable, withFile } from '../../base/io/disk.ts';
import { summaryBytesMax } from '../../ledger/config/limits.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { findBlockBeforeWindow } from '../blocks/duplicate-window.ts';
import { settledHeight } from '../blocks/horizon.ts';
import type { Services } from '../services/services.ts';
import { certificateBytesMax, decodeSummary, hasSummaries, type Summary } from './summary.ts';

/** In the folder of the channel. */
export const summaryFileName = 'ledger/summary';

/** True if a consenter with this ledger must have a summary. After `hardened` is switched off, whole blocks come to replace it. */
export async function needsSummary({
  store,
  configs,
}: Pick<Services, 'store' | 'configs'>): Promise<boolean> {
  const { newest } = configs;
  if (store.oldest === 0 || !configs.upTo(newest.block).some(hasSummaries)) return false;
  if (hasSummaries(newest)) return true;
  const settled = settledHeight(newest, store.height);
  return (
    (await findBlockBeforeWindow(store, settled, newest.settings.duplicateWindow)) === undefined
  );
}

/** True if the ledger has the last block of this summary. */
export const fitsLedger = ({ height, tip }: Summary, store: Services['store']): boolean =>
  height > store.oldest &&
  height <= store.height &&
  !store.conflictsWith({ number: height - 1, headerHash: tip });

/** What `scrub` says of a file that does not have the needed summary. */
export const describeUnfit = (found: Summary | undefined): string =>
  found === undefined
    ? 'it is missing or damaged'
    : 'it is an older version, that of another chain, or ahead of the ledger';

/** Undefined if the file is missing or damaged. */
export async function readSummaryFile(
  crypto: Pick<Crypto, 'sha256'>,
  home: Folder,
): Promise<Summary | undefined> {
  const file = await home.open(summaryFileName, 'r').catch(ignoreUnreadable);
  if (file === undefined) return undefined;
  const bytes = await withFile(file, async () => {
    const length = Math.min(await file.size(), 2 * certificateBytesMax + summaryBytesMax);
    return file.read(0, new Uint8Array(length));
  }).catch(ignoreUnreadable);
  return bytes && decodeSummary(crypto, bytes);
}

/** After a crash, the folder has either this summary or the previous one. */
export async function writeSummaryFile(home: Folder, { bytes }: Summary): Promise<void> {
  const unfinished = `${summaryFileName}.new`;
  try {
    await withFile(await home.open(unfinished, 'w+'), async (file) => {
      await file.write(0, bytes);
      await file.sync();
    });
  } catch (error) {
    // On a full disk it would take the space that the journal needs.
    await home.remove(unfinished);
    throw error;
  }
  await home.rename(unfinished, summaryFileName);
  await home.folder('ledger').sync();
}
