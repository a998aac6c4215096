/**
 * The file `state`: a header, and one sector for each channel. A disk writes a sector whole or not at all.
 * The file is complete or worthless, because each sector has a checksum, also a free one. So a channel that
 * the file does not list has never voted under the first instance. Sectors are never freed.
 *
 *     header   label · first instance 24 · kind of mark u8 · mark 32
 *     channel  name · instance 24 · 0, or 1 · epoch's number u64 · epoch's digest 32 · position 48
 *     free     an empty name
 *
 * Each is followed by zeros, by the number of writes of this sector since the file was created (u64), and
 * by the SHA-256 of its index (u32) and its other bytes. `write-mark.ts` has the sum of those numbers.
 *
 * The mark tells the file from its copies. Each start and each stop write a new file with a new mark, so
 * that the content of an earlier file is recognised even if it is written over the present one. The
 * earlier file itself is emptied, because a hard link to it would keep its mark.
 *
 * If the file is missing, damaged, outdated or a copy, all channels get a new instance. Four kinds of rollback remain
 * invisible to the process. An orderer that was running meanwhile notices the older report, and renews the counter.
 *
 * - a snapshot of the whole file system;
 * - a hard link to an earlier file, if a crash kept the process from emptying that file;
 * - content that is written over the file after a crash, and lacks only the writes of the last moment;
 * - a second copy of a folder that `verbatim network init --hosts` made and that has never run.
 */
import {
  closeSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CounterState } from '../counter.ts';
import { FieldReader, FieldWriter, toHex } from '../fields.ts';
import { digestBytes, instanceBytes } from '../interface.ts';
import { readPosition, writePosition } from '../report.ts';
import { sha256 } from './platform.ts';
import { readMarkedWrites, removeWriteMarks, WriteMark } from './write-mark.ts';

/** Twice as many as an orderer serves at a time. */
export const channelsMax = 2000;
export const stateFileName = 'state';
const label = 'verbatim/counter-state/1';
const sectorBytes = 512;
const sectorsPerPage = 8;
const contentBytes = sectorBytes - digestBytes;
const writesOffset = contentBytes - 8;
const fileBytes = (1 + channelsMax) * sectorBytes;
/** Longer than a step of the clock that gives files their times. */
const timeStampMs = 20;

/** `none`: the counter has never run, and may be copied to its machine. */
const markKinds = ['none', 'birth-time', 'inode'] as const;
type MarkKind = (typeof markKinds)[number];

export type Content = {
  /** The instance of each channel that is not listed. */
  readonly firstInstance: string;
  /** In the order of their sectors. */
  readonly channels: ReadonlyMap<string, CounterState>;
};

/** Why a state cannot be continued. */
export type Loss = 'missing' | 'damaged' | 'a copy' | 'outdated';

export function readState(folder: string): Content | Loss {
  let file: number | undefined;
  try {
    file = openSync(join(folder, stateFileName), 'r');
    return fstatSync(file).size === fileBytes ? readSectors(folder, file) : 'damaged';
  } catch (error) {
    // Other errors, such as a missing permission, can be mended without a new instance.
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return 'missing';
    if (code === 'EIO') return 'damaged';
    throw error;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function readSectors(folder: string, file: number): Content | Loss {
  // First the marks: a running counter renames them after its writes.
  const markedWrites = readMarkedWrites(folder);
  const bytes = readFileSync(file);
  const readers: FieldReader[] = [];
  let writes = 0;
  for (let index = 0; index <= channelsMax; index++) {
    const sector = bytes.subarray(index * sectorBytes, (index + 1) * sectorBytes);
    if (!sector.equals(sectorOf(index, sector.subarray(0, contentBytes)))) return 'damaged';
    readers.push(new FieldReader(sector));
    writes += Number(sector.readBigUInt64LE(writesOffset));
  }
  const header = readers.shift()!;
  if (header.text() !== label)
    throw new Error(`${join(folder, stateFileName)} was written by a later version of the counter`);
  const firstInstance = header.hex(instanceBytes);
  const markKind = markKinds[header.u8()];
  if (markKind === undefined) return 'damaged';
  if (header.hex(digestBytes) !== markOf(markKind, folder, file)) return 'a copy';
  if (writes < (markedWrites.get(idOf(bytes)) ?? 0)) return 'outdated';
  const channels = new Map<string, CounterState>();
  for (const reader of readers) {
    const channel = reader.text();
    if (channel !== '') channels.set(channel, readChannel(reader));
  }
  return { firstInstance, channels };
}

function readChannel(reader: FieldReader): CounterState {
  const instance = reader.hex(instanceBytes);
  if (!reader.flag()) return { instance };
  const [number, digest] = [reader.u64(), reader.hex(digestBytes)];
  return { instance, epoch: { number, digest, position: readPosition(reader) } };
}

function encodeChannel(channel: string, { instance, epoch }: CounterState): Uint8Array {
  const writer = new FieldWriter().text(channel).hex(instance, instanceBytes);
  if (epoch === undefined) return writer.u8(0).finish();
  writer.u8(1).u64(epoch.number).hex(epoch.digest, digestBytes);
  return writePosition(writer, epoch.position).finish();
}

/** Tells this file from earlier and later ones: a part of the checksum of its header. */
const idOf = (bytes: Uint8Array): string => toHex(bytes.subarray(sectorBytes - 8, sectorBytes));

function sectorOf(index: number, content: Uint8Array, writes?: number): Uint8Array {
  const sector = Buffer.alloc(sectorBytes);
  sector.set(content);
  if (writes !== undefined) sector.writeBigUInt64LE(BigInt(writes), writesOffset);
  const checksum = sha256(new FieldWriter().u32(index).finish(), sector.subarray(0, contentBytes));
  sector.set(checksum, contentBytes);
  return sector;
}

/** It covers the folder, too: a hard link in another folder is outside of the lock. */
function markOf(kind: MarkKind, folder: string, file: number): string {
  const numbers = [statSync(folder, { bigint: true }), fstatSync(file, { bigint: true })].map(
    ({ birthtimeNs, ino }) => ({ none: 0n, 'birth-time': birthtimeNs, inode: ino })[kind],
  );
  return toHex(sha256(Buffer.from(numbers.join(' '))));
}

/** Without birth times Node returns 0, or the time of the last change. A write shows which it is. */
async function findMarkKind(file: number): Promise<MarkKind> {
  const before = fstatSync(file, { bigint: true }).birthtimeNs;
  await sleep(timeStampMs);
  writeSync(file, Uint8Array.of(0), 0, 1, 0);
  const isStable = before !== 0n && fstatSync(file, { bigint: true }).birthtimeNs === before;
  return isStable ? 'birth-time' : 'inode';
}

/** Replaces the file by a durable new one. The caller has the lock of the folder. */
export async function writeState(
  folder: string,
  { firstInstance, channels }: Content,
  isMovable = false,
): Promise<void> {
  const unfinished = join(folder, `${stateFileName}.new`);
  rmSync(unfinished, { force: true });
  const file = openSync(unfinished, 'wx', 0o600);
  try {
    const markKind = isMovable ? 'none' : await findMarkKind(file);
    const header = new FieldWriter().text(label).hex(firstInstance, instanceBytes);
    header.u8(markKinds.indexOf(markKind)).hex(markOf(markKind, folder, file), digestBytes);
    const contents = [header.finish(), ...[...channels].map((entry) => encodeChannel(...entry))];
    const sectors = Array.from({ length: 1 + channelsMax }, (_, index) =>
      sectorOf(index, contents[index] ?? new Uint8Array(0)),
    );
    // One large write would make large pages in Linux's cache, which double the CPU time of each sync.
    for (let first = 0; first < sectors.length; first += sectorsPerPage)
      writeFileSync(file, Buffer.concat(sectors.slice(first, first + sectorsPerPage)));
    fsyncSync(file);
    renameSync(unfinished, join(folder, stateFileName));
    syncFolder(folder);
    removeWriteMarks(folder);
  } finally {
    closeSync(file);
    rmSync(unfinished, { force: true });
  }
}

export function syncFolder(folder: string): void {
  const file = openSync(folder, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Changes the sectors of a file that `writeState` has just written. After an error it must not be used. */
export class StateWriter {
  readonly #file: number;
  readonly #indexes: Map<string, number>;
  readonly #mark: WriteMark;
  /** By sector, and in all. */
  readonly #sectorWrites: number[] = [];
  #writes = 0;
  #hasWritten = false;

  constructor(folder: string, channels: Iterable<string>) {
    this.#file = openSync(join(folder, stateFileName), 'r+');
    this.#indexes = new Map([...channels].map((channel, index) => [channel, 1 + index]));
    const header = Buffer.alloc(sectorBytes);
    readSync(this.#file, header, 0, sectorBytes, 0);
    this.#mark = new WriteMark(folder, idOf(header));
  }

  /** False if the channel has no sector, and none is free. */
  write(channel: string, state: CounterState): boolean {
    const index = this.#indexes.get(channel) ?? 1 + this.#indexes.size;
    if (index > channelsMax) return false;
    this.#indexes.set(channel, index);
    this.#hasWritten = true;
    this.#writes++;
    this.#sectorWrites[index] = (this.#sectorWrites[index] ?? 0) + 1;
    const sector = sectorOf(index, encodeChannel(channel, state), this.#sectorWrites[index]);
    if (writeSync(this.#file, sector, 0, sectorBytes, index * sectorBytes) !== sectorBytes)
      throw new Error('a sector was written in part');
    return true;
  }

  /** Makes all writes durable. */
  sync(): void {
    if (!this.#hasWritten) return;
    fdatasyncSync(this.#file);
    // The next start would read another file, which lacks these writes.
    if (!this.isLinked) throw new Error('the file was removed or replaced');
    this.#hasWritten = false;
    this.#mark.advance(this.#writes);
  }

  /** Resolves when the mark counts all writes that were synced. */
  flushMark(): Promise<void> {
    return this.#mark.flush();
  }

  /** Call when a new file has durably taken its place. No other name can then bring it back. */
  retire(): void {
    if (!this.isLinked) return;
    ftruncateSync(this.#file);
    fsyncSync(this.#file);
  }

  get isLinked(): boolean {
    return fstatSync(this.#file).nlink > 0;
  }

  close(): void {
    closeSync(this.#file);
  }
}
