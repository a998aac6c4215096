/**
 * Finds the blocks that gateways of the coordination service need, by the rules of `ledger/coordination/kept-blocks.ts`.
 *
 * Nothing is verified here, because a writer's false snapshot cannot be told from a true one without the tree. But only
 * the bytes that were really written as snapshots can keep blocks beyond the limit of the disk (`selectForDiskLimit`).
 */

import { parseBlock } from '../../ledger/block.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { bundlePrefix, parseBundle, parseSnapshotPiece } from '../../ledger/coordination/bundle.ts';
import {
  exemptBytesOf,
  recentBytesOf,
  snapshotDistanceBytesMax,
} from '../../ledger/coordination/kept-blocks.ts';
import { headerViews, parseEnvelope } from '../../ledger/envelope.ts';
import type { PruningPoint, Store } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';

const blocksPerRead = 256;
const bytesPerRead = 1 << 20;

function bundlesIn(block: Uint8Array) {
  if (!Buffer.from(block.buffer, block.byteOffset, block.length).includes(bundlePrefix)) return [];
  return parseBlock(block)!.data.flatMap((bytes) => {
    const envelope = parseEnvelope(bytes);
    const headers = envelope && headerViews(envelope.payload);
    return (headers && parseBundle(headers.data)) ?? [];
  });
}

type Bundles = ReturnType<typeof bundlesIn>;

const piecesIn = (bundles: Bundles) =>
  bundles
    .flatMap(({ operations }) => operations.map(parseSnapshotPiece))
    .filter((piece) => piece !== undefined);

/** Reads the blocks from this one on, and returns the height up to which it has read. */
async function readBundles(
  store: Store,
  from: BlockNumber,
  onBundles: (number: BlockNumber, bundles: Bundles) => void,
): Promise<number> {
  let next = from;
  for (const { height } = store; next < height;) {
    const blocks = await store.blocks(next, blocksPerRead, bytesPerRead);
    for (const [index, block] of blocks.entries()) onBundles(next + index, bundlesIn(block));
    // A damaged block is passed over.
    next += Math.max(1, blocks.length);
  }
  return next;
}

export class GatewayBlocks {
  readonly #store: Store;
  /** The blocks below this one have been read. */
  #scannedHeight = 0;
  /** At this height, the duplicate window had no bundle. So gateways need no earlier block. */
  #unusedHeight = 0;
  #newestBundleBlock = -1;
  /** The block that announced the newest complete snapshot; 0 if none is known. */
  #newestSnapshotBlock = 0;
  /** For each block with pieces, ascending: the block that announced the earliest of their snapshots. */
  #pieces: { readonly block: BlockNumber; readonly snapshotBlock: BlockNumber }[] = [];
  /** The bytes in the pieces of each block that has any, from the oldest block up to `#countedHeight`. */
  readonly #pieceBytes = new Map<BlockNumber, number>();
  #countedHeight = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** The last of these points before which gateways need no block. `firstRemembered`: where the duplicate window begins. */
  async selectOldest(
    points: readonly PruningPoint[],
    firstRemembered: BlockNumber,
    settings: ChannelSettings,
  ): Promise<BlockNumber | undefined> {
    const last = points.at(-1);
    if (last === undefined || last.number <= this.#unusedHeight) return last?.number;
    if (last.number <= firstRemembered && last.bytes >= snapshotDistanceBytesMax)
      return last.number;
    await this.#scan(firstRemembered);
    if (this.#newestBundleBlock < firstRemembered) {
      this.#unusedHeight = this.#scannedHeight;
      return last.number;
    }
    const beforeRecent = (await this.#store.pruningPoints()).findLast(
      ({ number, bytes }) =>
        number <= this.#newestSnapshotBlock && bytes >= recentBytesOf(settings),
    );
    const firstRecent = Math.max(firstRemembered, beforeRecent?.number ?? 0);
    const firstNeeded = this.#pieces.reduce(
      (first, { block, snapshotBlock }) =>
        block >= firstRecent && snapshotBlock >= this.#store.oldest
          ? Math.min(first, snapshotBlock)
          : first,
      firstRecent,
    );
    return points.findLast(
      ({ number, bytes }) =>
        number <= firstNeeded || (number <= firstRecent && bytes >= snapshotDistanceBytesMax),
    )?.number;
  }

  /** The last of these points up to which the limit of a disk may delete blocks, although gateways ask for them. */
  async selectForDiskLimit(
    points: readonly PruningPoint[],
    settings: ChannelSettings,
  ): Promise<BlockNumber | undefined> {
    const store = this.#store;
    if ((points[0]?.bytes ?? 0) < exemptBytesOf(settings, 0)) return undefined;
    const from = Math.max(this.#countedHeight, store.oldest);
    this.#countedHeight = await readBundles(store, from, (number, bundles) => {
      const bytes = piecesIn(bundles).reduce((sum, piece) => sum + piece.bytes.length, 0);
      if (bytes > 0) this.#pieceBytes.set(number, bytes);
    });
    let pieceBytes = 0;
    for (const [number, bytes] of this.#pieceBytes) {
      if (number < store.oldest) this.#pieceBytes.delete(number);
      else pieceBytes += bytes;
    }
    return points.findLast(({ bytes }) => bytes >= exemptBytesOf(settings, pieceBytes))?.number;
  }

  /** Reads the blocks from this one on, each only once. */
  async #scan(from: BlockNumber): Promise<void> {
    const store = this.#store;
    const first = Math.max(from, store.oldest);
    this.#pieces = this.#pieces.filter(({ block }) => block >= first);
    const next = Math.max(this.#scannedHeight, first);
    this.#scannedHeight = await readBundles(store, next, (number, bundles) =>
      this.#read(number, bundles),
    );
  }

  #read(number: BlockNumber, bundles: Bundles): void {
    if (bundles.length > 0) this.#newestBundleBlock = number;
    let earliest = number;
    for (const piece of piecesIn(bundles)) {
      const snapshotBlock = piece.height - 1;
      if (!(snapshotBlock >= this.#store.oldest && snapshotBlock < number)) continue;
      earliest = Math.min(earliest, snapshotBlock);
      if (piece.digest.length > 0)
        this.#newestSnapshotBlock = Math.max(this.#newestSnapshotBlock, snapshotBlock);
    }
    if (earliest < number) this.#pieces.push({ block: number, snapshotBlock: earliest });
  }
}
