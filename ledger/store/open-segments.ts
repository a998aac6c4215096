/** Keeps the segments open that were used last, and closes the others when they are not in use. */
import type { BlockSegment, SegmentName } from './block-segment.ts';

type OpenSegment = {
  readonly opening: Promise<BlockSegment>;
  segment?: BlockSegment;
  users: number;
  /** True if its file was deleted: only closing it frees the space. */
  isRemoved?: boolean;
};

export class OpenSegments {
  readonly #open: (name: SegmentName) => Promise<BlockSegment>;
  /** The segment that was used last is at the end. */
  readonly #segments = new Map<SegmentName, OpenSegment>();
  /** Each has a file handle, and a table of its blocks: 8 bytes for each. */
  #unusedMax = 8;

  constructor(open: (name: SegmentName) => Promise<BlockSegment>) {
    this.#open = open;
  }

  /** Adds a segment that is written to. It stays open until `release` is called. */
  add(segment: BlockSegment): void {
    const opening = Promise.resolve(segment);
    this.#segments.set(segment.name, { opening, segment, users: 1 });
  }

  release({ name }: BlockSegment): Promise<void> {
    this.#segments.get(name)!.users -= 1;
    return this.#closeUnused();
  }

  /** Opens the segment if necessary, and keeps it open until `action` is done. */
  async use<T>(name: SegmentName, action: (segment: BlockSegment) => Promise<T>): Promise<T> {
    const entry = this.#segments.get(name) ?? { opening: this.#open(name), users: 0 };
    entry.users += 1;
    this.#segments.delete(name);
    this.#segments.set(name, entry);
    try {
      entry.segment = await entry.opening;
      return await action(entry.segment);
    } finally {
      entry.users -= 1;
      // The next use tries again to open it.
      if (entry.segment === undefined && entry.users === 0) this.#segments.delete(name);
      await this.#closeUnused();
    }
  }

  /** Closes a deleted segment as soon as it is not in use. */
  remove(name: SegmentName): Promise<void> {
    const entry = this.#segments.get(name);
    if (entry !== undefined) entry.isRemoved = true;
    return this.#closeUnused();
  }

  /** The segment, if it is open. */
  get(name: SegmentName): BlockSegment | undefined {
    return this.#segments.get(name)?.segment;
  }

  /** Segments in use are closed afterwards. */
  close(): Promise<void> {
    this.#unusedMax = 0;
    return this.#closeUnused();
  }

  async #closeUnused(): Promise<void> {
    for (const [name, { segment, users, isRemoved }] of this.#segments) {
      if (users > 0 || (!isRemoved && this.#segments.size <= this.#unusedMax)) continue;
      this.#segments.delete(name);
      await segment?.close();
    }
  }
}
