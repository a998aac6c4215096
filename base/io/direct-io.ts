/** Memory and reads for files that are opened with O_DIRECT, which bypasses the page cache. */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';

/** The unit of direct reads and writes, and that in which a disk fails to read. */
export const pageBytes = 4096;
const wasmPageBytes = 65536;
/** Smaller reads gain more from the kernel's read-ahead. The largest is a response with blocks. */
const readBytes = { min: 256 << 10, max: 2 << 20 } as const;

/**
 * The part of WebAssembly used here: its memory begins at a page boundary, as O_DIRECT requires.
 */
declare const WebAssembly: {
  readonly Memory: new (pages: {
    readonly initial: number;
    readonly maximum: number;
  }) => { readonly buffer: ArrayBuffer };
};

export const wholePages = (bytes: number): number => Math.ceil(bytes / pageBytes) * pageBytes;

export function allocateAligned(bytes: number): Uint8Array {
  const pages = Math.ceil(bytes / wasmPageBytes);
  const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages });
  return new Uint8Array(buffer, 0, bytes);
}

/** One for each thread, allocated at its first use. */
let readBuffer: Uint8Array | undefined;
let isReading = false;

/** Implements `DiskFile.readUncached` for a file that stays open until the promise resolves. */
export async function readUncached(
  descriptor: number,
  at: number,
  into: Uint8Array,
): Promise<Uint8Array | undefined> {
  if (isReading || into.length < readBytes.min || into.length > readBytes.max) return undefined;
  const skipped = at % pageBytes;
  const end = skipped + into.length;
  isReading = true;
  try {
    readBuffer ??= allocateAligned(readBytes.max + pageBytes);
    const pages = readBuffer.subarray(0, wholePages(end));
    const file = await open(`/proc/self/fd/${descriptor}`, constants.O_RDONLY | constants.O_DIRECT);
    const { bytesRead } = await file
      .read(pages, 0, pages.length, at - skipped)
      .finally(() => file.close());
    if (bytesRead < end) return undefined;
    into.set(pages.subarray(skipped, end));
    return into;
  } catch {
    // The system has no O_DIRECT here, or the disk fails, which an ordinary read reports.
    return undefined;
  } finally {
    isReading = false;
  }
}
