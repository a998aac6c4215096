/**
 * The append-only files with the bytes of the blocks. LevelDB would write these bytes into its log, and
 * again into tables and compactions, which took more than half of the ledger's CPU time.
 *
 * New blocks go into segments of bounded size, so that old ones can be deleted as a whole. Each process
 * begins a segment of its own, and so never writes behind an interrupted write. One more file has
 * copies: the replacements of damaged blocks, and the blocks that pruning keeps.
 */
import { type Folder, ignoreUnreadable, readFileSize, withFile } from '../../base/io/disk.ts';
import type { PruningPoint } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import {
  copiesName,
  firstBlockOf,
  isCopies,
  isSegment,
  markerOf,
  segmentName,
} from './file-names.ts';
import { OpenFiles } from './open-files.ts';
import {
  type EntryPlace,
  type PlacedEntry,
  type ScanRange,
  scanFile,
  scanSegments,
} from './scan-entries.ts';
import {
  type Entry,
  encodeEntries,
  entryLength,
  markerBytes,
  parseEntry,
} from './segment-entry.ts';
import { SegmentWriter, writeBufferBytes } from './segment-writer.ts';

export type BlockFilesOptions = {
  /** A segment that has reached this size takes no more blocks. */
  readonly segmentBytes: number;
  /** Nor does one that has reached this size, which may change. Pruning can then delete small parts of a small ledger. */
  readonly segmentBytesPreferred?: (() => number) | undefined;
  readonly randomBytes: (count: number) => Uint8Array;
};

export const defaultFileOptions: BlockFilesOptions = {
  segmentBytes: 64 << 20,
  randomBytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
};

/** The segment of this process. `next`: the block that it takes next. */
type ActiveSegment = {
  readonly name: string;
  readonly writer: SegmentWriter;
  bytesMax: number;
  bytes: number;
  next: BlockNumber;
};

/**
 * A segment takes this share of what all others have, and at least `bytesMin`. The segment with the newest blocks
 * cannot be deleted, so a limit that is set on a small full disk would otherwise free too little.
 */
const smallLedger = { share: 1 / 8, bytesMin: 8 << 20 } as const;

export class BlockFiles {
  readonly #folder: Folder;
  readonly #options: BlockFilesOptions;
  readonly #open: OpenFiles;
  /** Ascending. */
  readonly #segments: string[];
  /** Of the segments that do not grow any more. */
  readonly #sizes = new Map<string, number>();
  #copies: string | undefined;
  #copiesBytes = 0;
  #isCopiesNameDurable = false;
  #active: ActiveSegment | undefined;
  #writeBuffer: Uint8Array | undefined;

  private constructor(folder: Folder, options: BlockFilesOptions, names: readonly string[]) {
    this.#folder = folder;
    this.#options = options;
    this.#open = new OpenFiles(folder);
    this.#segments = names.filter(isSegment).sort();
    this.#copies = names.filter(isCopies).sort()[0];
  }

  static async open(folder: Folder, options = defaultFileOptions): Promise<BlockFiles> {
    const files = new BlockFiles(folder, options, await folder.list());
    if (files.#copies !== undefined) files.#copiesBytes = await files.sizeOf(files.#copies);
    await files.#selectSegmentBytes(); // reads the sizes now, so that no write waits for that
    return files;
  }

  /** The first block of each segment, ascending. */
  get segmentStarts(): BlockNumber[] {
    return this.#segments.map(firstBlockOf);
  }

  /** Size of the file of copies. */
  get copiesBytes(): number {
    return this.#copiesBytes;
  }

  /** 0 if the file is missing. */
  async sizeOf(name: string): Promise<number> {
    return (await readFileSize(this.#folder, name)) ?? 0;
  }

  /** The segment that should contain this block. */
  segmentOf(number: BlockNumber): string | undefined {
    return this.#segments.findLast((name) => firstBlockOf(name) <= number);
  }

  /**
   * Appends consecutive blocks. They are durable when the promise resolves, and must not change
   * before. After a failed write, nothing may be appended.
   */
  async append(entries: readonly Entry[]): Promise<PlacedEntry[]> {
    const { number } = entries[0]!;
    const preferred = this.#options.segmentBytesPreferred?.() ?? Number.POSITIVE_INFINITY;
    const isNew =
      this.#active?.next !== number ||
      this.#active.bytes >= Math.min(this.#active.bytesMax, preferred);
    if (isNew) await this.#startSegment(number);
    const active = this.#active!;
    await active.writer.append(encodeEntries(markerOf(active.name), entries));
    if (isNew) await this.#folder.sync();
    const placed = placeEntries(active.name, active.bytes, entries);
    active.bytes = endOf(placed);
    active.next += entries.length;
    return placed;
  }

  async #startSegment(first: BlockNumber): Promise<void> {
    await this.#finishSegment();
    // Segments from here on contain nothing but blocks that were lost or never durable.
    await this.#removeSegments((name) => firstBlockOf(name) >= first);
    const bytesMax = await this.#selectSegmentBytes();
    const name = segmentName(first, this.#options.randomBytes(markerBytes));
    await (await this.#folder.open(name, 'wx+')).close();
    this.#segments.push(name);
    this.#writeBuffer ??= this.#folder.allocateAligned(writeBufferBytes);
    const file = await this.#folder.openDurable(name);
    const writer = new SegmentWriter(file, this.#writeBuffer);
    this.#active = { name, writer, bytesMax, bytes: 0, next: first };
  }

  async #selectSegmentBytes(): Promise<number> {
    const [{ bytes = 0 } = {}] = await this.pruningPoints();
    const fitting = Math.max(smallLedger.bytesMin, smallLedger.share * bytes);
    return Math.min(this.#options.segmentBytes, fitting);
  }

  async #finishSegment(): Promise<void> {
    const active = this.#active;
    this.#active = undefined;
    await active?.writer.close();
  }

  /**
   * Writes no further blocks into the segment of this damaged one. That file may have been deleted or replaced,
   * and writes into it would still succeed.
   */
  abandonSegmentOf(number: BlockNumber): void {
    const active = this.#active;
    if (active !== undefined && firstBlockOf(active.name) <= number && number < active.next)
      active.bytesMax = 0;
  }

  closeReadFiles(): Promise<void> {
    return this.#open.close();
  }

  /** Appends to the file of copies, durably. Wait for the promise before the next call. */
  async appendCopies(entries: readonly Entry[]): Promise<PlacedEntry[]> {
    const name = this.#copies ?? copiesName(this.#options.randomBytes(markerBytes));
    const isNew = !(await this.#folder.list()).includes(name);
    const file = await this.#folder.open(name, isNew ? 'wx+' : 'r+');
    if (isNew) this.#isCopiesNameDurable = false;
    this.#copies = name;
    return withFile(file, async () => {
      const start = await file.size();
      await file.write(start, Buffer.concat(encodeEntries(markerOf(name), entries)));
      await file.sync();
      if (!this.#isCopiesNameDurable) await this.#folder.sync();
      this.#isCopiesNameDurable = true;
      // Readers may still have a file open that this one has replaced.
      await this.closeReadFiles();
      const placed = placeEntries(name, start, entries);
      this.#copiesBytes = endOf(placed);
      return placed;
    });
  }

  /**
   * Fills `into` from a file. Undefined if the file is missing or too short, or if the disk cannot read
   * these bytes. `isUncached`: the range is large and read once, so it should bypass the page cache.
   */
  async read(
    { file: name, offset }: Pick<EntryPlace, 'file' | 'offset'>,
    into: Uint8Array,
    isUncached = false,
  ): Promise<Uint8Array | undefined> {
    const bytes = await this.#open
      .use(name, async (file) => {
        const uncached = isUncached ? await file.readUncached?.(offset, into) : undefined;
        return uncached ?? file.read(offset, into);
      })
      .catch(ignoreUnreadable);
    return bytes?.length === into.length ? bytes : undefined;
  }

  /** Undefined if the header or the summary of the entry is damaged, or the file has lost it. */
  async readEntry(number: BlockNumber, place: EntryPlace): Promise<PlacedEntry | undefined> {
    const bytes = await this.read(place, new Uint8Array(place.length));
    const entry = bytes && parseEntry(markerOf(place.file), number, bytes);
    return entry && { number, summary: entry.summary, bytes: entry.bytes, place };
  }

  scan(range: ScanRange): AsyncGenerator<PlacedEntry> {
    return scanSegments(this.#folder, [...this.#segments], range);
  }

  /** The place of the newest intact copy of each block that has one. */
  async findCopies(): Promise<Map<BlockNumber, EntryPlace>> {
    const places = new Map<BlockNumber, EntryPlace>();
    if (this.#copies === undefined) return places;
    for await (const { number, place } of scanFile(this.#folder, this.#copies))
      places.set(number, place);
    return places;
  }

  async pruningPoints(): Promise<PruningPoint[]> {
    const points: PruningPoint[] = [];
    let bytes = 0;
    for (const name of this.#segments.toReversed()) {
      if (name === this.#active?.name) bytes += this.#active.bytes;
      else {
        const size = this.#sizes.get(name) ?? (await this.sizeOf(name));
        if (name !== this.#segments.at(-1)) this.#sizes.set(name, size);
        bytes += size;
      }
      points.push({ number: firstBlockOf(name), bytes });
    }
    return points.reverse();
  }

  /** Deletes the segments that have only blocks below `oldest`, except the newest one. */
  removeBelow(oldest: BlockNumber): Promise<void> {
    const firstNeeded = this.segmentOf(oldest) ?? '';
    return this.#removeSegments((name) => name < firstNeeded);
  }

  async #removeSegments(isObsolete: (name: string) => boolean): Promise<void> {
    const obsolete = this.#segments.filter(isObsolete);
    if (obsolete.length === 0) return;
    this.#segments.splice(this.#segments.indexOf(obsolete[0]!), obsolete.length);
    for (const name of obsolete) {
      await this.#folder.remove(name);
      this.#sizes.delete(name);
    }
    await this.#open.close();
  }

  async close(): Promise<void> {
    await this.#finishSegment().finally(() => this.#open.close());
  }
}

function placeEntries(file: string, start: number, entries: readonly Entry[]): PlacedEntry[] {
  let offset = start;
  return entries.map((entry) => {
    const place = { file, offset, length: entryLength(entry) };
    offset += place.length;
    const { number, summary, bytes } = entry;
    return { number, summary, bytes, place };
  });
}

function endOf(entries: readonly PlacedEntry[]): number {
  const { offset, length } = entries.at(-1)!.place;
  return offset + length;
}
