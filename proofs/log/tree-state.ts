/**
 * What is needed to extend the Merkle tree by further blocks: its size, and its tiles that are not full yet. The
 * same bytes are the file `head` (stored format 17), the start of a tree for another orderer, and a part of a backup.
 *
 *     "VTR1" · logHash 32 · tip 32 · firstBlock u64 · firstIndex u64 · height u64 · size u64 · edge · CRC-32
 *
 * The integers are big-endian. The size determines the length of each tile of the edge.
 */
import { crc32 } from 'node:zlib';
import { readInt32, writeInt32 } from '../../base/big-endian.ts';
import { concat, equalBytes, toUtf8 } from '../../ledger/protobuf.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { encodeU64, entryBytes } from '../entry.ts';
import { hashBytes } from '../merkle.ts';
import { hashCountOf, tileWidth } from '../tiles.ts';

export type TreeState = {
  /** The hash of the block with which the log begins. */
  readonly logHash: Uint8Array;
  /** The tiles are stored from the first entry of this block on, which has this index. */
  readonly firstBlock: BlockNumber;
  readonly firstIndex: number;
  /** The tree has the entries of all blocks below this height, which are `size`. */
  readonly height: number;
  readonly size: number;
  /** The hash of its last block; undefined in a start. */
  readonly tip: Uint8Array | undefined;
  /** By level: the tile that is not full, which may be empty. Level 0 has the entries in place of their hashes. */
  readonly edge: readonly Uint8Array[];
};

/** The length of each item in a stored tile of this level. */
export const itemBytesOf = (level: number): number => (level === 0 ? entryBytes : hashBytes);

/** The number of items in each tile of the edge. */
export function edgeWidthsOf(size: number): number[] {
  const widths: number[] = [];
  for (let level = 0; hashCountOf(level, size) > 0; level++)
    widths.push(hashCountOf(level, size) % tileWidth);
  return widths;
}

/** A *start* is the state of a tree that is about to get the block `height`, and stores nothing before it. */
export function startOf(
  logHash: Uint8Array,
  height: number,
  size = 0,
  edge: readonly Uint8Array[] = [],
): TreeState {
  return { logHash, firstBlock: height, firstIndex: size, height, size, tip: undefined, edge };
}

const magic = toUtf8('VTR1');
const noTip = new Uint8Array(hashBytes);
const numbersAt = magic.length + 2 * hashBytes;
const edgeAt = numbersAt + 4 * 8;
const checksumBytes = 4;
/** No safe integer needs more than seven levels. */
export const stateBytesMax = edgeAt + tileWidth * (entryBytes + 6 * hashBytes) + checksumBytes;

export function encodeState(state: TreeState): Uint8Array {
  const { logHash, tip = noTip, firstBlock, firstIndex, height, size, edge } = state;
  const numbers = [firstBlock, firstIndex, height, size].map(encodeU64);
  const checksum = new Uint8Array(checksumBytes);
  const bytes = concat([magic, logHash, tip, ...numbers, ...edge, checksum]);
  writeInt32(bytes, bytes.length - checksumBytes, crc32(bytes.subarray(0, -checksumBytes)));
  return bytes;
}

/** Undefined if the bytes are damaged or malformed. The result has views of them. */
export function decodeState(bytes: Uint8Array): TreeState | undefined {
  const end = bytes.length - checksumBytes;
  if (end < edgeAt || !equalBytes(bytes.subarray(0, magic.length), magic)) return undefined;
  if (readInt32(bytes, end) >>> 0 !== crc32(bytes.subarray(0, end))) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + numbersAt);
  const numbers = [0, 1, 2, 3].map((row) => Number(view.getBigUint64(8 * row)));
  const [firstBlock = 0, firstIndex = 0, height = 0, size = 0] = numbers;
  if (!numbers.every(Number.isSafeInteger) || firstBlock > height || firstIndex > size)
    return undefined;
  let at = edgeAt;
  const edge = edgeWidthsOf(size).map((width, level) => {
    const from = at;
    at += width * itemBytesOf(level);
    return bytes.subarray(from, at);
  });
  if (at !== end) return undefined;
  const logHash = bytes.subarray(magic.length, magic.length + hashBytes);
  const lastHash = bytes.subarray(magic.length + hashBytes, numbersAt);
  const tip = equalBytes(lastHash, noTip) ? undefined : lastHash;
  return { logHash, firstBlock, firstIndex, height, size, tip, edge };
}
