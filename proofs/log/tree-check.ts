/**
 * Checks the stored tiles of a Merkle tree. Each is compared with its hash on the next level, up to the head,
 * because the tiles of another channel have valid checksums, too.
 */
import { equalBytes } from '../../ledger/protobuf.ts';
import type { LogIdentity } from '../chain-policy.ts';
import { hashBytes, rootOfHashes } from '../merkle.ts';
import { hashCountOf, type Tile, tileWidth } from '../tiles.ts';
import type { LogServices } from './services.ts';
import { StoredTree } from './stored-tree.ts';
import { DamagedTileError, TreeFiles } from './tree-files.ts';
import type { TreeState } from './tree-state.ts';

export function* fullTilesOf({ firstIndex, size }: TreeState): Generator<Tile<number>> {
  for (let level = 0; hashCountOf(level + 1, size) > 0; level++) {
    const [first, end] = [hashCountOf(level + 1, firstIndex), hashCountOf(level + 1, size)];
    for (let index = first; index < end; index++) yield { level, index, width: tileWidth };
  }
}

/** Rejects with a `DamagedTileError` if the tree has this full tile, and it is damaged. */
export async function checkTile(
  { crypto, treeHasher }: Pick<LogServices, 'crypto' | 'treeHasher'>,
  tree: StoredTree,
  tile: Tile<number>,
): Promise<undefined> {
  if (tree.findTile(tile) !== 'stored') return;
  const { level, index } = tile;
  const items = await tree.readItems(tile);
  const hash =
    level === 0 ? await treeHasher.hashEntryTiles(items) : rootOfHashes(crypto.sha256, items);
  const above = {
    level: level + 1,
    index: Math.floor(index / tileWidth),
    width: (index % tileWidth) + 1,
  };
  if (!equalBytes(hash, (await tree.readItems(above)).subarray(-hashBytes)))
    throw new DamagedTileError(`tile ${index} of level ${level} contradicts the level above`);
}

/** Why the tree of a stopped orderer is damaged; undefined if it is not. */
export async function checkStoppedTree(
  services: Pick<LogServices, 'home' | 'store' | 'crypto' | 'treeHasher'>,
  log: LogIdentity,
): Promise<string | undefined> {
  const { home, store, crypto } = services;
  const files = new TreeFiles(home);
  const state = await files.readHead();
  // A crash can leave an earlier head, or none. But blocks are pruned only when the head has them.
  if (state === undefined && store.oldest <= log.block && !(await files.hasHead()))
    return undefined;
  if (state === undefined) return 'its head is missing or damaged';
  if (!equalBytes(state.logHash, log.blockHash)) return 'its head is that of another log';
  if (state.height < store.oldest) return `it lacks the pruned blocks from ${state.height} on`;
  const tree = new StoredTree(files, crypto.sha256, state);
  try {
    for (const tile of fullTilesOf(state)) await checkTile(services, tree, tile);
    return undefined;
  } catch (error) {
    if (error instanceof DamagedTileError) return error.message;
    throw error;
  }
}
