/**
 * The format of the append-only files. Each is a sequence of entries, one for each block, with zeros
 * or the remains of an interrupted write after them:
 *
 *     entry     header · summary · common.Block
 *     header    marker 8 · block number u64 · position in its write · length of the summary ·
 *               length of the block · CRC-32 of the header
 *     summary   header hash 32 · CRC-32 of the block · first 8 bytes of each envelope ID ·
 *               CRC-32 of the summary, seeded with the block number
 *
 * Numbers are little-endian, and u32 unless stated otherwise. An entry has the whole block and proves
 * its own integrity, so that the database and the index can be rebuilt from the files alone. The block
 * needs a checksum because its hashes do not cover its signatures.
 *
 * The marker is random, different in each file, and part of the file's name. It shows where the next
 * entry begins after a damaged one. Clients cannot know it, so no envelope can contain a forged entry.
 */

import { crc32 } from 'node:zlib';
import { allocateBytes } from '../allocate-bytes.ts';
import { equalBytes } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';

export const markerBytes = 8;
export const entryHeaderBytes = 32;
const summaryBytesOffset = 20;
const blockBytesOffset = 24;
const checksumOffset = 28;
const checksumBytes = 4;
/** Offsets in a summary. */
const blockChecksumOffset = 32;
const shortIdsOffset = 36;
/** Number of bytes of each envelope ID in a summary. */
export const shortIdBytes = 8;

/** A block with its summary. */
export type Entry = {
  readonly number: BlockNumber;
  readonly bytes: Uint8Array;
  readonly summary: Uint8Array;
};

type EntryHeader = {
  readonly number: BlockNumber;
  /** Number of the first block that was written together with this one. */
  readonly writeStart: BlockNumber;
  /** Length of the entry. */
  readonly length: number;
};

export const entryLength = ({ summary, bytes }: Entry): number =>
  entryHeaderBytes + summary.length + bytes.length;

/** The consecutive parts of the entries of one write. */
export function encodeEntries(marker: Uint8Array, entries: readonly Entry[]): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (const [position, entry] of entries.entries())
    parts.push(encodeHeader(marker, entry, position), entry.summary, entry.bytes);
  return parts;
}

function encodeHeader(marker: Uint8Array, entry: Entry, position: number): Uint8Array {
  const header = allocateBytes(entryHeaderBytes);
  header.set(marker);
  setWord(header, 8, entry.number % 2 ** 32);
  setWord(header, 12, Math.floor(entry.number / 2 ** 32));
  setWord(header, 16, position);
  setWord(header, summaryBytesOffset, entry.summary.length);
  setWord(header, blockBytesOffset, entry.bytes.length);
  setWord(header, checksumOffset, crc32(header.subarray(0, checksumOffset)));
  return header;
}

/** Undefined if `bytes` does not begin with a valid header. */
export function parseHeader(marker: Uint8Array, bytes: Uint8Array): EntryHeader | undefined {
  const isValid =
    bytes.length >= entryHeaderBytes &&
    equalBytes(bytes.subarray(0, markerBytes), marker) &&
    wordAt(bytes, checksumOffset) === crc32(bytes.subarray(0, checksumOffset));
  if (!isValid) return undefined;
  const number = wordAt(bytes, 8) + 2 ** 32 * wordAt(bytes, 12);
  return {
    number,
    writeStart: number - wordAt(bytes, 16),
    length: entryHeaderBytes + wordAt(bytes, summaryBytesOffset) + wordAt(bytes, blockBytesOffset),
  };
}

/**
 * The entry of this block at the start of `bytes`, as views. Undefined unless its header and its
 * summary are intact. The block is not checked, and is cut short if `bytes` ends before it does.
 */
export function parseEntry(
  marker: Uint8Array,
  number: BlockNumber,
  bytes: Uint8Array,
): Entry | undefined {
  const header = parseHeader(marker, bytes);
  if (header?.number !== number) return undefined;
  const blockStart = entryHeaderBytes + wordAt(bytes, summaryBytesOffset);
  const summary = bytes.subarray(entryHeaderBytes, blockStart);
  if (!isValidSummary(number, summary)) return undefined;
  return { number, summary, bytes: bytes.subarray(blockStart, header.length) };
}

/** `envelopeIds` has 32 bytes for each envelope. */
export function encodeSummary(
  number: BlockNumber,
  headerHash: Uint8Array,
  block: Uint8Array,
  envelopeIds: Uint8Array,
): Uint8Array {
  const summary = allocateBytes(shortIdsOffset + envelopeIds.length / 4 + checksumBytes);
  summary.set(headerHash);
  const ids = new DataView(envelopeIds.buffer, envelopeIds.byteOffset, envelopeIds.length);
  const shortIds = new DataView(summary.buffer, summary.byteOffset + shortIdsOffset);
  for (let from = 0, to = 0; from < envelopeIds.length; from += 32, to += shortIdBytes) {
    shortIds.setInt32(to, ids.getInt32(from, true), true);
    shortIds.setInt32(to + 4, ids.getInt32(from + 4, true), true);
  }
  setWord(summary, blockChecksumOffset, crc32(block));
  setWord(summary, summary.length - checksumBytes, summaryChecksum(summary, number));
  return summary;
}

/** True if the summary is intact and belongs to this block number. */
export function isValidSummary(number: BlockNumber, summary: Uint8Array): boolean {
  return (
    summary.length >= shortIdsOffset + checksumBytes &&
    wordAt(summary, summary.length - checksumBytes) === summaryChecksum(summary, number)
  );
}

function summaryChecksum(summary: Uint8Array, number: BlockNumber): number {
  return crc32(summary.subarray(0, -checksumBytes), number % 2 ** 32);
}

export const headerHashOf = ({ summary }: Entry): Uint8Array => summary.subarray(0, 32);

/** True if the block has the checksum that its summary states. */
export const hasValidChecksum = ({ summary, bytes }: Entry): boolean =>
  crc32(bytes) === wordAt(summary, blockChecksumOffset);

/** The first 8 bytes of each envelope ID, concatenated. */
export const shortIdsOf = (summary: Uint8Array): Uint8Array =>
  summary.subarray(shortIdsOffset, -checksumBytes);

/** The indexes of the short IDs that match this envelope ID. */
export function matchingIndexes(shortIds: Uint8Array, envelopeId: Uint8Array): number[] {
  const indexes: number[] = [];
  for (let at = 0; at < shortIds.length; at += shortIdBytes) {
    let i = 0;
    while (i < shortIdBytes && shortIds[at + i] === envelopeId[i]) i += 1;
    if (i === shortIdBytes) indexes.push(at / shortIdBytes);
  }
  return indexes;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  );
}

function setWord(bytes: Uint8Array, at: number, word: number): void {
  for (let i = 0; i < 4; i++) bytes[at + i] = word >>> (8 * i);
}
