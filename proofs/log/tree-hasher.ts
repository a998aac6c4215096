/**
 * The hashing that grows with the number of transactions. The addon does it on Node's pool of threads, so that
 * no channel waits for it. The reference does the same in TypeScript.
 */
import { attempt } from '../../base/attempt.ts';
import { splitBlockData } from '../../ledger/block.ts';
import { concat } from '../../ledger/protobuf.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { loadAddon } from '../../native/addon.ts';
import { encodeEntry } from '../entry.ts';
import { rootOfHashes, type Sha256 } from '../merkle.ts';
import { hashEntries } from '../tiles.ts';
import { tileBytesOf } from './tree-files.ts';

/** `data`: the encoded common.BlockData of a certified block. */
type BlockContent = {
  readonly block: BlockNumber;
  readonly timeMs: number;
  readonly data: Uint8Array;
};

export type TreeHasher = {
  /** The concatenated entries for all envelopes of these blocks. Their data may change once the call has returned. */
  makeEntries(blocks: readonly BlockContent[]): Promise<Uint8Array>;
  /** The concatenated roots of these full tiles of entries. */
  hashEntryTiles(tiles: Uint8Array): Promise<Uint8Array>;
};

/** The concatenated results of `hash` for each of these full tiles of a level. */
export function mapTiles(
  level: number,
  tiles: Uint8Array,
  hash: (tile: Uint8Array) => Uint8Array,
): Uint8Array {
  const roots: Uint8Array[] = [];
  for (let at = 0; at < tiles.length; at += tileBytesOf(level))
    roots.push(hash(tiles.subarray(at, at + tileBytesOf(level))));
  return concat(roots);
}

export function referenceHasher(sha256: Sha256): TreeHasher {
  const entriesOf = ({ data, ...block }: BlockContent): Uint8Array[] =>
    splitBlockData(data)!.map((envelope, index) =>
      encodeEntry({ ...block, index, envelopeHash: sha256(envelope) }),
    );
  return {
    makeEntries: async (blocks) => concat(blocks.flatMap(entriesOf)),
    hashEntryTiles: async (tiles) =>
      mapTiles(0, tiles, (tile) => rootOfHashes(sha256, hashEntries(sha256, tile))),
  };
}

type NativeHasher = Pick<TreeHasher, 'hashEntryTiles'> & {
  /** `numbers`: the number and the time of each block, as two words each with the higher one first. */
  makeEntries(numbers: Uint32Array, ...data: readonly Uint8Array[]): Promise<Uint8Array>;
};

const wordsOf = (number: number): number[] => [Math.floor(number / 2 ** 32), number >>> 0];

/** Undefined if the addon cannot be loaded. */
export function nativeHasher(): TreeHasher | undefined {
  const native = attempt(() => (loadAddon() as { readonly tree: NativeHasher }).tree);
  return (
    native && {
      makeEntries: (blocks) =>
        native.makeEntries(
          Uint32Array.from(
            blocks.flatMap(({ block, timeMs }) => [...wordsOf(block), ...wordsOf(timeMs)]),
          ),
          ...blocks.map(({ data }) => data),
        ),
      hashEntryTiles: native.hashEntryTiles,
    }
  );
}
