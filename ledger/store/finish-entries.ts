/**
 * Adds the checksums to the entries of a write. A large block has left the processor's cache by then, so
 * its creators are searched right after its checksum. With workers, jobs do both.
 */

import { crc32 } from '../../base/io/crc32.ts';
import { parseRawDataBlock } from '../block.ts';
import { listedCreatorsMax } from './describe-block.ts';
import { type Entry, finishSummary } from './segment-entry.ts';
import { jobsOnThisThread, type StoreJobs } from './store-jobs.ts';

/** A smaller block takes less time than the way to another thread and back. */
const largeBlockBytes = 128 << 10;

/** The summaries are from `beginSummary`. Returns the entries to write, at once if all blocks are small. */
export function finishEntries(
  entries: readonly Entry[],
  jobs = jobsOnThisThread,
): Promise<readonly Entry[]> | readonly Entry[] {
  if (!entries.some(isLarge)) return entries.map(finishSmall);
  return Promise.all(
    entries.map((entry) => (isLarge(entry) ? finishLarge(entry, jobs) : finishSmall(entry))),
  );
}

const isLarge = ({ bytes }: Entry): boolean => bytes.length >= largeBlockBytes;

function finishSmall(entry: Entry): Entry {
  finishSummary(entry.number, entry.summary, crc32(entry.bytes));
  return entry;
}

async function finishLarge({ number, bytes, summary }: Entry, jobs: StoreJobs): Promise<Entry> {
  const data = parseRawDataBlock(bytes)?.data;
  const [blockCrc, creators] = await Promise.all([
    jobs.crc32?.(bytes) ?? crc32(bytes),
    data && jobs.findCreators(data, listedCreatorsMax),
  ]);
  finishSummary(number, summary, blockCrc);
  return { number, bytes, summary, creators };
}
