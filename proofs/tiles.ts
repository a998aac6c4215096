/**
 * The tiles of c2sp.org/tlog-tiles. A tile of level 0 has the hashes of 256 leaves, and a tile of a higher
 * level the roots of 256 full tiles below it. Any proof can be computed from about two tiles of each level.
 */
import { concat } from '../ledger/protobuf.ts';
import { entryBytes } from './entry.ts';
import {
  hashBytes,
  type Inclusion,
  leafHash,
  leftHalfOf,
  nodeHash,
  type Range,
  rootOfHashes,
  type Sha256,
  siblingsOf,
  siblingsOfAll,
} from './merkle.ts';

export const tileWidth = 256;

/** The first `width` hashes of a tile. With the level `entries`, it is the entries of that tile of level 0. */
export type Tile<Level = number | 'entries'> = {
  readonly level: Level;
  readonly index: number;
  readonly width: number;
};

/** The number of hashes that a tree of this size has on a level, in all of its tiles. */
export const hashCountOf = (level: number, size: number): number =>
  Math.floor(size / tileWidth ** level);

/** The tile that has the hash at this position of a level, as wide as it is in a tree of this size. */
export function tileAt(level: number, position: number, size: number): Tile<number> {
  const index = Math.floor(position / tileWidth);
  return { level, index, width: Math.min(tileWidth, hashCountOf(level, size) - index * tileWidth) };
}

/** The path of a tile below `tile/`, such as `0/x001/067.p/17`. */
export function formatTilePath({ level, index, width }: Tile): string {
  const digits = String(index).padStart(3 * Math.ceil(String(index).length / 3), '0');
  const groups = digits.replace(/\d{3}(?=\d)/g, 'x$&/');
  return `${level}/${groups}${width < tileWidth ? `.p/${width}` : ''}`;
}

/** Undefined unless `formatTilePath` gives this path. */
export function parseTilePath(path: string): Tile | undefined {
  const parts = /^(entries|\d\d?)\/((?:x\d{3}\/){0,4}\d{3})(?:\.p\/(\d{1,3}))?$/.exec(path);
  if (parts === null) return undefined;
  const [, name = '', groups = '', width = tileWidth] = parts;
  const level = name === 'entries' ? name : Number(name);
  const tile: Tile = { level, index: Number(groups.replace(/\D/g, '')), width: Number(width) };
  const isInRange = tile.width > 0 && (level === 'entries' || level < 64);
  return isInRange && formatTilePath(tile) === path ? tile : undefined;
}

/** Each entry of a bundle is preceded by its length in two bytes. */
const entryPrefix = Uint8Array.of(0, entryBytes);
const bundledBytes = entryPrefix.length + entryBytes;

/** The length of a tile as it is served. */
export const servedBytesOf = ({ level, width }: Tile): number =>
  width * (level === 'entries' ? bundledBytes : hashBytes);

const splitEntries = (entries: Uint8Array): Uint8Array[] =>
  Array.from({ length: entries.length / entryBytes }, (_, row) =>
    entries.subarray(row * entryBytes, (row + 1) * entryBytes),
  );

/** The bundle of these concatenated entries. */
export const bundleEntries = (entries: Uint8Array): Uint8Array =>
  concat(splitEntries(entries).flatMap((entry) => [entryPrefix, entry]));

export const entryInBundle = (bundle: Uint8Array, row: number): Uint8Array =>
  bundle.subarray(row * bundledBytes + entryPrefix.length, (row + 1) * bundledBytes);

/** The tile of level 0 for these concatenated entries. */
export const hashEntries = (sha256: Sha256, entries: Uint8Array): Uint8Array =>
  concat(splitEntries(entries).map((entry) => leafHash(sha256, entry)));

/** The root above `count` neighbouring hashes of a tile, from this row on. `count` is a power of two. */
export type RootInTile = (tile: Tile<number>, row: number, count: number) => Promise<Uint8Array>;

/** It reads each tile once. `readTile` returns as many hashes as the tile is wide, or rejects. */
export function rootsOfTiles(
  sha256: Sha256,
  readTile: (tile: Tile<number>) => Promise<Uint8Array>,
): RootInTile {
  const tiles = new Map<string, Uint8Array>();
  return async (tile, row, count) => {
    const path = formatTilePath(tile);
    const hashes = tiles.get(path) ?? (await readTile(tile));
    tiles.set(path, hashes);
    return rootOfHashes(sha256, hashes.subarray(row * hashBytes, (row + count) * hashBytes));
  };
}

/** Computes roots and paths of the tree of one size from its tiles. */
export class TiledTree {
  readonly #sha256: Sha256;
  readonly #size: number;
  readonly #rootInTile: RootInTile;

  constructor(sha256: Sha256, size: number, rootInTile: RootInTile) {
    this.#sha256 = sha256;
    this.#size = size;
    this.#rootInTile = rootInTile;
  }

  root(): Promise<Uint8Array> {
    return this.#rootOf({ start: 0, end: this.#size });
  }

  async inclusion(index: number): Promise<Inclusion> {
    const leaf = await this.#rootOf({ start: index, end: index + 1 });
    const path: Uint8Array[] = [];
    for (const sibling of siblingsOf(index, this.#size)) path.push(await this.#rootOf(sibling));
    return { index, size: this.#size, leaf, path };
  }

  /** The concatenated hashes that prove these leaves together. */
  async siblingHashes(indexes: readonly number[]): Promise<Uint8Array> {
    const hashes: Uint8Array[] = [];
    for (const range of siblingsOfAll(indexes, this.#size)) hashes.push(await this.#rootOf(range));
    return concat(hashes);
  }

  /** The range is that of a node of the tree. */
  async #rootOf({ start, end }: Range): Promise<Uint8Array> {
    const count = end - start;
    const half = leftHalfOf(count);
    if (count > 1 && count < 2 * half) {
      const left = await this.#rootOf({ start, end: start + half });
      return nodeHash(this.#sha256, left, await this.#rootOf({ start: start + half, end }));
    }
    // The count is a power of two, so the node stands above neighbouring hashes of one tile.
    let level = 0;
    while (hashCountOf(level + 1, count) > 0) level++;
    const position = hashCountOf(level, start);
    const tile = tileAt(level, position, this.#size);
    return this.#rootInTile(tile, position % tileWidth, hashCountOf(level, count));
  }
}
