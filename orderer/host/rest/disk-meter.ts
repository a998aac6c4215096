/**
 * Measures what an orderer has stored in the folder of a channel: the files that grow. Keys and settings
 * are small, and what the operator has put there, such as a backup, must not cause blocks to be deleted.
 */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { fileNames, isSegment } from '../../../ledger/store/file-names.ts';
import { isTable } from '../../../ledger/store/level-tables.ts';
import { isFullTileFile, treeFolderName } from '../../../proofs/log/tree-files.ts';
import { summaryFileName } from '../../pruning/summary-file.ts';

/**
 * In bytes. `blocks`: the part of `ledger` that is in the files of blocks. `aside`: the last damaged journal.
 * `total` also has the evidence and the log.
 */
export type DiskUse = Readonly<Record<'total' | 'ledger' | 'blocks' | 'journal' | 'aside', number>>;

const otherFiles = ['evidence', 'evidence.aside', 'log', 'log.old'];
/** More calls would delay the writes of the journal, which use the same few threads of Node. */
const filesAtOnce = 8;
/** A table, an earlier segment or a full file of tiles that has not changed for this time is complete. */
const completeAfterMs = 60_000;

export class DiskMeter {
  /** By path: the sizes of complete files, of which a large ledger has many thousands. */
  #known = new Map<string, number>();
  /** The same for the measurement under way, so that deleted files are forgotten. */
  #found = new Map<string, number>();

  /** One call at a time. */
  async measure(folders: readonly string[]): Promise<DiskUse[]> {
    const uses: DiskUse[] = [];
    for (const folder of folders) {
      const blocks = await this.#measureFolder(join(folder, fileNames.ledger, fileNames.blocks));
      let ledger = blocks;
      for (const name of [fileNames.database, fileNames.index])
        ledger += await this.#measureFolder(join(folder, fileNames.ledger, name));
      ledger += await this.#measureFolder(join(folder, treeFolderName));
      const journal = await this.#measureFolder(join(folder, 'journal'));
      const aside = await this.#measureFolder(join(folder, 'journal', 'aside'));
      const others = await this.#measureFiles(folder, [...otherFiles, summaryFileName]);
      uses.push({ total: ledger + journal + aside + others, ledger, blocks, journal, aside });
    }
    [this.#known, this.#found] = [this.#found, new Map()];
    return uses;
  }

  async #measureFolder(folder: string): Promise<number> {
    return this.#measureFiles(folder, (await readdir(folder).catch(ignoreMissing)) ?? []);
  }

  async #measureFiles(folder: string, names: readonly string[]): Promise<number> {
    const growing = names.filter(isSegment).sort().at(-1);
    const unknown: string[] = [];
    let total = 0;
    for (const name of names) {
      const path = `${folder}/${name}`;
      const bytes = this.#known.get(path);
      if (bytes === undefined) unknown.push(name);
      else this.#found.set(path, bytes);
      total += bytes ?? 0;
    }
    const measureFile = async (name: string): Promise<void> => {
      const path = `${folder}/${name}`;
      const stats = await stat(path).catch(ignoreMissing);
      if (!stats?.isFile()) return;
      // A file system may reserve more than the size, or count its blocks only later.
      const bytes = Math.max(stats.size, 512 * stats.blocks);
      const isWrittenOnce =
        isTable(name) || (isSegment(name) && name !== growing) || isFullTileFile(name, stats.size);
      if (isWrittenOnce && stats.mtimeMs < Date.now() - completeAfterMs)
        this.#found.set(path, bytes);
      total += bytes;
    };
    for (let at = 0; at < unknown.length; at += filesAtOnce)
      await Promise.all(unknown.slice(at, at + filesAtOnce).map(measureFile));
    return total;
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
