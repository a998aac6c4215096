/**
 * Encoding of a group: the records that are written to disk by one durable write. `scan.ts` reads
 * it.
 *
 *     sector 0   stamp · header · records …
 *     sector k   stamp · records …
 *     stamp      serial u32 · group u32
 *     record     kind u8 · length u32 · sequence u64 · view u32 · bytes
 *
 * A group occupies whole pages of 4 KiB, so that no later write can tear it. A disk writes each
 * 512-byte sector completely or not at all. The stamp (numbers of the segment and the group) is
 * never used twice at the same place, so it shows which sectors of a group were written. All
 * numbers are little-endian.
 */

import { crc32 } from 'node:zlib';
import { pageBytes, wholePages } from '../../base/io/direct-io.ts';
import { type NativeStorage, nativeStorage } from '../../ledger/bulk/native.ts';
import { type Arena, type Chunk, chunkBytes } from './arena.ts';

export const sectorBytes = 512;
export const stampBytes = 8;
export const recordHeaderBytes = 17;

/** Event in the life of the journal that a group records, besides its records. */
export const markers = {
  none: 0,
  /** First group of a journal that `network init` created. */
  created: 1,
  /** First group of a journal that replaces a lost or damaged one. */
  amnesia: 2,
  /** Begin of a run in `memory` mode: later records are written only by a clean shutdown. */
  memory: 3,
  /** Clean shutdown: all records were written. */
  closed: 4,
} as const;
export type Marker = (typeof markers)[keyof typeof markers];

/**
 * Identifies the orderer and channel, so that a journal of another one is never used by mistake.
 */
export type Owner = { readonly orderer: number; readonly genesis: Uint8Array };

export type GroupHeader = {
  /** Serial number of the segment. A file gets a new, higher one each time it is reused. */
  readonly serial: number;
  /** Number of the group in its segment, from 1. */
  readonly group: number;
  /** Bytes of all records. */
  readonly bytes: number;
  readonly marker: number;
  /** Size of the segment's file; 0 if the group does not state it, as those of earlier versions. */
  readonly segmentBytes: number;
  /** Oldest segment that was still needed when this group was written. */
  readonly oldestSegment: number;
  /** Number of groups in the previous segment. */
  readonly previousGroups: number;
  readonly owner: Owner;
  /** CRC-32 of everything after the header, stamps included. */
  readonly crc: number;
};

const magic = 0x314a4256; // "VBJ1"
const headerBytes = 72;
/** Offset of the first record in a group. */
export const recordsOffset = stampBytes + headerBytes;
const firstSectorCapacity = sectorBytes - recordsOffset;
const sectorCapacity = sectorBytes - stampBytes;

/** Size on disk of a group whose records have `bytes` bytes. */
export function groupSize(bytes: number): number {
  const sectors = 1 + Math.ceil(Math.max(0, bytes - firstSectorCapacity) / sectorCapacity);
  return wholePages(sectors * sectorBytes);
}

export type Stamp = Pick<GroupHeader, 'serial' | 'group'>;

/** Where a group is written, and by whom. */
type GroupPlace = Omit<GroupHeader, 'bytes' | 'marker' | 'crc'>;

/** The header of the group that is being sealed, and the part of it that its own checksum covers. */
const groupHeader = new Uint8Array(headerBytes);
const groupHeaderView = new DataView(groupHeader.buffer);
const groupHeaderFields = groupHeader.subarray(0, 68);

/**
 * The marker is the lowest byte of a word, and the other three have the size of the segment in pages.
 * Earlier versions compare the whole word with the markers that they act on, so these go without a size.
 */
function markerWord(marker: Marker, segmentBytes: number): number {
  const statesSize = marker === markers.none || marker === markers.created;
  return marker + (statesSize ? 256 * (segmentBytes / pageBytes) : 0);
}

/** The result is valid until the next call. */
function encodeHeader(place: GroupPlace, bytes: number, marker: Marker, crc: number): Uint8Array {
  const view = groupHeaderView;
  view.setUint32(0, magic, true);
  view.setUint32(4, place.serial, true);
  view.setUint32(8, place.group, true);
  view.setUint32(12, bytes, true);
  view.setUint32(16, markerWord(marker, place.segmentBytes), true);
  view.setUint32(20, place.oldestSegment, true);
  view.setUint32(24, place.previousGroups, true);
  view.setUint32(28, place.owner.orderer, true);
  groupHeader.set(place.owner.genesis, 32);
  view.setUint32(64, crc, true);
  view.setUint32(68, crc32(groupHeaderFields), true);
  return groupHeader;
}

/** Header of the group that begins with `sector`; undefined if there is none or it is damaged. */
export function decodeHeader(sector: Uint8Array): GroupHeader | undefined {
  const view = new DataView(sector.buffer, sector.byteOffset + stampBytes, headerBytes);
  if (view.getUint32(0, true) !== magic) return undefined;
  const checksum = crc32(sector.subarray(stampBytes, stampBytes + 68));
  if (view.getUint32(68, true) !== checksum) return undefined;
  const word = (i: number): number => view.getUint32(4 * i, true);
  return {
    serial: word(1),
    group: word(2),
    bytes: word(3),
    marker: word(4) % 256,
    segmentBytes: pageBytes * Math.floor(word(4) / 256),
    oldestSegment: word(5),
    previousGroups: word(6),
    owner: { orderer: word(7), genesis: sector.slice(stampBytes + 32, stampBytes + 64) },
    crc: word(16),
  };
}

/** Stamps the sectors in the bytes [from, to). Returns how many of them had a different stamp. */
export function stampSectors(
  words: Uint32Array,
  from: number,
  to: number,
  serial: number,
  group: number,
): number {
  let mismatches = 0;
  for (let at = from / 4; at < to / 4; at += sectorBytes / 4) {
    if (words[at] !== serial || words[at + 1] !== group) mismatches += 1;
    words[at] = serial;
    words[at + 1] = group;
  }
  return mismatches;
}

/** The header of the record that is being appended. */
const recordHeader = new Uint8Array(recordHeaderBytes);
const recordHeaderView = new DataView(recordHeader.buffer);

/** Collects records in memory until they are written. */
export class Group {
  readonly marker: Marker;
  /** Called in order when the group is durable. */
  readonly durableCallbacks: (() => void)[] = [];
  /** Bytes of all records. */
  bytes = 0;
  /** Highest sequence of a record. */
  sequenceMax = 0;
  /** True if no earlier group is needed once this one is durable. */
  startsOver = false;
  readonly #arena: Arena;
  readonly #chunks: Chunk[] = [];
  /** Offset of the next byte in the encoded group. */
  #offset = recordsOffset;
  /** The number of chunks that `#stampFullChunks` has finished, their stamp, and their checksum. */
  #stamped: (Stamp & { chunks: number; crc: number }) | undefined;

  constructor(arena: Arena, marker: Marker = markers.none) {
    this.#arena = arena;
    this.marker = marker;
  }

  /** `expected`: the stamp that the group will probably get. */
  append(
    kind: number,
    sequence: number,
    view: number,
    parts: readonly Uint8Array[],
    expected?: Stamp,
  ): void {
    let length = 0;
    for (const part of parts) length += part.length;
    recordHeaderView.setUint8(0, kind);
    recordHeaderView.setUint32(1, length, true);
    recordHeaderView.setUint32(5, sequence >>> 0, true);
    recordHeaderView.setUint32(9, Math.floor(sequence / 2 ** 32), true);
    recordHeaderView.setUint32(13, view, true);
    this.#write(recordHeader);
    for (const part of parts) this.#write(part, expected);
    this.bytes += recordHeaderBytes + length;
    if (sequence > this.sequenceMax) this.sequenceMax = sequence;
  }

  /**
   * Stamps and checksums the chunks that are full, while they are still in the processor's cache. If the
   * group gets another stamp than the expected one, `seal` does that again.
   */
  #stampFullChunks(expected: Stamp): void {
    const { serial, group } = expected;
    const stamped = this.#stampedWith(expected) ?? { serial, group, chunks: 0, crc: 0 };
    this.#stamped = stamped;
    for (; (stamped.chunks + 1) * chunkBytes <= this.#offset; stamped.chunks++)
      stamped.crc = this.#stampChunk(stamped.chunks, chunkBytes, expected, stamped.crc);
  }

  #stampedWith({ serial, group }: Stamp) {
    const stamped = this.#stamped;
    return stamped?.serial === serial && stamped.group === group ? stamped : undefined;
  }

  /** `crc`: of the chunks before this one. Returns it with the first `length` bytes of this chunk. */
  #stampChunk(index: number, length: number, { serial, group }: Stamp, crc: number): number {
    const { bytes, words } = this.#chunks[index]!;
    stampSectors(words, 0, length, serial, group);
    return crc32(bytes.subarray(index === 0 ? recordsOffset : 0, length), crc);
  }

  /** Completes the encoding and returns it in pieces that are aligned to pages. */
  seal(place: GroupPlace): readonly Uint8Array[] {
    const size = groupSize(this.bytes);
    if (this.#chunks.length === 0) this.#chunks.push(this.#arena.acquire());
    const pieces: Uint8Array[] = [];
    const stamped = this.#stampedWith(place);
    let crc = stamped?.crc ?? 0;
    for (const { bytes } of this.#chunks) {
      const index = pieces.length;
      const start = index * chunkBytes;
      const piece = bytes.subarray(0, size - start);
      // Chunks are reused: the unused end of the last page may contain parts of an earlier group.
      piece.fill(0, this.#offset - start);
      if (index >= (stamped?.chunks ?? 0)) crc = this.#stampChunk(index, piece.length, place, crc);
      pieces.push(piece);
    }
    pieces[0]!.set(encodeHeader(place, this.bytes, this.marker, crc), stampBytes);
    return pieces;
  }

  /** Returns the memory to the arena. The group must not be used afterwards. */
  release(): void {
    this.#arena.release(this.#chunks);
  }

  #write(bytes: Uint8Array, expected?: Stamp): void {
    for (let rest = bytes; rest.length > 0;) {
      const index = Math.floor(this.#offset / chunkBytes);
      if (index === this.#chunks.length) this.#chunks.push(this.#arena.acquire());
      const chunk = this.#chunks[index]!.bytes;
      const at = this.#offset % chunkBytes;
      const room = (sectorBytes - (at % sectorBytes)) % sectorBytes;
      if (rest.length <= room) {
        chunk.set(rest, at);
        this.#offset += rest.length;
        return;
      }
      const copied = copyIntoSectors(rest, chunk, at, sectorBytes, stampBytes);
      // Each sector that these bytes begin has a stamp before them.
      this.#offset += copied + stampBytes * Math.ceil(Math.max(0, copied - room) / sectorCapacity);
      if (copied === rest.length) return;
      if (expected !== undefined) this.#stampFullChunks(expected);
      rest = rest.subarray(copied);
    }
  }
}

/**
 * Copies bytes into whole sectors from `offset` on, and leaves out the stamp at the beginning of each.
 * Returns how many bytes fitted.
 */
export const referenceCopyIntoSectors: NativeStorage['copyIntoSectors'] = (
  bytes,
  sectors,
  offset,
  sectorSize,
  stampSize,
) => {
  let copied = 0;
  for (let at = offset; copied < bytes.length && at < sectors.length;) {
    if (at % sectorSize === 0) at += stampSize;
    const count = Math.min(bytes.length - copied, sectorSize - (at % sectorSize));
    sectors.set(bytes.subarray(copied, copied + count), at);
    copied += count;
    at += count;
  }
  return copied;
};

const copyIntoSectors = nativeStorage()?.copyIntoSectors ?? referenceCopyIntoSectors;
