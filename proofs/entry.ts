/**
 * An entry of the log: the Merkle tree has one for each envelope, in the order of the chain.
 *
 *     block number u64 · index in the block u32 · agreed time of the block in ms u64 · SHA-256 of the envelope
 *
 * The integers are big-endian. `native/bulk/tree_hashes.h` writes the same bytes.
 */
import type { Place } from '../ledger/types.ts';

export const entryBytes = 52;

export type Entry = Place & { readonly timeMs: number; readonly envelopeHash: Uint8Array };

/** Big-endian, like all integers in the formats of the log. */
export function encodeU64(value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return bytes;
}

export function encodeEntry({ block, index, timeMs, envelopeHash }: Entry): Uint8Array {
  const bytes = new Uint8Array(entryBytes);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, BigInt(block));
  view.setUint32(8, index);
  view.setBigUint64(12, BigInt(timeMs));
  bytes.set(envelopeHash, 20);
  return bytes;
}

/** Reads the entry at the beginning of these bytes. The caller has checked that it is complete. */
export function parseEntry(bytes: Uint8Array): Entry {
  const view = new DataView(bytes.buffer, bytes.byteOffset, entryBytes);
  return {
    block: Number(view.getBigUint64(0)),
    index: view.getUint32(8),
    timeMs: Number(view.getBigUint64(12)),
    envelopeHash: bytes.subarray(20, entryBytes),
  };
}
