/**
 * The entries of the index: 40 bits of an envelope ID, and the number of the block that contains it. An
 * entry is a little-endian u64, so that entries can be sorted as integers:
 *
 *     ID, 5 bytes · 0, 1 bit · block number minus the run's first block, 23 bits
 *
 * Runs of stored formats before 9 also have header hashes, with a 1 in that bit; they match no key.
 * In memory, an entry is two words of a Uint32Array, the lower one first.
 */
import { readInt32 } from '../../base/big-endian.ts';

/** Maximum number of blocks in a run, given by the 23 bits of an entry. */
export const runBlocksMax = 2 ** 23;

/**
 * The part of an entry that identifies an ID: its upper word, and the upper nine bits of its lower
 * word.
 */
export type EntryKey = { readonly high: number; readonly low: number };

export function entryKey(hash: Uint8Array, at = 0): EntryKey {
  return { high: keyHigh(hash, at), low: keyLow(hash, at) };
}

export function keyHigh(hash: Uint8Array, at: number): number {
  return readInt32(hash, at) >>> 0;
}

export function keyLow(hash: Uint8Array, at: number): number {
  return hash[at + 4]! << 1;
}

/** The lower word of an entry: `low` of the key, and the block's offset within the run. */
export function lowerWord(low: number, offset: number): number {
  return ((low << 23) | offset) >>> 0;
}

/** The offsets, within the run, of the blocks whose entries match the key. */
export function findBlockOffsets(words: Uint32Array, key: EntryKey, isSorted: boolean): number[] {
  const offsets: number[] = [];
  const count = words.length / 2;
  const firstFrom = (high: number) => countBefore(count, (i) => words[2 * i + 1]! < high);
  const [from, to] = isSorted ? [firstFrom(key.high), firstFrom(key.high + 1)] : [0, count];
  for (let at = 2 * from + 1; at < 2 * to; at += 2) {
    if (words[at] === key.high && words[at - 1]! >>> 23 === key.low) {
      offsets.push(words[at - 1]! & (runBlocksMax - 1));
    }
  }
  return offsets;
}

/** Binary search: the number of items for which `isBefore` holds. They must be the first ones. */
export function countBefore(length: number, isBefore: (index: number) => boolean): number {
  let from = 0;
  let to = length;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (isBefore(middle)) from = middle + 1;
    else to = middle;
  }
  return from;
}
