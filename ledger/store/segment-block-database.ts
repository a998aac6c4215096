/**
 * The block database in segments: files of bounded size to which blocks are appended. Each process
 * begins a segment of its own, so that nothing is ever written behind an interrupted write. Blocks
 * before the first segment are in the database of an earlier format, if there is one.
 */
import { type Folder, isDamageError } from '../io/disk.ts';
import type { BlockNumber } from '../types.ts';
import type { BlockDatabase, NewRow, Row } from './block-database.ts';
import {
  BlockSegment,
  nameSegment,
  parseSegmentName,
  recordReadBytes,
  type SegmentName,
} from './block-segment.ts';
import { OpenSegments } from './open-segments.ts';
import { type StoredRange, writePruningMarks } from './pruning-marks.ts';
import { validRecord } from './record.ts';
import {
  entryHeaderBytes,
  footerLength,
  footerTailBytes,
  markerBytes,
  missingRow,
  recordEnd,
} from './segment-entry.ts';
import { writeBufferBytes } from './segment-writer.ts';
import type { PruningPoint } from './store.ts';

export type SegmentDatabaseOptions = {
  readonly folder: Folder;
  /** Blocks below this height are known to be durable. */
  readonly durableHeight: BlockNumber;
  /** A segment that has reached this size takes no more blocks. */
  readonly segmentBytes: number;
  readonly randomBytes: (count: number) => Uint8Array;
  /** The blocks before the first segment. */
  readonly earlier?: BlockDatabase | undefined;
  /** Deletes the files of `earlier`, which is closed. */
  readonly removeEarlier?: () => Promise<void>;
};

/** Reads from one of the files, or from the earlier database. */
type ReadRange<T> = (
  source: Pick<BlockDatabase, 'rows' | 'records'>,
  from: BlockNumber,
  to: BlockNumber,
) => Promise<readonly T[]>;

export class SegmentBlockDatabase implements BlockDatabase {
  readonly #options: SegmentDatabaseOptions;
  readonly #open: OpenSegments;
  /** Ascending. */
  readonly #names: SegmentName[];
  /** The segment of this process. */
  #active: BlockSegment | undefined;
  #writeBuffer: Uint8Array | undefined;
  #earlier: BlockDatabase | undefined;
  /** Of the files that do not grow any more. */
  readonly #sizes = new WeakMap<SegmentName, number>();

  private constructor(options: SegmentDatabaseOptions, names: SegmentName[]) {
    this.#options = options;
    this.#names = names;
    this.#earlier = options.earlier;
    const { folder, durableHeight } = options;
    this.#open = new OpenSegments((name) => {
      const next = this.#names[this.#names.indexOf(name) + 1];
      return next === undefined
        ? BlockSegment.open(folder, name, Number.POSITIVE_INFINITY, durableHeight)
        : BlockSegment.open(folder, name, next.first, next.first);
    });
  }

  static async open(options: SegmentDatabaseOptions): Promise<SegmentBlockDatabase> {
    const names = (await options.folder.list())
      .map(parseSegmentName)
      .filter((name) => name !== undefined)
      .sort((a, b) => a.first - b.first);
    return new SegmentBlockDatabase(options, names);
  }

  async lastNumber(): Promise<BlockNumber | undefined> {
    const newest = this.#names.at(-1);
    if (newest === undefined) return this.#earlier?.lastNumber();
    const end = await this.#open
      .use(newest, async (segment) => segment.end)
      .catch(ignoreUnreadable);
    return (end ?? newest.first) - 1;
  }

  async block(number: BlockNumber): Promise<Uint8Array | undefined> {
    const [row] = await this.rows(number, number + 1);
    return row?.bytes;
  }

  rows(from: BlockNumber, to: BlockNumber): Promise<Row[]> {
    return this.#read(from, to, missingRow, (source, start, end) => source.rows(start, end));
  }

  async rowsInto(from: BlockNumber, to: BlockNumber, buffer: Uint8Array): Promise<Row[]> {
    const index = this.#indexOf(from);
    if (index < 0) return [];
    const end = Math.min(to, this.#names[index + 1]?.first ?? to);
    const rows = await this.#open
      .use(this.#names[index]!, (segment) => segment.rowsInto(from, end, buffer))
      .catch(ignoreUnreadable);
    return rows ?? [];
  }

  records(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]> {
    return this.#read(from, to, undefined, (source, start, end) => source.records(start, end));
  }

  /** Reads the blocks [from, to), each from the file that has it. */
  async #read<T>(from: BlockNumber, to: BlockNumber, missing: T, read: ReadRange<T>): Promise<T[]> {
    const found: T[] = [];
    while (from + found.length < to) {
      const start = from + found.length;
      const index = this.#indexOf(start);
      const end = Math.min(to, this.#names[index + 1]?.first ?? to);
      const part =
        index < 0
          ? await (this.#earlier && read(this.#earlier, start, end))
          : await this.#open
              .use(this.#names[index]!, async (segment) =>
                segment.end <= start ? [] : read(segment, start, Math.min(end, segment.end)),
              )
              .catch(ignoreUnreadable);
      found.push(...(part ?? []));
      while (from + found.length < end) found.push(missing);
    }
    return found;
  }

  /** The index of the segment that should contain this block; −1 before the first one. */
  #indexOf(number: BlockNumber): number {
    let from = 0;
    let to = this.#names.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (this.#names[middle]!.first <= number) from = middle + 1;
      else to = middle;
    }
    return from - 1;
  }

  recordSync(number: BlockNumber): Uint8Array | undefined {
    const { folder } = this.#options;
    const name = this.#names[this.#indexOf(number)];
    if (name === undefined) return this.#earlier?.recordSync(number);
    try {
      const [start, length] = readPlaceSync(folder, name, number, this.#open.get(name));
      const read = (bytes: number) => folder.readSync(name.file, start, new Uint8Array(bytes));
      const head = read(recordReadBytes);
      const end = recordEnd(head, length);
      const entry = end > recordReadBytes ? read(end) : head;
      return validRecord(number, entry.subarray(entryHeaderBytes, end));
    } catch (error) {
      return ignoreUnreadable(error as Error);
    }
  }

  async write(rows: readonly NewRow[]): Promise<void> {
    const { number } = rows[0]!;
    const isFull = (this.#active?.bytes ?? 0) >= this.#options.segmentBytes;
    const isNew = isFull || this.#active?.end !== number;
    if (isNew) await this.#startSegment(number);
    await this.#active!.append(rows);
    if (isNew) await this.#options.folder.sync();
  }

  async #startSegment(first: BlockNumber): Promise<void> {
    const { folder, randomBytes } = this.#options;
    await this.#finishSegment();
    // Files from here on contain nothing but blocks that were lost or never durable.
    const stale = this.#names.splice(this.#indexOf(first - 1) + 1);
    for (const { file } of stale) await folder.remove(file);
    const name = nameSegment(first, randomBytes(markerBytes));
    this.#writeBuffer ??= folder.allocateAligned(writeBufferBytes);
    this.#active = await BlockSegment.create(folder, name, this.#writeBuffer);
    this.#open.add(this.#active);
    this.#names.push(name);
  }

  async #finishSegment(): Promise<void> {
    if (this.#active === undefined) return;
    await this.#active.finish();
    await this.#open.release(this.#active);
  }

  /** The first block of each segment. */
  async pruningPoints(): Promise<PruningPoint[]> {
    const points: PruningPoint[] = [];
    let bytes = 0;
    for (const name of this.#names.toReversed()) {
      bytes += name === this.#active?.name ? this.#active.bytes : await this.#sizeOf(name);
      points.push({ number: name.first, bytes });
    }
    return points.reverse();
  }

  async #sizeOf(name: SegmentName): Promise<number> {
    if (!this.#sizes.has(name)) {
      const file = await this.#options.folder.open(name.file, 'r').catch(ignoreUnreadable);
      this.#sizes.set(name, (await file?.size().finally(() => file.close())) ?? 0);
    }
    return this.#sizes.get(name)!;
  }

  /** Records durably that the blocks outside `range` are not needed any more. */
  markPruned(range: StoredRange): Promise<void> {
    return writePruningMarks(this.#options.folder, range);
  }

  /** Deletes the files that have only blocks below `oldest`, except the newest segment. */
  async removeBelow(oldest: BlockNumber): Promise<void> {
    const { folder, removeEarlier } = this.#options;
    const earlier = this.#earlier;
    if (earlier !== undefined && oldest >= (this.#names[0]?.first ?? Number.POSITIVE_INFINITY)) {
      this.#earlier = undefined;
      await earlier.close();
      await removeEarlier?.();
    }
    for (const name of this.#names.splice(0, Math.max(0, this.#indexOf(oldest)))) {
      await folder.remove(name.file);
      await this.#open.remove(name);
    }
  }

  async close(): Promise<void> {
    await this.#finishSegment();
    await this.#open.close();
    await this.#earlier?.close();
  }
}

/** Offset and length of a block's entry, from the footer unless the segment is open. */
function readPlaceSync(
  folder: Folder,
  { file, marker, first }: SegmentName,
  number: BlockNumber,
  segment: BlockSegment | undefined,
): readonly [start: number, length: number] {
  if (segment !== undefined) return segment.placeOf(number);
  const tail = folder.readSync(file, -footerTailBytes, new Uint8Array(footerTailBytes));
  const at = (footerLength(marker, tail) ?? 0) - 4 * (number - first);
  if (at < footerTailBytes + 8) return [0, 0];
  const view = new DataView(folder.readSync(file, -at, new Uint8Array(8)).buffer);
  return [view.getUint32(0, true), view.getUint32(4, true) - view.getUint32(0, true)];
}

/** Turns errors of missing files and damaged sectors into undefined; rethrows all others. */
function ignoreUnreadable(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && !isDamageError(error)) throw error;
}
