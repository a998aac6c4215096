/**
 * The Merkle tree of a log: full tiles on disk, and the others in memory. On level 0 it stores the entries, because
 * their hashes follow from them, and because they tell which block a leaf belongs to. One call at a time.
 */

import { concat, empty } from '../../ledger/protobuf.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { type Entry, entryBytes, parseEntry } from '../entry.ts';
import { rootOfHashes, type Sha256 } from '../merkle.ts';
import { hashCountOf, hashEntries, type Tile, TiledTree, tileAt, tileWidth } from '../tiles.ts';
import { TileCache } from './tile-cache.ts';
import { type TreeFiles, tileBytesOf } from './tree-files.ts';
import { mapTiles, type TreeHasher } from './tree-hasher.ts';
import { edgeWidthsOf, itemBytesOf, startOf, type TreeState } from './tree-state.ts';

export class StoredTree {
  readonly #files: TreeFiles;
  readonly #sha256: Sha256;
  readonly #cache: TileCache;
  #state: TreeState;

  constructor(files: TreeFiles, sha256: Sha256, state: TreeState) {
    this.#files = files;
    this.#sha256 = sha256;
    this.#state = state;
    this.#cache = new TileCache(sha256, (level, index) =>
      this.readItems({ level, index, width: tileWidth }),
    );
  }

  get state(): TreeState {
    return this.#state;
  }

  /** Adds the entries of the next blocks, the last of which has the hash `tip`. If it rejects, nothing has changed. */
  async append(
    hasher: TreeHasher,
    entries: Uint8Array,
    { height, tip }: Pick<TreeState, 'height' | 'tip'>,
  ): Promise<void> {
    const { size } = this.#state;
    const edge = [...this.#state.edge];
    for (let level = 0, added = entries; added.length > 0; level++) {
      const items = concat([edge[level] ?? empty, added]);
      const full = items.subarray(0, items.length - (items.length % tileBytesOf(level)));
      edge[level] = items.slice(full.length);
      if (full.length === 0) break;
      await this.#files.writeTiles(level, hashCountOf(level + 1, size), full);
      added =
        level === 0
          ? await hasher.hashEntryTiles(full)
          : mapTiles(level, full, (tile) => rootOfHashes(this.#sha256, tile));
    }
    this.#state = { ...this.#state, height, tip, size: size + entries.length / entryBytes, edge };
  }

  /** Makes the tree durable. */
  save(): Promise<void> {
    return this.#files.writeHead(this.#state);
  }

  /** Whether the tree has this tile. It lacks one that it has not grown into yet. */
  findTile({ level, index, width }: Tile<number>): 'stored' | 'pruned' | 'missing' {
    const { firstIndex, size } = this.#state;
    if (index * tileWidth + width > hashCountOf(level, size)) return 'missing';
    return index < hashCountOf(level + 1, firstIndex) ? 'pruned' : 'stored';
  }

  /** The items of a stored tile, past the cache: entries on level 0, and hashes above. */
  async readItems({ level, index, width }: Tile<number>): Promise<Uint8Array> {
    const { size, edge } = this.#state;
    const isFull = index < hashCountOf(level + 1, size);
    const items = isFull ? await this.#files.readTile(level, index) : edge[level]!;
    return items.subarray(0, width * itemBytesOf(level));
  }

  async readHashes(tile: Tile<number>): Promise<Uint8Array> {
    const items = await this.readItems(tile);
    return tile.level === 0 ? hashEntries(this.#sha256, items) : items;
  }

  /** The tree as it was at a size from `firstIndex` on. */
  atSize(size: number): TiledTree {
    return new TiledTree(this.#sha256, size, this.#cache.rootInTile);
  }

  /** The index is from `firstIndex` on. */
  async readEntryBytes(index: number): Promise<Uint8Array> {
    const tile = tileAt(0, index, index + 1);
    const entries = await this.#cache.readItems(tile);
    return entries.subarray((tile.width - 1) * entryBytes, tile.width * entryBytes);
  }

  async readEntry(index: number): Promise<Entry> {
    return parseEntry(await this.readEntryBytes(index));
  }

  /** The number of entries before a block from `firstBlock` on, which is also the index of its first entry. */
  async sizeBefore(block: BlockNumber): Promise<number> {
    const { firstBlock, firstIndex, height, size } = this.#state;
    if (block === height) return size;
    // Each block has at least one entry. So the range is narrow where blocks are small.
    let [low, high] = [firstIndex + (block - firstBlock), size - (height - block)];
    while (low < high) {
      // As long as it can, the search probes the first entries of tiles, which it mostly knows without the disk.
      const half = Math.ceil((low + high) / 2);
      const tile = Math.round(half / tileWidth);
      const isAtTile = tile * tileWidth > low && tile * tileWidth <= high;
      const middle = isAtTile ? tile * tileWidth : half;
      const entry = await (isAtTile ? this.#cache.readStart(tile) : this.readEntry(middle));
      const first = middle - entry.index;
      if (entry.block === block) return first;
      if (entry.block < block) low = middle + (block - entry.block);
      else high = first - (entry.block - block);
    }
    return low;
  }

  /** The start with which another tree can continue at a block from `firstBlock` on. */
  async startAt(block: BlockNumber): Promise<TreeState> {
    const size = await this.sizeBefore(block);
    const edge: Uint8Array[] = [];
    for (const [level, width] of edgeWidthsOf(size).entries()) {
      const index = hashCountOf(level + 1, size);
      edge.push(width === 0 ? empty : await this.readItems({ level, index, width }));
    }
    return startOf(this.#state.logHash, block, size, edge);
  }

  /** Deletes the entries before a block, except for about this many bytes of them, and saves the tree. */
  async prune(block: BlockNumber, keptBytes: number): Promise<void> {
    const { firstBlock, firstIndex, height } = this.#state;
    if (block <= firstBlock || block >= height) return;
    const index = (await this.sizeBefore(block)) - Math.ceil(keptBytes / entryBytes);
    if (index <= firstIndex) return;
    const entry = await this.readEntry(index);
    this.#state = { ...this.#state, firstBlock: entry.block, firstIndex: index - entry.index };
    await this.save();
    await this.#files.removeTilesBefore(this.#state.firstIndex);
  }
}
