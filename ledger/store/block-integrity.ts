/** Checks blocks against their hashes and checksums. A disk can return wrong bytes without an error. */

import { headerHash, parseBlockHeader, parseRawDataBlock } from '../block.ts';
import type { Crypto } from '../crypto-interface.ts';
import { empty, equalBytes } from '../protobuf.ts';
import type { NewBlock } from '../store-interface.ts';
import type { BlockNumber } from '../types.ts';
import { type Entry, encodeSummary, hasValidChecksum, headerHashOf } from './segment-entry.ts';

/** Checks the block of an entry that was read from the disk. Returns the first error, or undefined. */
export function entryError(crypto: Crypto, entry: Entry | undefined): string | undefined {
  if (entry === undefined) return 'its entry in the file is missing or damaged';
  const error = integrityError(crypto, entry.bytes, entry.number, headerHashOf(entry));
  if (error !== undefined) return error;
  return hasValidChecksum(entry) ? undefined : 'checksum mismatch in the metadata';
}

/** The blocks of these entries, up to the first damaged one. */
export function intactBlocks(
  crypto: Crypto,
  entries: readonly (Entry | undefined)[],
): Uint8Array[] {
  const end = entries.findIndex((entry) => entryError(crypto, entry) !== undefined);
  return entries.slice(0, end < 0 ? undefined : end).map((entry) => entry!.bytes);
}

/** The entry for a copy of a block. Throws unless the block has the given number and hash. */
export function verifiedEntry(crypto: Crypto, block: NewBlock): Entry {
  const { number, headerHash: hash, envelopeIds, parts } = block;
  const bytes = Buffer.concat(parts);
  const why = integrityError(crypto, bytes, number, hash);
  if (why !== undefined)
    throw new Error(`block ${number} cannot be repaired with the given bytes: ${why}`);
  return { number, bytes, summary: encodeSummary(number, hash, bytes, envelopeIds) };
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
  const header = parseBlockHeader(bytes);
  if (header?.number !== number || !equalBytes(headerHash(sha256, header), hash)) {
    throw new Error(`block ${number}: the header does not match the given number and hash`);
  }
  if (!equalBytes(header.previousHash, tip))
    throw new Error(`block ${number} does not follow the previous block`);
}
