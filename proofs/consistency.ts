/**
 * Checks with a few tiles that a later checkpoint extends an earlier one.
 *
 * The tiles come from an orderer that may lie. They give the path of the last leaf of the earlier size. If
 * that path leads to the later root, then the leaf and its left siblings are true, and they alone give
 * the root that the log has at the earlier size. So false tiles are never taken for a replaced history.
 */
import type { Crypto } from '../ledger/crypto-interface.ts';
import { equalBytes } from '../ledger/protobuf.ts';
import type { BlockNumber } from '../ledger/types.ts';
import type { Checkpoint } from './checkpoint.ts';
import { parseEntry } from './entry.ts';
import { leafHash, rootOfInclusion } from './merkle.ts';
import {
  entryInBundle,
  rootsOfTiles,
  servedBytesOf,
  type Tile,
  TiledTree,
  tileAt,
  tileWidth,
} from './tiles.ts';

export type Consistency =
  | { readonly kind: 'consistent' }
  /** The logs differ in this block of the later one, or in an earlier block. */
  | { readonly kind: 'replaced'; readonly block: BlockNumber }
  /** The tiles do not belong to the later checkpoint, so nothing is known. */
  | { readonly kind: 'false-tiles' };

/**
 * The checkpoints are verified and have one origin, and `earlier` has a size from 1 to that of `later`.
 * `readTile` returns a tile of the later log as it is served.
 */
export async function checkConsistency(
  { sha256 }: Pick<Crypto, 'sha256'>,
  earlier: Checkpoint,
  later: Checkpoint,
  readTile: (tile: Tile) => Promise<Uint8Array>,
): Promise<Consistency> {
  if (earlier.size === later.size && equalBytes(earlier.root, later.root))
    return { kind: 'consistent' };
  /** A tile of another length is replaced by zeros, which lead to no signed root. */
  const read = async (tile: Tile): Promise<Uint8Array> => {
    const bytes = await readTile(tile);
    return bytes.length === servedBytesOf(tile) ? bytes : new Uint8Array(servedBytesOf(tile));
  };
  const index = earlier.size - 1;
  const inclusion = await new TiledTree(sha256, later.size, rootsOfTiles(sha256, read)).inclusion(
    index,
  );
  const leadsTo = ({ size, root }: Checkpoint): boolean =>
    equalBytes(rootOfInclusion(sha256, inclusion, size)!, root);
  if (!leadsTo(later)) return { kind: 'false-tiles' };
  if (leadsTo(earlier)) return { kind: 'consistent' };
  const bundle = await read({ ...tileAt(0, index, later.size), level: 'entries' });
  const entry = entryInBundle(bundle, index % tileWidth);
  if (!equalBytes(leafHash(sha256, entry), inclusion.leaf)) return { kind: 'false-tiles' };
  return { kind: 'replaced', block: parseEntry(entry).block };
}
