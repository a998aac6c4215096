/**
 * Finds the blocks that gateways of the coordination service need, by the rules of `coordination/chain/kept-blocks.ts`.
 *
 * Nothing is verified here, because a false piece gains its writer nothing: whoever may write can already push a
 * snapshot out of the duplicate window, and fill the disk with that window.
 */
import { recentBytesOf, snapshotDistanceBytesMax } from '../../coordination/chain/kept-blocks.ts';
import { parseBundle, parseSnapshotOperation } from '../../coordination/state/operations.ts';
import { parseBlock } from '../../ledger/block.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { headerViews, parseEnvelope } from '../../ledger/envelope.ts';
import type { PruningPoint, Store } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';

const blocksPerRead = 256;
const bytesPerRead = 1 << 20;
/** Each bundle begins with this. */
const bundlePrefix = Buffer.from('VZK1');

function bundlesIn(block: Uint8Array) {
  if (!Buffer.from(block.buffer, block.byteOffset, block.length).includes(bundlePrefix)) return [];
  return parseBlock(block)!.data.flatMap((bytes) => {
    const envelope = parseEnvelope(bytes);
    const headers = envelope && headerViews(envelope.payload);
    return (headers && parseBundle(headers.data)) ?? [];
  });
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

  /** Reads the blocks from this one on, each only once. */
  async #scan(from: BlockNumber): Promise<void> {
    const store = this.#store;
    const first = Math.max(from, store.oldest);
    this.#pieces = this.#pieces.filter(({ block }) => block >= first);
    this.#scannedHeight = Math.max(this.#scannedHeight, first);
    for (const { height } = store; this.#scannedHeight < height; ) {
      const blocks = await store.blocks(this.#scannedHeight, blocksPerRead, bytesPerRead);
      for (const [index, block] of blocks.entries()) this.#read(this.#scannedHeight + index, block);
      // A damaged block is passed over.
      this.#scannedHeight += Math.max(1, blocks.length);
    }
  }

  #read(number: BlockNumber, block: Uint8Array): void {
    let earliest = number;
    for (const { operations } of bundlesIn(block)) {
      this.#newestBundleBlock = number;
      for (const piece of operations.map(parseSnapshotOperation)) {
        if (piece?.kind !== 'snapshotPiece') continue;
        const snapshotBlock = piece.height - 1;
        if (!(snapshotBlock >= this.#store.oldest && snapshotBlock < number)) continue;
        earliest = Math.min(earliest, snapshotBlock);
        if (piece.digest.length > 0)
          this.#newestSnapshotBlock = Math.max(this.#newestSnapshotBlock, snapshotBlock);
      }
    }
    if (earliest < number) this.#pieces.push({ block: number, snapshotBlock: earliest });
  }
}
