/**
 * Operations on whole batches of envelopes: scanning, duplicate detection and assembling blocks.
 * There are two implementations: a native one, and the reference in TypeScript, which uses the
 * functions for single envelopes. Their results are equal, byte for byte. Neither creates an object
 * per envelope: results are columns (`Columns`), with one row per envelope.
 */

import type { BlockDataReader } from '../crypto-interface.ts';
import { type EnvelopeRule, validationCodes } from '../envelope-rule.ts';

/**
 * The results of a scan, reused for many scans. Row i describes envelope i. Offsets count from the
 * beginning of the scanned bytes. The row of an invalid envelope has only code, offset and length;
 * its writer is −1 and the other columns are 0.
 */
export type Columns = Readonly<ReturnType<typeof allocateColumns>>;

/** Allocates columns for at most `rowsMax` envelopes. Scans into columns without IDs save their hashing. */
export function allocateColumns(rowsMax: number, hasIds = true) {
  const words = () => new Uint32Array(rowsMax);
  return {
    rowsMax,
    /** Index of the creator in the rule's writers; −1 if writers are `anyone`, or none matches. */
    writer: new Int32Array(rowsMax),
    /** Position of the envelope, without its length prefix. */
    offset: words(),
    length: words(),
    /** Position of the payload, which the client signed. */
    payloadOffset: words(),
    payloadLength: words(),
    signatureOffset: words(),
    signatureLength: words(),
    /** The envelope ID, 32 bytes a row: SHA-256(nonce ‖ creator), or SHA-256(envelope) if either is empty. */
    envelopeId: new Uint8Array(hasIds ? 32 * rowsMax : 0),
    code: new Uint8Array(rowsMax),
  };
}

/** Returns a function that restores the first `count` rows, after other scans have overwritten them. */
export function saveRows({ rowsMax, ...columns }: Columns, count: number): () => void {
  const saved = Object.values(columns).map(
    (column) => [column, column.slice(0, (column.length / rowsMax) * count)] as const,
  );
  return () => {
    for (const [column, copy] of saved) column.set(copy);
  };
}

/** True if the first `count` rows are valid. */
export function areAllValid({ code }: Columns, count: number): boolean {
  for (let row = 0; row < count; row++) if (code[row] !== validationCodes.valid) return false;
  return true;
}

/** Validates lists and batches by one rule. Created once per channel config. */
export interface Scanner {
  /**
   * Scans a client's list: envelopes, each preceded by its length as a minimal varint. Returns the
   * number of rows, or −1 if the bytes cannot be split into items, or there are more than
   * `rowsMax`. An invalid envelope does not affect the other rows.
   */
  scanList(bytes: Uint8Array, into: Columns): number;
  /**
   * Scans concatenated envelopes, whose lengths are in `lengths` (u32 little-endian each). Returns
   * the number of rows, or −1 if the lengths do not add up to the bytes, or there are more than
   * `rowsMax` envelopes.
   */
  scanBatch(lengths: Uint8Array, envelopes: Uint8Array, into: Columns): number;
}

/**
 * A bounded map from envelope IDs to places. A place is two u32 words: block number and index in
 * the duplicate window, and whatever the owner needs elsewhere.
 */
export interface EnvelopeIdTable {
  readonly size: number;
  readonly capacity: number;
  /**
   * For each of `count` IDs, from row `from` on, sets `found[i]` to 1 if the table contains it,
   * else to 0. Returns the number of ones.
   */
  has(envelopeIds: Uint8Array, from: number, count: number, found: Uint8Array): number;
  /** The place of one ID, or undefined. */
  find(envelopeId: Uint8Array): { readonly high: number; readonly low: number } | undefined;
  /**
   * Adds the rows [from, from+count) with the places (high, low), (high, low+1), … IDs that the
   * table already contains keep their place. Returns the number of added IDs. Throws a RangeError,
   * and adds none, if they exceed the capacity.
   */
  add(envelopeIds: Uint8Array, from: number, count: number, high: number, low: number): number;
  /** Removes the rows [from, from+count). Ignores IDs that the table does not contain. */
  remove(envelopeIds: Uint8Array, from: number, count: number): void;
}

/** A decided batch, as input for `assemble`. */
export type EncodedBatch = {
  /** Length of each envelope, u32 little-endian. */
  readonly lengths: Uint8Array;
  /** The concatenated envelopes. */
  readonly envelopes: Uint8Array;
  /** The envelope IDs, 32 bytes each. */
  readonly envelopeIds: Uint8Array;
  /** SHA-256 of `envelopes`. It is the data hash of a block that consists of this whole batch. */
  readonly envelopesHash: Uint8Array;
};

/**
 * Upper bound for the size of a block's data that is assembled from these batches. `assemble`
 * allocates this many bytes.
 */
export function blockDataBytesMax(batches: readonly EncodedBatch[]): number {
  const framingBytesMax = 6; // tag and length in front of each envelope
  let bytes = 0;
  for (const { envelopes, lengths } of batches) {
    bytes += envelopes.length + (lengths.length / 4) * framingBytesMax;
  }
  return bytes;
}

export type AssembledBlock = {
  /** Number of envelopes in the block. If it is 0, there is no block, and `data` is empty. */
  readonly count: number;
  /**
   * common.BlockData: `0a len envelope` for each envelope. A view of the memory that `allocate`
   * returned.
   */
  readonly data: Uint8Array;
  /** SHA-256 of the concatenated envelopes. */
  readonly dataHash: Uint8Array;
  /** The envelope IDs in the block, 32 bytes each. */
  readonly envelopeIds: Uint8Array;
};

export interface BulkOperations extends BlockDataReader {
  readonly name: 'native' | 'reference';
  scanner(rule: EnvelopeRule): Scanner;
  envelopeIdTable(capacity: number): EnvelopeIdTable;
  /**
   * Copies parts of `bytes` into `into`, back to back, and returns their total length. Throws a
   * RangeError if a part is outside of `bytes`, or if `into` is too short.
   */
  gather(bytes: Uint8Array, offsets: Uint32Array, lengths: Uint32Array, into: Uint8Array): number;
  /**
   * Joins the envelopes of the batches in the given order, without those whose ID is in `seen` or
   * occurred earlier in these batches. Adds the remaining IDs to `seen` with the places (block, 0),
   * (block, 1) … (`block` as u32). Calls `allocate(bytes)` once, with an upper bound, for the
   * memory of `data`. Throws a RangeError, and leaves `seen` unchanged, if `seen` is full.
   */
  assemble(
    batches: readonly EncodedBatch[],
    seen: EnvelopeIdTable,
    block: number,
    allocate: (bytes: number) => Uint8Array,
  ): AssembledBlock;
  /** SHA-256 of the concatenated parts, in a new array of 32 bytes. */
  sha256(...parts: readonly Uint8Array[]): Uint8Array;
}
