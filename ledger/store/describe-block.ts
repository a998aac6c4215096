/** Derives from the bytes of a block what the database stores about it. */
import { oncePerObject } from '../../base/per-object.ts';
import { parseRawDataBlock } from '../block.ts';
import { type BlockRecord, readSignedValue } from '../block-record.ts';
import { findCreators } from '../bulk/block-creators.ts';
import { type Creator, describeCreator } from '../creator.ts';
import type { Crypto } from '../crypto-interface.ts';
import { encodeText, listOf, unlisted } from './record-keys.ts';
import { type Entry, headerHashOf } from './segment-entry.ts';

export type BlockDescription = {
  readonly record: BlockRecord;
  readonly isConfig: boolean;
  /** The lists of creators in which the block must stand. */
  readonly lists: readonly string[];
};

/**
 * A creator costs a key in LevelDB, and a new one the parsing of its public key: much more than
 * ordering an envelope. A block with more creators than this is a candidate in every search instead.
 */
export const listedCreatorsMax = 128;
/** Longer names would make long keys. Their blocks are not listed either. */
const mspIdBytesMax = 256;

/** The blocks that a reader asked for before they were written, by their summaries. */
const described = new WeakMap<Uint8Array, BlockDescription>();

/**
 * Like `describeBlock`, for a block that is still in memory. The result is kept for later calls, and has
 * no views of the block, whose memory is reused.
 */
export function describeUnwritten(
  crypto: Crypto,
  entry: Entry,
  timeMsMin: number,
): BlockDescription {
  const known = described.get(entry.summary);
  if (known !== undefined) return known;
  const description = describeBlock(crypto, entry, timeMsMin);
  const {
    header: { number, previousHash, dataHash },
    metadata,
  } = description.record;
  Object.assign(description.record, {
    header: { number, previousHash: previousHash.slice(), dataHash: dataHash.slice() },
    metadata: metadata.map((slot) => slot.slice()),
  });
  described.set(entry.summary, description);
  return description;
}

/** `timeMsMin`: the ledger time of the block before. */
export function describeBlock(crypto: Crypto, entry: Entry, timeMsMin: number): BlockDescription {
  const { number, bytes, summary } = entry;
  const known = described.get(summary);
  if (known !== undefined) return known;
  const block = parseRawDataBlock(bytes);
  if (block === undefined) throw new Error(`block ${number} is malformed`);
  const { header, metadata } = block;
  const signed = readSignedValue(metadata);
  const { count, creators } = findCreators(block.data, listedCreatorsMax);
  const hash = encodeText(headerHashOf(entry), 'hex');
  const timeMs = Math.max(timeMsMin, signed.timeMs);
  return {
    record: { number, hash, header, metadata, timeMs, count, size: bytes.length },
    isConfig: signed.lastConfig === number,
    lists: creators === undefined ? [unlisted] : listsOfAll(crypto, creators),
  };
}

function listsOfAll({ sha256 }: Crypto, creators: readonly Uint8Array[]): readonly string[] {
  const lists = creators.map((creator) => listsOf(describeCreator(sha256, creator)));
  return lists.length === 1 ? lists[0]! : [...new Set(lists.flat())];
}

/** Computed once for each creator that `describeCreator` remembers. */
const listsOf = oncePerObject(({ fingerprint, mspId }: Creator): readonly string[] => {
  const isListed = Buffer.byteLength(mspId) <= mspIdBytesMax;
  return [listOf({ fingerprint }), isListed ? listOf({ mspId }) : unlisted];
});
