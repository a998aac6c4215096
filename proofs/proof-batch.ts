/**
 * The proofs of many transactions under one checkpoint, as an orderer sends them to a client. Their paths overlap, so the
 * batch has only the hashes that do not follow from its entries. It is a list of items, each preceded by its length:
 *
 *     the checkpoint · those hashes, from left to right · headers · one item for each transaction that was asked for
 *
 * The headers are those of the transactions' blocks, as a JSON array, or empty unless they were asked for. No proof rests on them.
 * The item of a transaction is the index of its entry (u64, big-endian), the entry, and the envelope unless that was left
 * out. It is empty if the orderer does not know the transaction, and one zero byte if this batch does not prove it.
 */
import { encodeList, splitList } from '../ledger/envelope.ts';
import { concat, empty, equalBytes, fromUtf8, toUtf8 } from '../ledger/protobuf.ts';
import { Rejection } from '../ledger/verify/rejection.ts';
import type { Checkpoint } from './checkpoint.ts';
import { encodeU64, entryBytes } from './entry.ts';
import { hashBytes, joinLeaves, leafHash, type Sha256 } from './merkle.ts';
import { InvalidText } from './text-format.ts';

/** Their IDs fit into a URL that proxies accept. */
export const batchProofsMax = 100;
/** Of all envelopes in a batch. */
export const batchEnvelopeBytesMax = 2 << 20;

export type BatchEntry = {
  readonly index: number;
  readonly entry: Uint8Array;
  readonly envelope: Uint8Array;
};

/** `checkpoint` and `hashes` are empty if no item is an entry. */
export type ProofBatch = {
  readonly checkpoint: string;
  readonly hashes: Uint8Array;
  readonly headers: string;
  readonly items: readonly (BatchEntry | 'unknown' | 'unproved')[];
};

const indexBytes = 8;
const unproved = Uint8Array.of(0);

export function encodeBatch({ checkpoint, hashes, headers, items }: ProofBatch): Uint8Array {
  const encoded = items.map((item) => {
    if (typeof item === 'string') return item === 'unknown' ? empty : unproved;
    return concat([encodeU64(item.index), item.entry, item.envelope]);
  });
  return encodeList([toUtf8(checkpoint), hashes, toUtf8(headers), ...encoded]);
}

/** Verifies nothing. `count`: how many transactions were asked for. Throws an `InvalidText`. */
export function parseBatch(bytes: Uint8Array, count: number): ProofBatch {
  const [checkpoint, hashes, headers, ...items] = splitList(bytes, count + 3) ?? [];
  if (!hashes || !headers || hashes.length % hashBytes !== 0 || items.length !== count)
    throw new InvalidText(`the response is not a batch of ${count} proofs`);
  return {
    checkpoint: fromUtf8(checkpoint!),
    hashes,
    headers: fromUtf8(headers),
    items: items.map(parseItem),
  };
}

function parseItem(item: Uint8Array): ProofBatch['items'][number] {
  if (item.length === 0) return 'unknown';
  if (equalBytes(item, unproved)) return 'unproved';
  const end = indexBytes + entryBytes;
  if (item.length < end) throw new InvalidText('an entry of the batch is cut off');
  const index = Number(new DataView(item.buffer, item.byteOffset).getBigUint64(0));
  return { index, entry: item.subarray(indexBytes, end), envelope: item.subarray(end) };
}

/**
 * The path of each entry, in the order of `entries`. Throws a `Rejection` unless they all belong to this checkpoint. It
 * verifies neither who has signed that, nor the envelopes.
 */
export function openBatch(
  sha256: Sha256,
  entries: readonly Pick<BatchEntry, 'index' | 'entry'>[],
  hashes: Uint8Array,
  { size, root }: Pick<Checkpoint, 'size' | 'root'>,
): Uint8Array[][] {
  const leaves = entries.map(({ index, entry }) => ({ index, leaf: leafHash(sha256, entry) }));
  const joined = joinLeaves(sha256, size, leaves, hashes);
  if (joined !== undefined && equalBytes(joined.root, root)) return joined.paths;
  throw new Rejection(
    'forged',
    'the hashes of the proof do not lead from its entry to its checkpoint',
  );
}
