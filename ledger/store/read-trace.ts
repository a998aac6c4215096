/**
 * A file with the latest reads from LevelDB, which survives the process. Some damage makes LevelDB
 * abort the process during a read; the next start then checks the blocks in this file first
 * (`level-table-repair.ts`).
 *
 *     64 entries, used in turn: first block · end, u64 each, little-endian
 */

import { type DiskFile, type Folder, isDamageError } from '../io/disk.ts';
import type { BlockNumber } from '../types.ts';

/** Blocks [from, to). */
export type BlockRange = { readonly from: BlockNumber; readonly to: BlockNumber };
export const allBlocks: BlockRange = { from: 0, to: Number.MAX_SAFE_INTEGER };

/** More than the number of concurrent reads. */
const entriesMax = 64;
const entryBytes = 16;

export class ReadTrace {
  /** The latest reads of the previous process; empty if it exited cleanly. */
  readonly interruptedReads: readonly BlockRange[];
  readonly #file: DiskFile;
  readonly #entry = new Uint8Array(entryBytes);
  readonly #view = new DataView(this.#entry.buffer);
  #next = 0;

  private constructor(file: DiskFile, interruptedReads: readonly BlockRange[]) {
    this.#file = file;
    this.interruptedReads = interruptedReads;
  }

  static async open(folder: Folder, name: string): Promise<ReadTrace> {
    try {
      const file = await folder.open(name, 'r+');
      const bytes = await file.read(0, new Uint8Array(entriesMax * entryBytes));
      return new ReadTrace(file, decode(bytes));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' && !isDamageError(error)) throw error;
      // If the trace is lost, a damaged part can make LevelDB abort the process once more.
      await folder.remove(name);
      return new ReadTrace(await folder.open(name, 'wx+'), []);
    }
  }

  /** Records that these blocks are about to be read. Takes one or two microseconds. */
  record({ from, to }: BlockRange): void {
    this.#view.setBigUint64(0, BigInt(from), true);
    this.#view.setBigUint64(8, BigInt(to), true);
    this.#file.writeSync(this.#next * entryBytes, this.#entry);
    this.#next = (this.#next + 1) % entriesMax;
  }

  /** Clears the file: all recorded reads succeeded. */
  clear(): Promise<void> {
    return this.#file.write(0, new Uint8Array(entriesMax * entryBytes));
  }

  async close(): Promise<void> {
    await this.clear();
    await this.#file.close();
  }
}

function decode(bytes: Uint8Array): BlockRange[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const found: BlockRange[] = [];
  for (let at = 0; at + entryBytes <= bytes.length; at += entryBytes) {
    const from = Number(view.getBigUint64(at, true));
    const to = Number(view.getBigUint64(at + 8, true));
    if (to > from) found.push({ from, to });
  }
  return found;
}
