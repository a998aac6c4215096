/**
 * Builds a damaged run of the index again, from the short IDs of its blocks. Long runs are built in
 * parts, so that the memory does not grow with their size.
 */
import type { Folder } from '../../base/io/disk.ts';
import type { BlockNumber } from '../types.ts';
import { mergeRuns } from './merge-runs.ts';
import { MemoryRun, type Run } from './run.ts';
import { shortIdBytes } from './segment-entry.ts';

/** Bounds the number of blocks that a start has to read if they are small. */
export const memoryRunBlocksMax = 1_024;
/** Number of runs in memory that are merged into a file. Together they have at most 16 MiB. */
const memoryRunsMax = 64;

/** Reads the short IDs of each of the blocks [from, to). Undefined for a block that is damaged. */
export type ReadShortIds = (
  from: BlockNumber,
  to: BlockNumber,
) => Promise<readonly (Uint8Array | undefined)[]>;

/**
 * Returns a run that covers the same blocks; undefined if `signal` was aborted. Calls `onMissing`
 * for each block whose IDs are lost. The run has no entries for it.
 */
export async function rebuildRun(
  folder: Folder,
  { from, to }: Run,
  readShortIds: ReadShortIds,
  onMissing: (number: BlockNumber) => void,
  signal: AbortSignal,
): Promise<Run | undefined> {
  const files: Run[] = [];
  let memoryRuns: Run[] = [];
  for (let next = from; next < to; next += memoryRunBlocksMax) {
    const blocks = await readShortIds(next, Math.min(to, next + memoryRunBlocksMax));
    memoryRuns.push(...createMemoryRuns(next, blocks, onMissing));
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
  blocks: readonly (Uint8Array | undefined)[],
  onMissing: (number: BlockNumber) => void,
): MemoryRun[] {
  const runs: MemoryRun[] = [];
  let run: MemoryRun | undefined;
  for (const [i, shortIds] of blocks.entries()) {
    if (shortIds === undefined) onMissing(from + i);
    const entries = (shortIds?.length ?? 0) / shortIdBytes;
    if (run === undefined || run.freeEntries < entries) {
      run = new MemoryRun(from + i, entries);
      runs.push(run);
    }
    run.addBlock(shortIds, shortIdBytes);
  }
  for (const each of runs) each.sort();
  return runs;
}
