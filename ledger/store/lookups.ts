/**
 * Finds blocks by hash, time and creator, and transactions by envelope ID. The database answers for the
 * blocks that are written, and the blocks in memory are examined one by one.
 */
import { parseBlock } from '../block.ts';
import type { BlockRecord } from '../block-record.ts';
import { computeEnvelopeId } from '../envelope.ts';
import { equalBytes } from '../protobuf.ts';
import type { BlockReader, Lookups } from '../store-interface.ts';
import { type BlockNumber, unknownIndex } from '../types.ts';
import type { ChainStore, ChainStoreDependencies } from './chain-store.ts';
import { type BlockDescription, describeUnwritten } from './describe-block.ts';
import { isStored } from './pruning-marks.ts';
import { listOf, unlisted } from './record-keys.ts';
import { matchingIndexes, shortIdsOf } from './segment-entry.ts';

export function createLookups(
  { crypto, chain, index: transactions }: ChainStoreDependencies,
  store: ChainStore,
  reader: BlockReader,
): Lookups {
  /** The last result of `listUnwritten`, which only grows until the next write. */
  let described: BlockDescription[] = [];

  /** The blocks that follow those in the database. */
  function listUnwritten(): readonly BlockDescription[] {
    const first = Math.max(chain.end.height, store.durableHeight);
    if (described[0]?.record.number !== first) described = [];
    for (let number = first + described.length; number < store.height; number++) {
      const { timeMs } = described.at(-1)?.record ?? chain.end;
      described.push(describeUnwritten(crypto, store.waiting.get(number)!, timeMs));
    }
    return described;
  }

  /**
   * A short ID has only 8 bytes, so the envelope itself is compared. If it cannot be read, the result
   * is true: the transaction may be there.
   */
  async function isTransactionAt(
    envelopeId: Uint8Array,
    number: BlockNumber,
    index: number,
  ): Promise<boolean> {
    const isAt = (bytes: Uint8Array | undefined): boolean => {
      const envelope = bytes && parseBlock(bytes)?.data[index];
      return !!envelope && equalBytes(computeEnvelopeId(crypto.sha256, envelope), envelopeId);
    };
    const unverified =
      store.fromMemory(number) ?? (await chain.entries(number, number + 1))[0]?.bytes;
    if (isAt(unverified)) return true;
    // Rare: another ID with the same first bytes, or a damaged block. Only an intact block can
    // prove the transaction absent.
    const found = await reader.block(number);
    return found.kind !== 'block' || isAt(found.bytes);
  }

  return {
    async records(from, countMax) {
      const [to, { height }] = [from + countMax, chain.end];
      const unwritten = (to > height ? listUnwritten() : [])
        .filter(({ record }) => record.number >= from && record.number < to)
        .map(({ record }) => record);
      const written =
        from < Math.min(to, height) ? await chain.records(from, Math.min(to, height)) : [];
      const end = written.findIndex((record, i) => !record || !isStored(chain.range, from + i));
      if (end < 0) return [...(written as BlockRecord[]), ...unwritten];
      await reader.block(from + end); // reports the damage
      return written.slice(0, end) as BlockRecord[];
    },

    async numberOf(hash) {
      const unwritten = listUnwritten().find(({ record }) => record.hash === hash);
      if (unwritten !== undefined) return unwritten.record.number;
      const number = await chain.numberOf(hash);
      // An interrupted pruning may have stored blocks beyond the end of the chain.
      const isInChain = number !== undefined && number < chain.end.height;
      return isInChain && isStored(chain.range, number) ? number : undefined;
    },

    /** A binary search: the ledger time never falls. */
    async findBlockByTime(timeMs) {
      let [from, to] = [chain.range.oldest, chain.end.height];
      if (from === to || timeMs > chain.end.timeMs)
        return listUnwritten().find(({ record }) => record.timeMs >= timeMs)?.record.number;
      const end = to;
      while (from < to) {
        const middle = Math.floor((from + to) / 2);
        // A lost block has no known time. The next record stands for it, so that it is not skipped.
        let record: BlockRecord | undefined;
        for (let number = middle; record === undefined && number < to; number += 1)
          [record] = await chain.records(number, number + 1);
        if (record !== undefined && record.timeMs < timeMs) from = record.number + 1;
        else to = middle;
      }
      return from < end ? Math.max(from, chain.range.oldest) : undefined;
    },

    async findBlocksByCreator(name, from, countMax) {
      const [wanted, first] = [[listOf(name), unlisted], Math.max(from, chain.range.oldest)];
      const unwritten = listUnwritten()
        .filter(
          ({ record, lists }) =>
            record.number >= first && wanted.some((list) => lists.includes(list)),
        )
        .map(({ record }) => record.number);
      const written = await chain.listedBlocks(wanted, first, countMax);
      return [...new Set([...written, ...unwritten])].sort((a, b) => a - b).slice(0, countMax);
    },

    /** The index names candidates; their short IDs and the envelopes themselves decide. */
    async transaction(envelopeId, from = 0, to = Number.POSITIVE_INFINITY) {
      for (const block of await transactions.find(envelopeId)) {
        if (block < from || block >= to) continue;
        const waiting = store.waiting.get(block);
        const [shortIds] = waiting
          ? [shortIdsOf(waiting.summary)]
          : await chain.shortIds(block, block + 1);
        if (shortIds === undefined) {
          // The read reports the damage. A block that was pruned meanwhile has no transactions.
          if ((await reader.block(block)).kind === 'pruned') continue;
          return { block, index: unknownIndex };
        }
        for (const index of matchingIndexes(shortIds, envelopeId))
          if (await isTransactionAt(envelopeId, block, index)) return { block, index };
      }
      return undefined;
    },

    unindexedBlocks: () => transactions.missingBlocks,
    mayHave: transactions.mayHave.bind(transactions),
  };
}
