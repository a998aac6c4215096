/**
 * What a stored tree keeps in memory, so that a proof takes a few dozen hashes instead of a thousand, and mostly one read
 * of the disk or none. The tree only grows, so nothing here becomes false. It fills only as readers ask, up to 11 MB.
 */
import { LRUCache } from 'lru-cache';
import { type Entry, entryBytes, parseEntry } from '../entry.ts';
import { nodeHash, rootOfHashes, type Sha256 } from '../merkle.ts';
import { hashEntries, type RootInTile, type Tile, tileWidth } from '../tiles.ts';
import { itemBytesOf } from './tree-state.ts';

/** The roots of smaller subtrees are computed again. They would be 15 of 16 nodes. */
const keptLeavesMin = 16;

const createCache = <Value extends object>(countMax: number) =>
  new LRUCache<number, Value>({ maxSize: countMax, sizeCalculation: () => 1 });

type Start = Pick<Entry, 'block' | 'index'>;

export class TileCache {
  readonly #sha256: Sha256;
  readonly #readItems: (level: number, index: number) => Promise<Uint8Array>;
  readonly #tiles = createCache<Uint8Array>(256);
  readonly #roots = createCache<Uint8Array>(16_384);
  readonly #starts = createCache<Start>(8_192);

  /** `readItems` returns as much of a tile as the tree has. */
  constructor(sha256: Sha256, readItems: (level: number, index: number) => Promise<Uint8Array>) {
    this.#sha256 = sha256;
    this.#readItems = readItems;
  }

  /** At least `width` items of a tile. */
  async readItems({ level, index, width }: Tile<number>): Promise<Uint8Array> {
    // No tree has 64 levels.
    const key = 64 * index + level;
    const kept = this.#tiles.get(key);
    if (kept !== undefined && kept.length >= width * itemBytesOf(level)) return kept;
    const items = await this.#readItems(level, index);
    this.#tiles.set(key, items);
    return items;
  }

  /** The place of the first entry in this tile of level 0. */
  async readStart(index: number): Promise<Start> {
    const kept = this.#starts.get(index);
    if (kept !== undefined) return kept;
    const items = await this.readItems({ level: 0, index, width: 1 });
    const { block, index: indexInBlock } = parseEntry(items.subarray(0, entryBytes));
    const start = { block, index: indexInBlock };
    this.#starts.set(index, start);
    return start;
  }

  readonly rootInTile: RootInTile = async (tile, row, count) =>
    this.#roots.get(keyOf(tile, row, count)) ??
    this.#computeRoot(tile, await this.readItems(tile), row, count);

  #computeRoot(tile: Tile<number>, items: Uint8Array, row: number, count: number): Uint8Array {
    const [sha256, { level }] = [this.#sha256, tile];
    const key = keyOf(tile, row, count);
    let root = this.#roots.get(key);
    if (root !== undefined) return root;
    if (count > (level === 0 ? keptLeavesMin : 1)) {
      const half = count / 2;
      const left = this.#computeRoot(tile, items, row, half);
      root = nodeHash(sha256, left, this.#computeRoot(tile, items, row + half, half));
    } else {
      const own = items.subarray(row * itemBytesOf(level), (row + count) * itemBytesOf(level));
      root = rootOfHashes(sha256, level === 0 ? hashEntries(sha256, own) : own);
    }
    // A copy, because a view would keep its tile, or a pool of buffers, in memory.
    if (count * tileWidth ** level >= keptLeavesMin) this.#roots.set(key, Uint8Array.from(root));
    return root;
  }
}

/** Twice the middle of its leaves, which no other subtree has. */
const keyOf = ({ level, index }: Tile<number>, row: number, count: number): number =>
  (2 * (index * tileWidth + row) + count) * tileWidth ** level;
