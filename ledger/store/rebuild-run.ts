/**
 * Builds a damaged run of the index again, from the records of its blocks. Long runs are built in
 * parts, so that the memory does not grow with their size.
 */
import type { Folder } from '../io/disk.ts';
import type { BlockNumber } from '../types.ts';
import { mergeRuns } from './merge-runs.ts';
import { recordedEnvelopeIds, recordedHeaderHash, shortEnvelopeIdBytes } from './record.ts';
import { MemoryRun, type Run } from './run.ts';

/** Maximum size of a run in memory. Sorting one blocks the event loop for about a millisecond. */
export const memoryRunEntriesMax = 32_768;
/** Bounds the number of records that a start has to read if blocks are small. */
export const memoryRunBlocksMax = 1_024;
/** Number of runs in memory that are merged into a file. Together they have at most 16 MiB. */
const memoryRunsMax = 64;

/** Reads the records of the blocks [from, to). Undefined for a block that is damaged. */
export type ReadRecords = (
  from: BlockNumber,
  to: BlockNumber,
) => Promise<readonly (Uint8Array | undefined)[]>;

/**
 * Returns a run that covers the same blocks; undefined if `signal` was aborted. Calls `onMissing`
 * for each block whose record is missing. The run has no entries for it.
 */
export async function rebuildRun(
  folder: Folder,
  { from, to }: Run,
  readRecords: ReadRecords,
  onMissing: (number: BlockNumber) => void,
  signal: AbortSignal,
): Promise<Run | undefined> {
  const files: Run[] = [];
  let memoryRuns: Run[] = [];
  for (let next = from; next < to; next += memoryRunBlocksMax) {
    const records = await readRecords(next, Math.min(to, next + memoryRunBlocksMax));
    memoryRuns.push(...createMemoryRuns(next, records, onMissing));
    if (memoryRuns.length < memoryRunsMax) continue;
    const file = await mergeRuns(folder, memoryRuns, signal);
    if (file === undefined) return undefined;
    files.push(file);
    memoryRuns = [];
  }
  if (memoryRuns.length === 0 && files.length === 1) return files[0];
  const run = await mergeRuns(folder, [...files, ...memoryRuns], signal);
  for (const file of files) await file.remove();
  return run;
}

function createMemoryRuns(
  from: BlockNumber,
  records: readonly (Uint8Array | undefined)[],
  onMissing: (number: BlockNumber) => void,
): MemoryRun[] {
  const runs: MemoryRun[] = [];
  let run: MemoryRun | undefined;
  for (const [i, record] of records.entries()) {
    const envelopeIds = record && recordedEnvelopeIds(record);
    const entries = 1 + (envelopeIds?.length ?? 0) / shortEnvelopeIdBytes;
    if (run === undefined || run.freeEntries < entries) {
      run = new MemoryRun(from + i, Math.max(entries, memoryRunEntriesMax));
      runs.push(run);
    }
    if (record !== undefined && envelopeIds !== undefined) {
      run.addBlock(recordedHeaderHash(record), envelopeIds, shortEnvelopeIdBytes);
    } else {
      onMissing(from + i);
      run.to += 1;
    }
  }
  for (const each of runs) each.sort();
  return runs;
}
