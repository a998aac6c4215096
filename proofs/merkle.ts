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

type Leaf = Pick<Inclusion, 'index' | 'leaf'>;

/** The largest subtrees that have none of these leaves, from left to right. Their roots prove all of the leaves together. */
export function siblingsOfAll(indexes: readonly number[], size: number): Range[] {
  const within = (start: number, end: number, inside: readonly number[]): Range[] => {
    if (inside.length === 0) return [{ start, end }];
    if (end - start === 1) return [];
    const middle = start + leftHalfOf(end - start);
    const [left, right] = split(inside, (index) => index < middle);
    return [...within(start, middle, left), ...within(middle, end, right)];
  };
  return within(0, size, indexes);
}

/**
 * The root of the tree that has these leaves, and the path of each. `hashes`: the concatenated roots of `siblingsOfAll`.
 * Each node is hashed once, however many paths it is on. Undefined if no such tree exists, or two leaves have one index.
 */
export function joinLeaves(
  sha256: Sha256,
  size: number,
  leaves: readonly Leaf[],
  hashes: Uint8Array,
): { readonly root: Uint8Array; readonly paths: Uint8Array[][] } | undefined {
  const indexes = new Set(leaves.map(({ index }) => index));
  if (indexes.size < leaves.length || leaves.some(({ index }) => index >= size)) return undefined;
  const paths = leaves.map((): Uint8Array[] => []);
  let usedBytes = 0;
  const rootOf = (start: number, end: number, rows: readonly number[]): Uint8Array => {
    if (rows.length === 0) {
      usedBytes += hashBytes;
      return hashes.subarray(usedBytes - hashBytes, usedBytes);
    }
    if (end - start === 1) return leaves[rows[0]!]!.leaf;
    const middle = start + leftHalfOf(end - start);
    const [leftRows, rightRows] = split(rows, (row) => leaves[row]!.index < middle);
    const left = rootOf(start, middle, leftRows);
    const right = rootOf(middle, end, rightRows);
    for (const row of leftRows) paths[row]!.push(right);
    for (const row of rightRows) paths[row]!.push(left);
    return nodeHash(sha256, left, right);
  };
  const root = rootOf(0, size, [...leaves.keys()]);
  return usedBytes === hashes.length ? { root, paths } : undefined;
}

const split = (all: readonly number[], isLeft: (each: number) => boolean): [number[], number[]] => [
  all.filter(isLeft),
  all.filter((each) => !isLeft(each)),
];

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
