/**
 * The Merkle tree of RFC 6962 §2.1. Sizes and indexes may exceed 32 bits, so nothing here shifts bits.
 */
import type { Crypto } from '../ledger/crypto-interface.ts';

export type Sha256 = Crypto['sha256'];

export const hashBytes = 32;

/** The leaves from `start` up to, and without, `end`. */
export type Range = { readonly start: number; readonly end: number };

const leafPrefix = Uint8Array.of(0);
const nodePrefix = Uint8Array.of(1);

export const leafHash = (sha256: Sha256, entry: Uint8Array): Uint8Array =>
  sha256(leafPrefix, entry);

export const nodeHash = (sha256: Sha256, left: Uint8Array, right: Uint8Array): Uint8Array =>
  sha256(nodePrefix, left, right);

/** The largest power of two below `count`: a tree with more than one leaf has so many in its left half. */
export function leftHalfOf(count: number): number {
  let half = 1;
  while (2 * half < count) half *= 2;
  return half;
}

/** The root above these concatenated hashes, of which there is at least one. */
export function rootOfHashes(sha256: Sha256, hashes: Uint8Array): Uint8Array {
  if (hashes.length === hashBytes) return hashes;
  const middle = hashBytes * leftHalfOf(hashes.length / hashBytes);
  const left = rootOfHashes(sha256, hashes.subarray(0, middle));
  return nodeHash(sha256, left, rootOfHashes(sha256, hashes.subarray(middle)));
}

/** The subtrees whose roots prove the leaf at `index` in a tree of this size, from the leaf upwards. */
export function siblingsOf(index: number, size: number): Range[] {
  const siblings: Range[] = [];
  for (let start = 0, end = size; end - start > 1;) {
    const middle = start + leftHalfOf(end - start);
    siblings.unshift(index < middle ? { start: middle, end } : { start, end: middle });
    if (index < middle) end = middle;
    else start = middle;
  }
  return siblings;
}

/** A leaf, and the roots of its siblings in a tree of this size. */
export type Inclusion = {
  readonly index: number;
  readonly size: number;
  readonly leaf: Uint8Array;
  readonly path: readonly Uint8Array[];
};

/**
 * The root of the tree that has this leaf and this path; undefined if no such tree exists. With `end`, it is
 * the root of the first `end` leaves of that tree, which must not cut a sibling in two.
 */
export function rootOfInclusion(
  sha256: Sha256,
  { index, size, leaf, path }: Inclusion,
  end = size,
): Uint8Array | undefined {
  const siblings = siblingsOf(index, size);
  if (index >= size || siblings.length !== path.length) return undefined;
  let hash = leaf;
  for (const [position, { start }] of siblings.entries()) {
    if (start < index) hash = nodeHash(sha256, path[position]!, hash);
    else if (start < end) hash = nodeHash(sha256, hash, path[position]!);
  }
  return hash;
}

/**
 * The consistency proof of RFC 6962 §2.1.2, from the tree that ends with this leaf to the larger one that has this
 * path. It has the root of the largest subtree that ends with the leaf, and then the path of that subtree. The root
 * is left out if it is that of the whole earlier tree.
 */
export function consistencyProofOf(
  sha256: Sha256,
  { index, size, leaf, path }: Inclusion,
): Uint8Array[] {
  const leftCount = siblingsOf(index, size).findIndex(({ start }) => start > index);
  const root = path.slice(0, leftCount).reduce((hash, left) => nodeHash(sha256, left, hash), leaf);
  return [...(index + 1 === 2 ** leftCount ? [] : [root]), ...path.slice(leftCount)];
}
