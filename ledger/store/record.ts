/**
 * The record that is stored next to each block, to find the block and its transactions without
 * reading it:
 *
 *     header hash 32 · CRC-32 of the block · first 8 bytes of each envelope ID · CRC-32 of these
 *
 * The first checksum covers the whole block, because the hashes in a block do not cover its
 * signatures. The second one is seeded with the block number, so that the record of another block
 * is invalid. Both are little-endian.
 */
import { crc32 } from '../io/crc32.ts';
import type { BlockNumber } from '../types.ts';

const envelopeIdsOffset = 36;
const checksumBytes = 4;
/** Number of bytes of each envelope ID in a record. */
export const shortEnvelopeIdBytes = 8;

export function encodeRecord(
  number: BlockNumber,
  headerHash: Uint8Array,
  block: Uint8Array,
  envelopeIds: Uint8Array,
): Uint8Array {
  const record = new Uint8Array(envelopeIdsOffset + envelopeIds.length / 4 + checksumBytes);
  record.set(headerHash);
  const view = new DataView(record.buffer);
  view.setUint32(32, crc32(block), true);
  const source = new DataView(envelopeIds.buffer, envelopeIds.byteOffset, envelopeIds.length);
  for (let from = 0, to = envelopeIdsOffset; from < envelopeIds.length; from += 32) {
    view.setInt32(to, source.getInt32(from, true), true);
    view.setInt32(to + 4, source.getInt32(from + 4, true), true);
    to += shortEnvelopeIdBytes;
  }
  view.setUint32(record.length - checksumBytes, recordChecksum(record, number), true);
  return record;
}

/** The record, if it is intact and belongs to this block number. */
export function validRecord(
  number: BlockNumber,
  record: Uint8Array | undefined,
): Uint8Array | undefined {
  if (record === undefined || record.length < envelopeIdsOffset + checksumBytes) return undefined;
  const isValid = wordAt(record, record.length - checksumBytes) === recordChecksum(record, number);
  return isValid ? record : undefined;
}

function recordChecksum(record: Uint8Array, number: BlockNumber): number {
  return crc32(record.subarray(0, -checksumBytes), number % 2 ** 32);
}

function wordAt(record: Uint8Array, at: number): number {
  return new DataView(record.buffer, record.byteOffset).getUint32(at, true);
}

export function recordedHeaderHash(record: Uint8Array): Uint8Array {
  return record.subarray(0, 32);
}

/** CRC-32 of the whole block. */
export function recordedChecksum(record: Uint8Array): number {
  return wordAt(record, 32);
}

/** The first 8 bytes of each envelope ID, concatenated. */
export function recordedEnvelopeIds(record: Uint8Array): Uint8Array {
  return record.subarray(envelopeIdsOffset, -checksumBytes);
}

/** The indexes of the envelopes whose ID has the same first 8 bytes. */
export function recordedIndexes(record: Uint8Array, envelopeId: Uint8Array): number[] {
  const envelopeIds = recordedEnvelopeIds(record);
  const places: number[] = [];
  for (let at = 0; at < envelopeIds.length; at += shortEnvelopeIdBytes) {
    let i = 0;
    while (i < shortEnvelopeIdBytes && envelopeIds[at + i] === envelopeId[i]) i += 1;
    if (i === shortEnvelopeIdBytes) places.push(at / shortEnvelopeIdBytes);
  }
  return places;
}
