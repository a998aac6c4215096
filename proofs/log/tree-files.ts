/**
 * The files of a Merkle tree (stored format 17).
 *
 *     head                    the state of the tree (`tree-state.ts`)
 *     tiles-<level>-<number>  256 full tiles, each followed by a big-endian CRC-32 of its place and its bytes
 *
 * Tiles are written without a sync, and are made durable before a head that counts them. After a crash
 * the tree continues from that head, and writes the later tiles again.
 */
import { crc32 } from 'node:zlib';
import { readInt32, writeInt32 } from '../../base/big-endian.ts';
import { type Folder, ignoreUnreadable, withFile } from '../../base/io/disk.ts';
import { hashCountOf, tileWidth } from '../tiles.ts';
import {
  decodeState,
  encodeState,
  itemBytesOf,
  stateBytesMax,
  type TreeState,
} from './tree-state.ts';

/** The folder of the tree, in that of its channel. */
export const treeFolderName = 'ledger/merkle';

export class DamagedTileError extends Error {}

const headName = 'head';
const tilesPerFile = 256;
const checksumBytes = 4;

export const tileBytesOf = (level: number): number => tileWidth * itemBytesOf(level);
const slotBytesOf = (level: number): number => tileBytesOf(level) + checksumBytes;

/** True for a file of entries that has all of its tiles, and so does not grow any more. */
export const isFullTileFile = (name: string, bytes: number): boolean =>
  name.startsWith('tiles-0-') && bytes === tilesPerFile * slotBytesOf(0);

const fileOf = (level: number, index: number): string =>
  `tiles-${level}-${Math.floor(index / tilesPerFile)}`;
const offsetOf = (level: number, index: number): number =>
  (index % tilesPerFile) * slotBytesOf(level);
/** It covers the place, so that a write to a wrong place is noticed. */
const checksumOf = (level: number, index: number, tile: Uint8Array): number =>
  crc32(tile, crc32(`${level}/${index}`));

export class TreeFiles {
  readonly #home: Folder;
  readonly #folder: Folder;
  readonly #unsynced = new Set<string>();

  /** `home`: the folder of the channel. */
  constructor(home: Folder) {
    this.#home = home;
    this.#folder = home.folder(treeFolderName);
  }

  /** Undefined if the file is missing or damaged. */
  async readHead(): Promise<TreeState | undefined> {
    const bytes = await this.#read(headName, 0, stateBytesMax);
    return bytes && decodeState(bytes);
  }

  async hasHead(): Promise<boolean> {
    return (await this.#folder.list()).includes(headName);
  }

  async writeHead(state: TreeState): Promise<void> {
    const folder = this.#folder;
    for (const name of this.#unsynced)
      await withFile(await folder.open(name, 'r+'), (file) => file.sync());
    this.#unsynced.clear();
    await withFile(await folder.open(`${headName}.new`, 'w+'), async (file) => {
      await file.write(0, encodeState(state));
      await file.sync();
    });
    // The names of new files of tiles must not be lost while the new head survives.
    await folder.sync();
    await folder.rename(`${headName}.new`, headName);
    await folder.sync();
    await this.#home.folder('ledger').sync();
  }

  /** Rejects with a `DamagedTileError` if the tile is missing or damaged. */
  async readTile(level: number, index: number): Promise<Uint8Array> {
    const name = fileOf(level, index);
    const slot = await this.#read(name, offsetOf(level, index), slotBytesOf(level));
    if (slot?.length === slotBytesOf(level)) {
      const tile = slot.subarray(0, -checksumBytes);
      if (readInt32(slot, tile.length) >>> 0 === checksumOf(level, index, tile)) return tile;
    }
    throw new DamagedTileError(`tile ${index} in the file ${name} is damaged`);
  }

  /** Writes consecutive full tiles, the first of which has this index. */
  async writeTiles(level: number, index: number, tiles: Uint8Array): Promise<void> {
    const tileBytes = tileBytesOf(level);
    const count = Math.min(tiles.length / tileBytes, tilesPerFile - (index % tilesPerFile));
    const pieces = Array.from({ length: count }).flatMap((_, row) => {
      const tile = tiles.subarray(row * tileBytes, (row + 1) * tileBytes);
      const checksum = new Uint8Array(checksumBytes);
      writeInt32(checksum, 0, checksumOf(level, index + row, tile));
      return [tile, checksum];
    });
    const name = fileOf(level, index);
    const existing = await this.#folder.open(name, 'r+').catch(ignoreUnreadable);
    this.#unsynced.add(name);
    await withFile(existing ?? (await this.#folder.open(name, 'w+')), (file) =>
      file.write(offsetOf(level, index), ...pieces),
    );
    const rest = tiles.subarray(count * tileBytes);
    if (rest.length > 0) await this.writeTiles(level, index + count, rest);
  }

  /** Deletes the files whose tiles all end at or before this entry. */
  async removeTilesBefore(firstIndex: number): Promise<void> {
    for (const name of await this.#folder.list()) {
      const [, level, number] = /^tiles-(\d+)-(\d+)$/.exec(name) ?? [];
      const firstTile = hashCountOf(Number(level) + 1, firstIndex);
      if ((Number(number) + 1) * tilesPerFile <= firstTile) await this.#folder.remove(name);
    }
  }

  /** Deletes all files. The head goes first, so that it never counts tiles of another tree. */
  async removeAll(): Promise<void> {
    const names = await this.#folder.list();
    this.#unsynced.clear();
    if (names.length === 0) return;
    await this.#folder.remove(headName);
    await this.#folder.sync();
    for (const name of names) await this.#folder.remove(name);
  }

  makeFolder(): Promise<void> {
    return this.#folder.make();
  }

  async #read(name: string, at: number, length: number): Promise<Uint8Array | undefined> {
    const file = await this.#folder.open(name, 'r').catch(ignoreUnreadable);
    const read = () => file!.read(at, new Uint8Array(length)).catch(ignoreUnreadable);
    return file && withFile(file, read);
  }
}
