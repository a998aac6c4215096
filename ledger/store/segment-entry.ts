/**
 * The format of the files that hold the blocks. A segment is a sequence of entries, one for each
 * block, followed by zeros up to a whole page, and by a footer once it is complete:
 *
 *     entry     header · record (`record.ts`) · common.Block
 *     header    marker 8 · block number u64 · position in its write · length of the record ·
 *               length of the block · CRC-32 of the header
 *     footer    offset of each entry, and of the end · CRC-32 of these ·
 *               number of entries · marker 8
 *
 * Numbers are little-endian, and u32 unless stated otherwise. The marker is random, different in
 * each segment, and part of the file's name. It shows where the next entry begins after a damaged
 * one. Clients cannot know it, so no envelope can contain a forged entry.
 */
import { crc32 } from '../io/crc32.ts';
import { equalBytes } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';
import type { NewRow, Row } from './block-database.ts';
import { validRecord } from './record.ts';

export const markerBytes = 8;
export const entryHeaderBytes = 32;
/** Length of the footer without its offsets. */
export const footerTailBytes = 8 + markerBytes;
const recordBytesOffset = 20;
const blockBytesOffset = 24;
const checksumOffset = 28;

export type EntryHeader = {
  readonly number: BlockNumber;
  /** Number of the first block that was written together with this one. */
  readonly writeStart: BlockNumber;
  /** Length of the entry. */
  readonly bytes: number;
};

/** The headers for blocks that are written together, consecutively. */
export function encodeHeaders(marker: Uint8Array, rows: readonly NewRow[]): Uint8Array {
  const bytes = new Uint8Array(rows.length * entryHeaderBytes);
  const view = new DataView(bytes.buffer);
  for (const [i, { number, record, bytes: block }] of rows.entries()) {
    const at = i * entryHeaderBytes;
    bytes.set(marker, at);
    view.setUint32(at + 8, number % 2 ** 32, true);
    view.setUint32(at + 12, Math.floor(number / 2 ** 32), true);
    view.setUint32(at + 16, i, true);
    view.setUint32(at + recordBytesOffset, record.length, true);
    view.setUint32(at + blockBytesOffset, block.length, true);
    view.setUint32(at + checksumOffset, crc32(bytes.subarray(at, at + checksumOffset)), true);
  }
  return bytes;
}

/** Undefined if `bytes` does not begin with a valid header. */
export function parseHeader(marker: Uint8Array, bytes: Uint8Array): EntryHeader | undefined {
  if (bytes.length < entryHeaderBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, entryHeaderBytes);
  const isValid =
    equalBytes(bytes.subarray(0, markerBytes), marker) &&
    view.getUint32(checksumOffset, true) === crc32(bytes.subarray(0, checksumOffset));
  if (!isValid) return undefined;
  const number = view.getUint32(8, true) + 2 ** 32 * view.getUint32(12, true);
  return {
    number,
    writeStart: number - view.getUint32(16, true),
    bytes:
      entryHeaderBytes + lengthAt(bytes, recordBytesOffset) + lengthAt(bytes, blockBytesOffset),
  };
}

export const missingRow: Row = { bytes: undefined, record: undefined };

/**
 * The block and the record in an entry; they share its memory. Only a search for entries needs a
 * valid header: here, the checksums of the record and the hashes of the block decide.
 */
export function parseEntry(number: BlockNumber, entry: Uint8Array): Row {
  const end = recordEnd(entry, entry.length);
  if (end === 0) return missingRow;
  return {
    bytes: entry.subarray(end, end + lengthAt(entry, blockBytesOffset)),
    record: validRecord(number, entry.subarray(entryHeaderBytes, end)),
  };
}

/** The offset at which the record ends in an entry of `bytes` bytes; 0 if there is none. */
export function recordEnd(head: Uint8Array, bytes: number): number {
  if (head.length < entryHeaderBytes) return 0;
  const end = entryHeaderBytes + lengthAt(head, recordBytesOffset);
  return end <= bytes ? end : 0;
}

function lengthAt(entry: Uint8Array, offset: number): number {
  return new DataView(entry.buffer, entry.byteOffset).getUint32(offset, true);
}

/** `places` has the offset of each entry, and the end of the last one. */
export function encodeFooter(marker: Uint8Array, places: readonly number[]): Uint8Array {
  const offsets = new Uint8Array(Uint32Array.from(places).buffer);
  const bytes = new Uint8Array(offsets.length + footerTailBytes);
  bytes.set(offsets);
  const view = new DataView(bytes.buffer, offsets.length);
  view.setUint32(0, crc32(offsets), true);
  view.setUint32(4, places.length - 1, true);
  bytes.set(marker, offsets.length + 8);
  return bytes;
}

/** Returns the length of the whole footer; undefined if the segment has none. */
export function footerLength(marker: Uint8Array, tail: Uint8Array): number | undefined {
  if (tail.length < footerTailBytes || !equalBytes(tail.subarray(8), marker)) return undefined;
  const count = new DataView(tail.buffer, tail.byteOffset).getUint32(4, true);
  return 4 * (count + 1) + footerTailBytes;
}

/** Undefined if the footer is damaged. */
export function parseFooter(footer: Uint8Array): number[] | undefined {
  if (footer.length < footerTailBytes) return undefined;
  const offsets = footer.subarray(0, -footerTailBytes);
  const view = new DataView(footer.buffer, footer.byteOffset);
  if (view.getUint32(offsets.length, true) !== crc32(offsets)) return undefined;
  return Array.from({ length: offsets.length / 4 }, (_, i) => view.getUint32(4 * i, true));
}
