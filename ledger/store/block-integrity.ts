/**
 * Checks blocks against their hashes and checksums. LevelDB can return corrupted values without an
 * error.
 */

import { headerHash, parseRawDataBlock } from '../block.ts';
import type { Crypto } from '../crypto/crypto.ts';
import { crc32 } from '../io/crc32.ts';
import { empty, equalBytes, FieldReader } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';
import { recordedChecksum, recordedHeaderHash } from './record.ts';
import type { NewBlock } from './store.ts';

/**
 * Checks a block against its record, both as the database returned them. Returns the first error,
 * or undefined.
 */
export function storedBlockError(
  crypto: Crypto,
  number: BlockNumber,
  bytes: Uint8Array | undefined,
  record: Uint8Array | undefined,
): string | undefined {
  if (bytes === undefined) return 'the block is missing';
  if (record === undefined) return 'the record is missing or damaged';
  const error = integrityError(crypto, bytes, number, recordedHeaderHash(record));
  if (error !== undefined) return error;
  return crc32(bytes) === recordedChecksum(record)
    ? undefined
    : 'checksum mismatch in the metadata';
}

/**
 * Checks a block against its number and header hash. Returns the first error, or undefined. Does
 * not cover the signatures, which are in no hash.
 */
export function integrityError(
  { sha256, dataHash }: Crypto,
  bytes: Uint8Array,
  number: BlockNumber,
  hash: Uint8Array,
): string | undefined {
  const block = parseRawDataBlock(bytes);
  if (block === undefined) return 'malformed block';
  if (block.header.number !== number) return `the header has number ${block.header.number}`;
  if (!equalBytes(headerHash(sha256, block.header), hash)) return 'header hash mismatch';
  if (!equalBytes(dataHash(block.data) ?? empty, block.header.dataHash))
    return 'data hash mismatch';
  return undefined;
}

/** Throws unless the header in `bytes` has the given number and hash, and follows `tip`. */
export function assertFollows(
  { sha256 }: Crypto,
  { number, headerHash: hash }: NewBlock,
  bytes: Uint8Array,
  tip: Uint8Array,
): void {
  const fields = new FieldReader(new FieldReader(bytes).message(1) ?? new Uint8Array(0));
  const header = {
    number: fields.uint(1),
    previousHash: fields.bytes(2),
    dataHash: fields.bytes(3),
  };
  if (header.number !== number || !equalBytes(headerHash(sha256, header), hash)) {
    throw new Error(`block ${number}: the header does not match the given number and hash`);
  }
  if (!equalBytes(header.previousHash, tip))
    throw new Error(`block ${number} does not follow the previous block`);
}
