/**
 * The duplicate window: the IDs of the envelopes in the newest blocks (protocol.md §4). They are
 * not ordered again, whichever orderers a client sends them to. The window covers whole blocks, as
 * many as have at most `envelopeIdsMax` envelopes together, a setting of the channel. It is a
 * function of the chain, and is rebuilt from the ledger and the summary after a start.
 */
import { toHex } from '../../base/text.ts';
import { readEnvelopeIds } from '../../ledger/bulk/block-data-reader.ts';
import type { BulkOperations, EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { Store } from '../../ledger/store-interface.ts';
import { ByteWriter, readU32 } from '../encoding/bytes.ts';
import type { RememberedIds, Services } from '../services/services.ts';

/** The IDs of a block's envelopes, 32 bytes each. */
export type BlockEnvelopeIds = { readonly number: number; readonly envelopeIds: Uint8Array };

const envelopeIdAt = (envelopeIds: Uint8Array, row: number): Uint8Array =>
  envelopeIds.subarray(32 * row, 32 * (row + 1));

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
  /**
   * By envelope ID in hex: how many further copies of it the window covers. A chain can have such copies if
   * its window was once smaller, or if Fabric's Raft orderers have written it. The ID must stay in the table
   * until its last copy leaves, or an orderer that has restarted would assemble other blocks than this one.
   */
  readonly #repeats = new Map<string, number>();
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
      this.#remove(envelopeIds, 0, count);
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
    const count = this.#blockCounts[this.#oldest]!;
    const untilEnd = Math.min(count, max - this.#oldest);
    this.#remove(this.#ring, this.#oldest, untilEnd);
    if (untilEnd < count) this.#remove(this.#ring, 0, count - untilEnd);
    this.#oldest = (this.#oldest + count) % max;
    this.#count -= count;
    this.#blockCount--;
  }

  #remove(envelopeIds: Uint8Array, from: number, count: number): void {
    if (this.#repeats.size === 0) {
      this.table.remove(envelopeIds, from, count);
      return;
    }
    for (let row = from; row < from + count; row++) {
      const key = toHex(envelopeIdAt(envelopeIds, row));
      const copies = this.#repeats.get(key);
      if (copies === undefined) this.table.remove(envelopeIds, row, 1);
      else if (copies === 1) this.#repeats.delete(key);
      else this.#repeats.set(key, copies - 1);
    }
  }

  clear(): void {
    while (this.#count > 0) this.#removeOldestBlock();
  }

  /** Adds the blocks that follow, in ascending order. */
  addBlocks(blocks: Iterable<BlockEnvelopeIds>): void {
    for (const { number, envelopeIds } of blocks) {
      const count = envelopeIds.length / 32;
      const addedCount = this.table.add(envelopeIds, 0, count, number, 0);
      if (addedCount < count) this.#countRepeats(number, envelopeIds);
      this.addNewest(envelopeIds);
    }
  }

  /** The table has kept the earlier place of each ID that this block repeats. */
  #countRepeats(number: number, envelopeIds: Uint8Array): void {
    for (let row = 0; row < envelopeIds.length / 32; row++) {
      const envelopeId = envelopeIdAt(envelopeIds, row);
      const { high, low } = this.table.find(envelopeId)!;
      if (high === number && low === row) continue;
      const key = toHex(envelopeId);
      this.#repeats.set(key, (this.#repeats.get(key) ?? 0) + 1);
    }
  }
}

/** One read takes at most this many blocks, and about this many bytes. */
const readMax = { blocks: 1_024, bytes: 8 << 20 } as const;
const task = 'reading the newest transactions';

/** The newest blocks in [from, to) that have at most `max` envelopes together, and at least those from `horizon` on. */
type NewestBlocks = {
  readonly from: number;
  readonly to: number;
  readonly max: number;
  readonly horizon?: number;
};

/**
 * Reads the IDs of these blocks from the summary, or else from the ledger. Returns them in ascending order. Waits for the
 * repair of damaged blocks. Undefined if some were pruned.
 */
export async function readNewestEnvelopeIds(
  { from, to, max, horizon = to }: NewestBlocks,
  {
    store,
    bulk,
    summaries,
    onProgress,
  }: Pick<Services, 'store' | 'bulk' | 'summaries' | 'onProgress'>,
  waitForRepair: (number: number) => Promise<void>,
): Promise<(Iterable<BlockEnvelopeIds> & { readonly first: number }) | undefined> {
  // The IDs of each block and their length, the newest first. A window can have millions of blocks, and an object for each
  // would exhaust the heap.
  const packed = new ByteWriter();
  const first = Math.max(1, from);
  let blockCount = 0;
  let count = 0;
  let wanted = 1;
  /** False if this block, which precedes those so far, is too old. */
  function add(envelopeIds: Uint8Array): boolean {
    const number = to - 1 - blockCount;
    count += envelopeIds.length / 32;
    if (count > max && number < horizon) return false;
    packed.raw(envelopeIds).u32(envelopeIds.length);
    blockCount++;
    return true;
  }
  function* unpack(): Generator<BlockEnvelopeIds> {
    const bytes = packed.finish();
    for (let number = to - blockCount, end = bytes.length - 4; number < to; number++) {
      const start = end - readU32(bytes, end);
      yield { number, envelopeIds: bytes.subarray(start, end) };
      end = start - 4;
    }
  }
  try {
    for (let end = to; end > first; end = to - blockCount) {
      // A summary above `to` has forgotten some of these blocks.
      const { current } = summaries;
      const summary = current && current.height <= to ? current : undefined;
      if (summary !== undefined && end <= summary.height) {
        while (end > Math.max(first, summary.first) && add(summary.envelopeIdsOf(end - 1))) end--;
        break;
      }
      const blocks = await readLastBlocks(
        store,
        Math.max(first, end - wanted, summary?.height ?? 0),
        end,
      );
      if (blocks === undefined && summaries.current === current) return undefined;
      if (blocks?.length === 0) await waitForRepair(end - 1);
      if (!blocks?.length) continue;
      if (!blocks.toReversed().every((block) => add(readEnvelopeIds(bulk, block)))) break;
      // The blocks so far show how many more the window covers, and how many of them fit into a read.
      const missing = Math.max(1, Math.ceil(((max + 1 - count) * blockCount) / Math.max(1, count)));
      const bytes = blocks.reduce((sum, { length }) => sum + length, 0);
      const fitting = Math.ceil((readMax.bytes * blocks.length) / bytes);
      wanted = Math.min(missing, fitting, 2 * blocks.length, readMax.blocks);
      onProgress?.(task, blockCount, Math.min(to - first, blockCount + missing));
    }
    return { first: to - blockCount, [Symbol.iterator]: unpack };
  } finally {
    onProgress?.(task, blockCount, blockCount);
  }
}

/**
 * The blocks [from, to), or only the last of them if they are too large for one read, or if one is damaged or pruned: the
 * earlier ones may not be needed. Empty if the last one is damaged, and undefined if it was pruned.
 */
async function readLastBlocks(
  store: Store,
  from: number,
  to: number,
): Promise<readonly Uint8Array[] | undefined> {
  if (to - from > 1) {
    const blocks = await store.blocks(from, to - from, 2 * readMax.bytes);
    if (blocks.length === to - from) return blocks;
  }
  const found = await store.block(to - 1);
  if (found.kind === 'pruned') return undefined;
  return found.kind === 'block' ? [found.bytes] : [];
}

/** The IDs of a summary from a block on → their newest places. */
export function indexSummary(
  bulk: BulkOperations,
  summary: RememberedIds,
  from: number,
): EnvelopeIdTable {
  const blocks: BlockEnvelopeIds[] = [];
  for (let number = summary.height - 1; number >= Math.max(from, summary.first); number--)
    blocks.push({ number, envelopeIds: summary.envelopeIdsOf(number) });
  const table = bulk.envelopeIdTable(
    blocks.reduce((sum, { envelopeIds }) => sum + envelopeIds.length / 32, 1),
  );
  for (const { number, envelopeIds } of blocks)
    table.add(envelopeIds, 0, envelopeIds.length / 32, number, 0);
  return table;
}

const recordsPerRead = 256;

/** The newest block that the duplicate window at this height does not cover. Undefined if the ledger has none. */
export async function findBlockBeforeWindow(
  store: Store,
  height: number,
  duplicateWindow: number,
): Promise<number | undefined> {
  let envelopes = 0;
  for (let to = height; to > store.oldest; to -= recordsPerRead) {
    const from = Math.max(store.oldest, to - recordsPerRead);
    const records = await store.records(from, to - from);
    for (let number = to - 1; number >= from; number--) {
      envelopes += records[number - from]?.count ?? 0;
      if (envelopes > duplicateWindow) return number;
    }
  }
  return undefined;
}
