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
  /** The envelope IDs of each block, oldest first. */
  readonly #blocks = new Set<Uint8Array>();
  #envelopeIdCount = 0;

  /**
   * The table has room for one more block, since a new one is added before the oldest are removed.
   */
  constructor(bulk: BulkOperations, envelopeIdsMax: number, blockEnvelopesMax: number) {
    this.table = bulk.envelopeIdTable(envelopeIdsMax + blockEnvelopesMax);
    this.#envelopeIdsMax = envelopeIdsMax;
  }

  /**
   * Adds the newest block, after its envelope IDs were added to the table. Removes the oldest
   * blocks above the limit.
   */
  addNewest(envelopeIds: Uint8Array): void {
    this.#blocks.add(envelopeIds);
    this.#envelopeIdCount += envelopeIds.length / 32;
    for (const oldest of this.#blocks) {
      if (this.#envelopeIdCount <= this.#envelopeIdsMax) break;
      this.#remove(oldest);
    }
  }

  #remove(envelopeIds: Uint8Array): void {
    const count = envelopeIds.length / 32;
    this.table.remove(envelopeIds, 0, count);
    this.#blocks.delete(envelopeIds);
    this.#envelopeIdCount -= count;
  }

  clear(): void {
    for (const envelopeIds of this.#blocks) this.#remove(envelopeIds);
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
