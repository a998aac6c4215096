/**
 * One file with consecutive blocks. The process that creates a segment appends to it; later ones
 * only read it.
 */
import {
  type DiskFile,
  type Folder,
  readIfIntact,
  readIntactPages,
  readUnlessDamaged,
} from '../io/disk.ts';
import type { BlockNumber } from '../types.ts';
import type { NewRow, Row } from './block-database.ts';
import { type FoundEntries, findEntries, type ReadBytes } from './find-entries.ts';
import { validRecord } from './record.ts';
import {
  encodeFooter,
  encodeHeaders,
  entryHeaderBytes,
  footerLength,
  footerTailBytes,
  missingRow,
  parseEntry,
  parseFooter,
  recordEnd,
} from './segment-entry.ts';
import { SegmentWriter } from './segment-writer.ts';

/** What the name of a segment states. */
export type SegmentName = {
  /** Number of the first block. */
  readonly first: BlockNumber;
  readonly marker: Uint8Array;
  readonly file: string;
};

export function nameSegment(first: BlockNumber, marker: Uint8Array): SegmentName {
  const file = `segment-${String(first).padStart(16, '0')}-${Buffer.from(marker).toString('hex')}`;
  return { first, marker, file };
}

/** Undefined for other files. */
export function parseSegmentName(file: string): SegmentName | undefined {
  const [, first, marker] = /^segment-(\d{16})-([0-9a-f]{16})$/.exec(file) ?? [];
  return marker === undefined
    ? undefined
    : { first: Number(first), marker: Buffer.from(marker, 'hex'), file };
}

/** Enough for the record of a block with 500 transactions. */
export const recordReadBytes = 4096;
/** Blocks of this average size are read one by one, which saves a copy. */
const largeEntryBytes = 32 << 10;

export class BlockSegment {
  readonly name: SegmentName;
  readonly #file: DiskFile;
  /** The offset of each entry, and the end of the last one. */
  readonly #places: number[];

  /** Set while this process appends. */
  #writer: SegmentWriter | undefined;

  private constructor(name: SegmentName, file: DiskFile, places: number[]) {
    this.name = name;
    this.#file = file;
    this.#places = places;
  }

  /** `buffer`: aligned memory that the segment uses until `finish` is called. */
  static async create(
    folder: Folder,
    name: SegmentName,
    buffer: Uint8Array,
  ): Promise<BlockSegment> {
    const segment = new BlockSegment(name, await folder.open(name.file, 'wx+'), [0]);
    segment.#writer = new SegmentWriter(await folder.openDurable(name.file), buffer);
    return segment;
  }

  /**
   * Opens a segment that holds blocks below `end`. Without a footer, the outcome of the last write
   * is unknown: its blocks from `durableHeight` on are ignored.
   */
  static async open(
    folder: Folder,
    name: SegmentName,
    end: BlockNumber,
    durableHeight: BlockNumber,
  ): Promise<BlockSegment> {
    const file = await folder.open(name.file, 'r+');
    try {
      const listed = await readUnlessDamaged(folder, () => readFooter(file, name.marker));
      if (listed !== undefined) return new BlockSegment(name, file, listed);
      const { places, lastWriteStart } = await searchEntries(folder, file, name, end);
      const entriesMax = Math.max(durableHeight, lastWriteStart) - name.first;
      const segment = new BlockSegment(name, file, places.slice(0, entriesMax + 1));
      await segment.#writeFooter(await file.size());
      return segment;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** The number after that of the last block. */
  get end(): BlockNumber {
    return this.name.first + this.#places.length - 1;
  }

  /** Length of all entries. */
  get bytes(): number {
    return this.#places.at(-1)!;
  }

  /**
   * Appends consecutive blocks. They are durable when the promise resolves, and must not change
   * before. After a failed write, nothing may be appended.
   */
  async append(rows: readonly NewRow[]): Promise<void> {
    const headers = encodeHeaders(this.name.marker, rows);
    const pieces: Uint8Array[] = [];
    const ends: number[] = [];
    let end = this.bytes;
    for (const [i, { record, bytes }] of rows.entries()) {
      const header = headers.subarray(i * entryHeaderBytes, (i + 1) * entryHeaderBytes);
      pieces.push(header, record, bytes);
      end += entryHeaderBytes + record.length + bytes.length;
      ends.push(end);
    }
    await this.#writer!.append(pieces);
    for (const each of ends) this.#places.push(each);
  }

  /** Ends the writes of this process. The segment can still be read. */
  async finish(): Promise<void> {
    const writer = this.#writer;
    if (writer === undefined) return;
    this.#writer = undefined;
    await writer.close();
    await this.#writeFooter(writer.fileBytes);
  }

  /**
   * Lists the durable entries at the end of the file, so that opening it needs no search. The footer
   * is not necessary, so the disk may be full.
   */
  #writeFooter(at: number): Promise<void> {
    return this.#file.write(at, encodeFooter(this.name.marker, this.#places)).catch(() => {});
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Offset and length of a block's entry; 0 if there is none. */
  placeOf(number: BlockNumber): readonly [start: number, length: number] {
    const index = number - this.name.first;
    const end = this.#places[index + 1];
    return end === undefined ? [0, 0] : [this.#places[index]!, end - this.#places[index]!];
  }

  /** The blocks [from, to) with their records. */
  async rows(from: BlockNumber, to: BlockNumber): Promise<Row[]> {
    const numbers = Array.from({ length: to - from }, (_, i) => from + i);
    const places = numbers.map((number) => this.placeOf(number));
    const [start] = places[0]!;
    const total = places.reduce((sum, [, length]) => sum + length, 0);
    const areSmall = numbers.length > 1 && total < numbers.length * largeEntryBytes;
    const bytes = areSmall ? await this.#read(start, total) : undefined;
    if (bytes === undefined) return Promise.all(numbers.map((number) => this.#row(number)));
    return places.map(([at, length], i) => {
      // A copy, because the caller may keep one of many blocks.
      const entry = bytes.slice(at - start, at - start + length);
      return parseEntry(from + i, entry);
    });
  }

  /** The first rows of [from, to) that fit into `buffer`. None if the disk cannot read them. */
  async rowsInto(from: BlockNumber, to: BlockNumber, buffer: Uint8Array): Promise<Row[]> {
    const { first } = this.name;
    const [start = 0, ...places] = this.#places.slice(from - first, to - first + 1);
    const ends = places.map((place) => place - start).filter((end) => end <= buffer.length);
    const into = buffer.subarray(0, ends.at(-1) ?? 0);
    const bytes =
      (await this.#file.readUncached?.(start, into)) ??
      (await readIfIntact(this.#file, start, into));
    if (bytes === undefined) return [];
    return ends.map((end, i) => parseEntry(from + i, bytes.subarray(ends[i - 1] ?? 0, end)));
  }

  async #row(number: BlockNumber): Promise<Row> {
    const entry = await this.#read(...this.placeOf(number));
    return entry === undefined ? missingRow : parseEntry(number, entry);
  }

  /** The records of the blocks [from, to). */
  async records(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]> {
    const [start] = this.placeOf(from);
    const [last, lastLength] = this.placeOf(to - 1);
    // One large read takes less time than many small ones.
    if (last + lastLength - start < (to - from) * 2 * recordReadBytes)
      return (await this.rows(from, to)).map(({ record }) => record);
    return Promise.all(Array.from({ length: to - from }, (_, i) => this.#record(from + i)));
  }

  async #record(number: BlockNumber): Promise<Uint8Array | undefined> {
    const [start, length] = this.placeOf(number);
    const head = await this.#read(start, recordReadBytes);
    const end = head === undefined ? 0 : recordEnd(head, length);
    const entry = end > recordReadBytes ? await this.#read(start, end) : head;
    return entry && validRecord(number, entry.subarray(entryHeaderBytes, end));
  }

  /** Undefined if the disk cannot read these bytes. */
  #read(at: number, length: number): Promise<Uint8Array | undefined> {
    return readIfIntact(this.#file, at, new Uint8Array(length));
  }
}

/** Undefined if there is none, or if it is damaged. */
async function readFooter(file: DiskFile, marker: Uint8Array): Promise<number[] | undefined> {
  const read = async (length: number): Promise<Uint8Array> =>
    length > size ? new Uint8Array(0) : file.read(size - length, new Uint8Array(length));
  const size = await file.size();
  const length = footerLength(marker, await read(footerTailBytes));
  return length === undefined ? undefined : parseFooter(await read(length));
}

async function searchEntries(
  folder: Folder,
  file: DiskFile,
  { marker, first }: SegmentName,
  end: BlockNumber,
): Promise<FoundEntries> {
  const size = await file.size();
  const search = (read: ReadBytes) => findEntries(read, size, marker, first, end);
  const found = await readUnlessDamaged(folder, () => search((at, into) => file.read(at, into)));
  return found ?? search((at, into) => readIntactPages(file, at, into));
}
