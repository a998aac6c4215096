/**
 * The file `boot`, which each start of an orderer replaces with a new file. It has three purposes:
 *
 * - It holds the incarnation number: each start has a higher one. It is part of the batch IDs, so
 *   that no ID is used twice (protocol.md §3), and is durable before the first batch is sealed. It
 *   is the current time in seconds, or one more than the last number if that is higher. So a number
 *   is not repeated even if the file is lost, or restored from a backup, unless that follows within a second or two
 *   of other starts, or the clock is set back.
 * - It holds the time of its own creation. In a copy of the folder, the file has another one. A copy
 *   may lack votes that were sent later, and must not vote (protocol.md §9).
 * - It names the start of the machine. After another one, the disk may be a restored snapshot.
 */
import { readFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import type { Folder } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';

export const bootFileName = 'boot';
const newFileName = 'boot.new';
const noHash = new Uint8Array(32);
const msPerSecond = 1000;
const timeBytes = 8;

/** Identifies the last start of the machine. Undefined if the system does not provide it. */
export function readMachineStart(): Uint8Array | undefined {
  const text = attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1'));
  return text === undefined ? undefined : Buffer.from(text.replaceAll('-', '').trim(), 'hex');
}

/** Creates the file for a new orderer. Until the first start, its folder may be copied. */
export async function createIncarnation(home: Folder): Promise<void> {
  await (await DualSlotFile.create(home, bootFileName, { height: 0, hash: noHash })).close();
}

/** The file as the last start has left it, with the time of creation that it records and the one that it has. */
async function readLastStart(home: Folder) {
  const file = await DualSlotFile.open(home, bootFileName);
  if (file === undefined) return undefined;
  const { height, hash } = file.value;
  const recorded = new DataView(hash.buffer, hash.byteOffset).getBigUint64(0, true);
  const actual = await file.birthTime();
  await file.close();
  return {
    height,
    recorded,
    isTorn: file.isTorn,
    isOtherFile: actual !== 0n && recorded !== actual,
  };
}

/**
 * True if the folder was copied, or restored from a copy, since the last start. False if the file
 * system does not record when a file was created. Remains true until `nextIncarnation`.
 */
export async function isCopiedFolder(home: Folder): Promise<boolean> {
  const last = await readLastStart(home);
  // If a slot was unreadable, the file was replaced when it was opened.
  return last !== undefined && !last.isTorn && last.recorded !== 0n && last.isOtherFile;
}

/** True if the orderer was last started after this start of the machine. */
export async function isSameMachineStart(home: Folder, machineStart: Uint8Array): Promise<boolean> {
  const last = await DualSlotFile.open(home, bootFileName);
  await last?.close();
  const recorded = last?.value.hash.subarray(timeBytes, timeBytes + machineStart.length);
  return recorded !== undefined && Buffer.from(recorded).equals(machineStart);
}

/**
 * False if the files in the folder are those of the last start. Otherwise another program has written
 * them, and they may not be on the disk yet.
 */
export async function hasForeignFiles(home: Folder): Promise<boolean> {
  const last = await readLastStart(home);
  return last === undefined || last.height === 0 || last.isOtherFile;
}

/**
 * Writes and returns the next number. `clock` returns ms since 1970; `sleep` waits for a number of
 * ms.
 */
export async function nextIncarnation(
  home: Folder,
  clock: () => number,
  sleep: (ms: number) => Promise<unknown>,
  machineStart: Uint8Array = new Uint8Array(0),
): Promise<number> {
  const last = await DualSlotFile.open(home, bootFileName);
  // The file is lost: an earlier start may have been in the same second.
  if (last === undefined) await sleep(msPerSecond);
  // A damaged slot may have contained the number after the one that is left.
  const minimum = (last?.value.height ?? 0) + (last?.isTorn ? 2 : 1);
  const height = Math.max(minimum, Math.floor(clock() / msPerSecond));
  try {
    await home.remove(newFileName);
    const file = await DualSlotFile.create(home, newFileName, { height, hash: noHash });
    await writeNumber(file, height, machineStart);
    await home.rename(newFileName, bootFileName);
    await home.sync();
    await last?.close();
  } catch (error) {
    if (last === undefined || (error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    // On a full disk, an orderer can still start and serve its blocks.
    await writeNumber(last, height, machineStart);
  }
  return height;
}

async function writeNumber(
  file: DualSlotFile,
  height: number,
  machineStart: Uint8Array,
): Promise<void> {
  const hash = new Uint8Array(noHash.length);
  new DataView(hash.buffer).setBigUint64(0, await file.birthTime(), true);
  hash.set(machineStart, timeBytes);
  await file.write({ height, hash });
  await file.close();
}

/** The number in the file; undefined if it cannot be read. */
export async function readIncarnation(home: Folder): Promise<number | undefined> {
  const file = await DualSlotFile.open(home, bootFileName);
  await file?.close();
  return file?.value.height;
}
