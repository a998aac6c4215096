/**
 * Appends groups to a sequence of segment files. Prepares the next file before the current one is
 * full, and reuses files that are no longer needed.
 *
 * Each start reads the needed files to their ends. So that an orderer with many channels starts in
 * seconds, the files of a quiet channel can be small; they grow when they fill quickly.
 */
import { strict as assert } from 'node:assert';
import type { DiskFile } from '../../base/io/disk.ts';
import type { Arena } from './arena.ts';
import { Group, groupSize, type Marker, type Stamp } from './group.ts';
import type { JournalSettings } from './journal-options.ts';
import { createSentinel, openSegment, prepareSegment, segmentName } from './segment-files.ts';

/** Unneeded files that are kept for reuse, besides the prepared one. */
const sparesMax = 2;
/** The next file is larger or smaller by `factor` if half of a file takes less or more time to fill. */
const resizing = { factor: 4, growBelowMs: 1_000, shrinkAboveMs: 60_000 } as const;
/** The size of the file with which the journal starts over. Votes wait until it is filled. */
const startOverBytes = 4 << 20;
/** Errors that may pass. After others, such as EIO, a repeated sync could succeed without effect. */
const shortageCodes = ['EMFILE', 'ENFILE', 'ENOMEM', 'ENOSPC', 'EDQUOT'];

/** A segment that takes no more groups. */
export type FullSegment = {
  readonly serial: number;
  readonly fileBytes: number;
  /** Size of its groups. */
  readonly bytes: number;
  /** Highest sequence of a record. */
  readonly sequenceMax: number;
};

/** The segment that is written to. */
type ActiveSegment = {
  readonly serial: number;
  readonly file: DiskFile;
  /** Size of the file. */
  readonly bytes: number;
  /** Number of groups in the previous segment. */
  readonly previousGroups: number;
  groupCount: number;
  /** Offset of the next group. */
  end: number;
  sequenceMax: number;
};

/** Returns an empty segment. */
export function createSegment(
  serial: number,
  file: DiskFile,
  bytes: number,
  previousGroups: number,
): ActiveSegment {
  return { serial, file, bytes, previousGroups, groupCount: 0, end: 0, sequenceMax: 0 };
}

export class SegmentLog {
  readonly #options: JournalSettings;
  readonly #full: FullSegment[];
  readonly #spares: number[] = [];
  /**
   * Segments that are no longer needed, but still named as needed (`oldestSegment`) by the last
   * durable group. They can be reused after the next write.
   */
  #trimmed: FullSegment[] = [];
  #active: ActiveSegment;
  /** When the writes to the active segment began. */
  #activeSinceMs: number;
  /** True if the active segment has more than the preferred size because a large group needed that. */
  #isEnlarged = false;
  /** True if the preferred size has fallen below that of the active segment, which then takes no more groups. */
  #isOversized = false;
  #next: { readonly bytes: number; readonly file: Promise<DiskFile> } | undefined;

  constructor(options: JournalSettings, active: ActiveSegment, full: FullSegment[] = []) {
    this.#options = options;
    this.#active = active;
    // A file that was almost full at the start has not filled quickly.
    this.#activeSinceMs = options.clock() - resizing.growBelowMs;
    this.#full = full;
  }

  /** Bytes held. */
  get bytes(): number {
    return this.#full.reduce((sum, segment) => sum + segment.bytes, this.#active.end);
  }

  /** The newest durable group. */
  get lastGroup(): Stamp {
    const { serial, groupCount, previousGroups } = this.#active;
    return groupCount > 0
      ? { serial, group: groupCount }
      : { serial: serial - 1, group: previousGroups };
  }

  /** The files that a start needs now, by their serial numbers, each with the bytes of its durable groups. */
  async listFiles(): Promise<Map<number, number>> {
    const { serial, end } = this.#active;
    const files = new Map(
      [...this.#trimmed, ...this.#full].map((full) => [full.serial, full.bytes]),
    );
    files.set(serial, end).set(serial + 1, 0);
    if (await this.#next?.file.catch(() => undefined)) files.set(serial + 2, 0);
    return files;
  }

  /** The stamp of the group that follows this many unwritten ones, if all fit into the active segment. */
  expectStamp(groupsBefore: number): Stamp {
    const { serial, groupCount } = this.#active;
    return { serial, group: groupCount + groupsBefore + 1 };
  }

  /**
   * Returns undefined if the group is durable already, and else a promise that resolves when it is.
   * Must not be called while another write is running.
   */
  write(group: Group): Promise<void> | undefined {
    const size = groupSize(group.bytes);
    const fits = this.#active.end + size <= this.#active.bytes;
    if (fits && !group.startsOver && !this.#isOversized) return this.#writeToActive(group, size);
    return this.#startNextSegment(size, group.startsOver).then(() =>
      this.#writeToActive(group, size),
    );
  }

  #writeToActive(group: Group, size: number): Promise<void> | undefined {
    const active = this.#active;
    if (active.end + size > active.bytes) assert.fail('a group fits into its segment');
    const trimmedCount = this.#trimmed.length;
    const pieces = group.seal({
      serial: active.serial,
      group: active.groupCount + 1,
      oldestSegment: this.#full[0]?.serial ?? active.serial,
      previousGroups: active.previousGroups,
      segmentBytes: active.bytes,
      owner: this.#options,
    });
    const { file, end } = active;
    const pending =
      pieces.length === 1 && file.writeUrgently !== undefined
        ? file.writeUrgently(end, pieces[0]!)
        : file.write(end, ...pieces);
    if (pending !== undefined) return pending.then(() => this.#advance(group, size, trimmedCount));
    this.#advance(group, size, trimmedCount);
    return undefined;
  }

  /** The group is durable. `trimmedCount`: the number of trimmed segments when it was sealed. */
  #advance(group: Group, size: number, trimmedCount: number): void {
    const active = this.#active;
    active.groupCount += 1;
    active.end += size;
    active.sequenceMax = Math.max(active.sequenceMax, group.sequenceMax);
    if (trimmedCount > 0) this.#recycle(trimmedCount);
    // Early enough that the next file is ready when needed, late enough that small journals need
    // only one.
    if (2 * active.end > active.bytes) this.#next ??= this.#prepareNext(this.#selectNextBytes());
  }

  /** Writes a group without records. */
  async writeMarker(marker: Marker, arena: Arena): Promise<void> {
    const group = new Group(arena, marker);
    await this.write(group);
    group.release();
  }

  /** Releases the oldest segments whose records all have sequences ≤ `sequence`. */
  trim(sequence: number): void {
    while (this.#full.length > 0 && this.#full[0]!.sequenceMax <= sequence) {
      this.#trimmed.push(this.#full.shift()!);
    }
    this.#isOversized =
      !this.#isEnlarged && this.#active.bytes > this.#options.segmentBytesPreferred();
  }

  async close(): Promise<void> {
    await this.#active.file.close();
    // If preparing the next file failed, there is nothing to close.
    const nextFile = await this.#next?.file.catch(() => undefined);
    await nextFile?.close();
  }

  /**
   * To be called when a durable group no longer names the first `count` trimmed segments as needed.
   */
  #recycle(count: number): void {
    const preferred = this.#options.segmentBytesPreferred();
    for (const { serial, fileBytes } of this.#trimmed.splice(0, count)) {
      if (fileBytes <= preferred && this.#spares.length < sparesMax) this.#spares.push(serial);
      else this.#remove(serial);
    }
  }

  #remove(serial: number): void {
    // If removing fails, the next start removes the file.
    this.#options.folder.remove(segmentName(serial)).catch(() => {});
  }

  async #startNextSegment(groupBytes: number, startsOver: boolean): Promise<void> {
    const { segmentBytes, segmentBytesMin, segmentBytesPreferred } = this.#options;
    // The attempt may be long ago, and nothing was promised on its file, so it can be repeated.
    await this.#next?.file.catch(({ code = '' }: NodeJS.ErrnoException) => {
      if (shortageCodes.includes(code)) this.#next = undefined;
    });
    const preferred = segmentBytesPreferred();
    let bytes = startsOver
      ? Math.min(startOverBytes, segmentBytesMin, preferred)
      : Math.min(this.#next?.bytes ?? this.#selectNextBytes(), preferred);
    while (bytes < groupBytes) bytes = Math.min(bytes * resizing.factor, segmentBytes);
    if (this.#next?.bytes !== bytes) {
      await (await this.#next?.file)?.close();
      this.#next = this.#prepareNext(bytes);
    }
    const file = await this.#next.file;
    const { serial, groupCount, end, sequenceMax, file: fullFile, bytes: fileBytes } = this.#active;
    this.#full.push({ serial, fileBytes, bytes: end, sequenceMax });
    if (startsOver) this.#trimmed.push(...this.#full.splice(0));
    if (startsOver || this.#isOversized)
      for (const spare of this.#spares.splice(0)) this.#remove(spare);
    this.#active = createSegment(serial + 1, file, bytes, groupCount);
    [this.#isEnlarged, this.#isOversized] = [bytes > preferred, false];
    this.#activeSinceMs = this.#options.clock();
    this.#next = undefined;
    await fullFile.close();
  }

  #selectNextBytes(): number {
    const { segmentBytesPreferred, segmentBytesMin, clock } = this.#options;
    const fillMs = clock() - this.#activeSinceMs;
    let { bytes } = this.#active;
    if (fillMs < resizing.growBelowMs) bytes *= resizing.factor;
    if (fillMs > resizing.shrinkAboveMs) bytes /= resizing.factor;
    return Math.min(segmentBytesPreferred(), Math.max(segmentBytesMin, bytes));
  }

  #prepareNext(bytes: number): { readonly bytes: number; readonly file: Promise<DiskFile> } {
    const file = this.#prepare(this.#active.serial + 1, bytes);
    file.catch(() => {}); // The write that needs the file handles the error.
    return { bytes, file };
  }

  async #prepare(serial: number, bytes: number): Promise<DiskFile> {
    const { folder } = this.#options;
    await prepareSegment(folder, serial, bytes, this.#spares);
    await createSentinel(folder, serial + 1);
    return openSegment(folder, serial);
  }
}
