/**
 * Writes a run to a file in the format of `file-run.ts`. The file has a temporary name until it is
 * complete and durable, so a crash cannot leave a partial run.
 */
import { crc32 } from 'node:zlib';
import type { DiskFile, Folder } from '../../base/io/disk.ts';
import type { BloomFilter } from './bloom-filter.ts';
import {
  createSummary,
  FileRun,
  pageBytes,
  type RunSize,
  type RunSummary,
  runName,
} from './file-run.ts';

/** Number of pages in one write. */
const pagesPerWrite = 64;

/**
 * `readParts` yields all entries, sorted, and adds them to the filter. It may end early if `signal` is
 * aborted; then there is no run.
 */
export async function writeRun(
  folder: Folder,
  size: RunSize,
  readParts: (filter: BloomFilter) => AsyncIterable<Uint32Array>,
  signal: AbortSignal,
): Promise<FileRun | undefined> {
  const name = runName(size);
  await folder.remove(`${name}.new`);
  const file = await folder.open(`${name}.new`, 'wx+');
  let run: FileRun | undefined;
  try {
    const summary = createSummary(size);
    await writePages(file, summary, readParts(summary.filter));
    if (signal.aborted) return undefined;
    const bytes = new Uint8Array(summary.words.buffer);
    summary.words[summary.words.length - 1] = crc32(bytes.subarray(0, -4));
    await file.write(8 * size.entries, bytes);
    await file.sync();
    await folder.rename(`${name}.new`, name);
    run = new FileRun(folder, name, file, summary);
    return run;
  } finally {
    if (run === undefined) await file.close().then(() => folder.remove(`${name}.new`));
  }
}

/** Also fills the checksums and the fences of the summary. */
async function writePages(
  file: DiskFile,
  { checksums, fences }: RunSummary,
  parts: AsyncIterable<Uint32Array>,
): Promise<void> {
  const buffer = new Uint32Array((pagesPerWrite * pageBytes) / 4);
  let bufferedWords = 0;
  let pagesWritten = 0;
  const flush = async (): Promise<void> => {
    const bytes = new Uint8Array(buffer.buffer, 0, 4 * bufferedWords);
    const first = pagesWritten;
    for (let at = 0; at < bytes.length; at += pageBytes) {
      checksums[pagesWritten] = crc32(bytes.subarray(at, at + pageBytes));
      fences[pagesWritten] = buffer[at / 4 + 1]!;
      pagesWritten += 1;
    }
    bufferedWords = 0;
    await file.write(first * pageBytes, bytes);
  };
  for await (const words of parts) {
    for (let from = 0; from < words.length;) {
      const to = Math.min(words.length, from + buffer.length - bufferedWords);
      buffer.set(words.subarray(from, to), bufferedWords);
      bufferedWords += to - from;
      from = to;
      if (bufferedWords === buffer.length) await flush();
    }
  }
  if (bufferedWords > 0) await flush();
}
