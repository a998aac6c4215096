/**
 * The duplicate window: the IDs of the envelopes in the newest blocks (protocol.md §4). They are
 * not ordered again, whichever orderers a client sends them to. The window covers whole blocks, as
 * many as have at most `envelopeIdsMax` envelopes together, a setting of the channel. It is a
 * function of the chain, and is rebuilt from the ledger after a start.
 */
import { readEnvelopeIds } from '../../ledger/bulk/block-data-reader.ts';
import type { BulkOperations, EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { BlockDataReader } from '../../ledger/crypto-interface.ts';
import type { Store } from '../../ledger/store/store.ts';

/** The IDs of a block's envelopes, 32 bytes each. */
export type BlockEnvelopeIds = { readonly number: number; readonly envelopeIds: Uint8Array };

export class DuplicateWindow {
  readonly table: EnvelopeIdTable;
  readonly #envelopeIdsMax: number;
  /**
   * The envelope IDs in the table, in the order of the chain. An array for each block would keep the
   * garbage collector busy.
   */
  readonly #ring: Uint8Array;
  /** By position in the ring: the number of envelopes of the block that begins there. */
  readonly #blockCounts: Uint32Array;
  /** Position of the oldest ID. */
  #oldest = 0;
  #count = 0;
  #blockCount = 0;

  /**
   * The table has room for one more block, since a new one is added before the oldest are removed.
   */
  constructor(bulk: BulkOperations, envelopeIdsMax: number, blockEnvelopesMax: number) {
    this.table = bulk.envelopeIdTable(envelopeIdsMax + blockEnvelopesMax);
    this.#envelopeIdsMax = envelopeIdsMax;
    // Not cleared, so that their pages use no memory in an idle channel.
    this.#ring = new Uint8Array(Buffer.allocUnsafeSlow(32 * envelopeIdsMax).buffer);
    this.#blockCounts = new Uint32Array(Buffer.allocUnsafeSlow(4 * envelopeIdsMax).buffer);
  }

  /**
   * Adds the newest block, after its envelope IDs were added to the table. Removes the oldest
   * blocks above the limit.
   */
  addNewest(envelopeIds: Uint8Array): void {
    const max = this.#envelopeIdsMax;
    const count = envelopeIds.length / 32;
    if (count === 0) return;
    if (count > max) {
      // Earlier versions accepted settings with such blocks.
      this.clear();
      this.table.remove(envelopeIds, 0, count);
      return;
    }
    while (this.#count + count > max) this.#removeOldestBlock();
    const at = (this.#oldest + this.#count) % max;
    const untilEnd = Math.min(count, max - at);
    if (untilEnd === count) this.#ring.set(envelopeIds, 32 * at);
    else {
      this.#ring.set(envelopeIds.subarray(0, 32 * untilEnd), 32 * at);
      this.#ring.set(envelopeIds.subarray(32 * untilEnd));
    }
    this.#blockCounts[at] = count;
    this.#count += count;
    this.#blockCount++;
  }

  /** The window covers this many of the newest blocks. */
  get blockCount(): number {
    return this.#blockCount;
  }

  #removeOldestBlock(): void {
    const max = this.#envelopeIdsMax;
    const count = this.#blockCounts[this.#oldest] as number;
    const untilEnd = Math.min(count, max - this.#oldest);
    this.table.remove(this.#ring, this.#oldest, untilEnd);
    if (untilEnd < count) this.table.remove(this.#ring, 0, count - untilEnd);
    this.#oldest = (this.#oldest + count) % max;
    this.#count -= count;
    this.#blockCount--;
  }

  clear(): void {
    while (this.#count > 0) this.#removeOldestBlock();
  }

  /** Adds the blocks that follow, in ascending order. */
  addBlocks(blocks: readonly BlockEnvelopeIds[]): void {
    for (const { number, envelopeIds } of blocks) {
      this.table.add(envelopeIds, 0, envelopeIds.length / 32, number, 0);
      this.addNewest(envelopeIds);
    }
  }
}

/**
 * Reads from the ledger the newest blocks in [from, to) that have at most `max` envelopes together.
 * Returns them in ascending order. Waits for the repair of damaged blocks. Undefined if some
 * were pruned.
 */
export async function readNewestEnvelopeIds(
  { from, to, max }: { readonly from: number; readonly to: number; readonly max: number },
  store: Store,
  reader: BlockDataReader,
  waitForRepair: (number: number) => Promise<void>,
): Promise<BlockEnvelopeIds[] | undefined> {
  const newest: BlockEnvelopeIds[] = [];
  let count = 0;
  for (let number = to - 1; number >= Math.max(1, from); number--) {
    let found = await store.block(number);
    while (found.kind !== 'block') {
      if (found.kind === 'pruned') return undefined;
      await waitForRepair(number);
      found = await store.block(number);
    }
    const envelopeIds = readEnvelopeIds(reader, found.bytes);
    count += envelopeIds.length / 32;
    if (count > max) break;
    newest.push({ number, envelopeIds });
  }
  return newest.reverse();
}
