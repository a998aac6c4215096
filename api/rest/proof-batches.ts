/** Builds the proofs of many transactions for one request. Whatever is not quickly proved is left to a request of its own. */
import { empty } from '../../ledger/protobuf.ts';
import { type Place, unknownIndex } from '../../ledger/types.ts';
import { isRefusal } from '../../proofs/log-reads.ts';
import { batchEnvelopeBytesMax, type ProofBatch } from '../../proofs/proof-batch.ts';
import { isProblem } from '../http/errors.ts';
import type { ChannelContext } from './channel-contexts.ts';

/** Of the blocks that one request reads for their envelopes. */
const blockBytesMax = 32 << 20;

/** `row`: the position of its ID in the request. */
type Found = { readonly row: number; readonly place: Place; readonly envelope: Uint8Array };

export async function readProofBatch(
  channel: ChannelContext,
  ids: readonly string[],
  { hasEnvelopes = false, hasHeaders = false },
): Promise<ProofBatch> {
  const { port } = channel;
  const statuses = await Promise.all(ids.map((id) => port.transaction(id)));
  const items: ProofBatch['items'][number][] = statuses.map((each) =>
    each === undefined ? 'unknown' : 'unproved',
  );
  const certified = statuses.flatMap((each, row) =>
    each?.status === 'certified' && each.place !== undefined && each.place.index !== unknownIndex
      ? { row, place: each.place, envelope: empty }
      : [],
  );
  const found = hasEnvelopes ? await readEnvelopes(channel, certified) : certified;
  const proved =
    found.length > 0 && (await port.transparencyLog.proveEntries(found.map(({ place }) => place)));
  if (!proved || isRefusal(proved)) return { checkpoint: '', hashes: empty, headers: '', items };
  for (const [at, { row, envelope }] of found.entries()) {
    const entry = proved.entries[at]!;
    if (!isRefusal(entry)) items[row] = { ...entry, envelope };
  }
  const headers = hasHeaders ? await readHeaders(channel, found) : '';
  return { checkpoint: proved.checkpoint, hashes: proved.hashes, headers, items };
}

async function readHeaders({ blockCache }: ChannelContext, found: readonly Found[]) {
  const numbers = [...new Set(found.map(({ place }) => place.block))];
  const heads = await Promise.all(numbers.map(blockCache.readHead));
  return JSON.stringify(heads.flatMap((head) => (isProblem(head) ? [] : head.header)));
}

/** Those of the transactions whose envelopes can be read within the limits. */
async function readEnvelopes(
  { blockCache }: ChannelContext,
  transactions: readonly Found[],
): Promise<Found[]> {
  const found: Found[] = [];
  let [blockBytes, envelopeBytes] = [0, 0];
  for (const [number, inBlock] of Map.groupBy(transactions, ({ place }) => place.block)) {
    if (blockBytes >= blockBytesMax) break;
    const block = await blockCache.read(number);
    if (isProblem(block)) continue;
    blockBytes += block.bytes.length;
    for (const transaction of inBlock) {
      const envelope = block.envelopes[transaction.place.index]!;
      if (envelopeBytes + envelope.length > batchEnvelopeBytesMax) continue;
      envelopeBytes += envelope.length;
      // A copy, so that the block is not kept in memory while the cosignatures are collected.
      found.push({ ...transaction, envelope: new Uint8Array(envelope) });
    }
  }
  return found;
}
