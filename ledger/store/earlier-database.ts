/**
 * Reads the LevelDB databases in which stored formats before 9 have whole blocks:
 *
 *     block number, u64 big-endian · 0    common.Block
 *     block number, u64 big-endian · 1    its summary (`segment-entry.ts`)
 *
 * Opening a database writes to it, and only one process can open it. So a copy is opened, with links
 * to the intact tables, which LevelDB never changes. The original stays as it is.
 */

import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Folder } from '../../base/io/disk.ts';
import type { BlockNumber } from '../types.ts';
import { isSegment } from './file-names.ts';
import { openLevel } from './level-database.ts';
import { findDamagedParts, isTable, readTable } from './level-tables.ts';
import { DamagedDatabaseError } from './record-keys.ts';
import { type Entry, hasValidChecksum, isValidSummary } from './segment-entry.ts';
import { guardNames } from './version-guards.ts';

export type EarlierDatabase = NonNullable<Awaited<ReturnType<typeof openEarlierDatabase>>>;

const isLog = (name: string): boolean => /^\d+\.log$/.test(name);
const hasData = (names: readonly string[]): boolean => names.some((n) => isTable(n) || isLog(n));

/** True if `blocks/` with these files is a database, as in formats 1 and 2. */
export function hasBlocksInLevel(names: readonly string[]): boolean {
  return hasData(names) && !names.includes(guardNames.blocks) && !names.some(isSegment);
}

/** Undefined if the folder has no database. `chooseScratch` names a new folder for the copy. */
export async function openEarlierDatabase(folder: Folder, chooseScratch: () => Promise<string>) {
  const names = await folder.list();
  if (!hasData(names)) return undefined;
  const scratch = await chooseScratch();
  await mkdir(scratch);
  let isIntact = names.includes('CURRENT');
  for (const name of names) {
    if (!isTable(name) && !isLog(name) && !/^(CURRENT|MANIFEST-\d+)$/.test(name)) continue;
    const bytes = await readTable(folder, name);
    // LevelDB may abort at a damaged part, and takes a zeroed one for empty.
    const damaged = isTable(name) ? await findDamagedParts(bytes) : [];
    for (const part of damaged) bytes.fill(0, part.at, part.at + part.bytes);
    if (damaged.length > 0) isIntact = false;
    if (!isTable(name) || damaged.length > 0) await writeFile(join(scratch, name), bytes);
    else if (bytes.length > 0) await symlink(resolve(folder.path, name), join(scratch, name));
  }
  const open = async (isRepaired: boolean) => {
    const level = await openLevel<Uint8Array>(scratch, 'view', isRepaired);
    // An iterator fails if a table cannot be opened.
    await level
      .keys({ reverse: true, limit: 1 })
      .all()
      .catch(async (error: Error) => {
        await level.close();
        throw new DamagedDatabaseError(error.message);
      });
    return level;
  };
  const level = await open(!isIntact).catch((error) => {
    if (!(error instanceof DamagedDatabaseError)) throw error;
    return open(true);
  });
  const get = (number: BlockNumber, suffix: number) =>
    level.get(keyOf(number, suffix)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'LEVEL_CORRUPTION') throw error;
    });
  const readEntry = async (number: BlockNumber): Promise<Entry[]> => {
    const [bytes, summary] = await Promise.all([get(number, 0), get(number, 1)]);
    const entry = bytes && summary && isValidSummary(number, summary) && { number, bytes, summary };
    return entry && hasValidChecksum(entry) ? [entry] : [];
  };
  return {
    /** The number after that of the newest block. */
    async height() {
      const [last] = await level.keys({ reverse: true, limit: 1 }).all();
      return last === undefined ? 0 : numberIn(last) + 1;
    },
    /** The numbers of all blocks, ascending. */
    numbers: async () => [...new Set((await level.keys().all()).map(numberIn))],
    /** The intact blocks among [from, to). */
    entries: async (from: BlockNumber, to: BlockNumber) =>
      (await Promise.all(Array.from({ length: to - from }, (_, i) => readEntry(from + i)))).flat(),
    close: () => level.close(),
  };
}

function keyOf(number: BlockNumber, suffix: number): Uint8Array {
  const bytes = Buffer.alloc(9, suffix);
  bytes.writeBigUInt64BE(BigInt(number));
  return bytes;
}

const numberIn = (key: Uint8Array): BlockNumber => Number(Buffer.from(key).readBigUInt64BE());
