/**
 * Reads the proofs of transactions, and verifies them. Calls that wait at the same time share one request and one
 * checkpoint. What that batch does not prove is asked for alone, which also gives the reason.
 */

import { oncePerObject } from '../../base/per-object.ts';
import { toHex } from '../../base/text.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import { type Entry, parseEntry } from '../../proofs/entry.ts';
import { type EntryProof, openInclusion, parseProof, proofBytesMax } from '../../proofs/proof.ts';
import { batchProofsMax, openBatch, parseBatch } from '../../proofs/proof-batch.ts';
import { isDigest } from '../arguments.ts';
import { type Call, inParts, Joiner } from '../ask/joiner.ts';
import { asBytes, type OrdererTurn, type Reader } from '../ask/reader.ts';
import { rejectedResponse } from '../transport/request.ts';
import { requireValid, verifyLogCheckpoint } from '../verify/log-checkpoints.ts';
import { offeredHeadersOf } from './offered-headers.ts';

/** A transaction of the current chain. Only this file makes one. `proof`: for `formatProof`. */
export type ProvedEntry = {
  readonly id: string;
  readonly envelope: Uint8Array;
  readonly block: number;
  readonly index: number;
  /** The agreed time of the block, in RFC 3339. */
  readonly time: string | null;
  readonly proof: EntryProof;
};

/** The two texts are only the word of one orderer. */
export type BatchResult = ProvedEntry | 'unknown' | 'unproved';

/** Throws the problem `no-such-transaction` or `not-logged` if enough orderers do. */
export async function readProof(reader: Reader, id: string): Promise<ProvedEntry> {
  return (await findProof(reader, id)) ?? reader.askOne((turn) => fetchProof(reader, turn, id));
}

/** Undefined unless the first orderer that answers proves it. */
export async function findProof(reader: Reader, id: string): Promise<ProvedEntry | undefined> {
  if (!isDigest(id) || !reader.trustedChain.mayHaveLog) return undefined;
  return joinerOf(reader.root).join(id, reader.signal);
}

type ProofCall = Call<string, ProvedEntry | undefined>;

const joinerOf = oncePerObject(
  (reader: Reader) =>
    new Joiner<string, ProvedEntry | undefined>({
      group: (calls) => inParts(calls, batchProofsMax),
      run: (calls, signal) => proveJoined(reader, calls, signal),
    }),
);

async function proveJoined(reader: Reader, calls: readonly ProofCall[], signal: AbortSignal) {
  const ids = [...new Set(calls.map(({ input }) => input))];
  const { answers } = await reader.scheduler.ask<BatchResult[]>({
    sources: reader.orderers,
    attempt: (turn) => fetchProofs(reader, turn, ids),
    // Each call has its own time for repeating.
    judge: ({ answers, errors }) => (answers.size + errors.size > 0 ? 0 : Infinity),
    signal,
  });
  const [results = []] = answers.values();
  const byId = new Map(results.map((result, row) => [ids[row]!, result]));
  reader.hasResponded ||= answers.size > 0;
  for (const call of calls) {
    const result = byId.get(call.input);
    // Each caller owns its bytes, and a view would keep the whole batch in memory.
    call.resolve(
      typeof result === 'object'
        ? { ...result, envelope: new Uint8Array(result.envelope) }
        : undefined,
    );
  }
}

/**
 * One batch from the orderer of this turn, for at most `batchProofsMax` different IDs. With `own`, the caller has the
 * envelopes, and the orderer sends none. One that differs from the ordered envelope is then `unproved`.
 */
export async function fetchProofs(
  reader: Reader,
  turn: OrdererTurn,
  ids: readonly string[],
  own?: readonly Uint8Array[],
): Promise<BatchResult[]> {
  const headers = offeredHeadersOf(reader).areWanted ? '&headers=true' : '';
  const path = `proofs?ids=${ids.join()}${own ? '&envelope=false' : headers}`;
  const { body } = await reader.get(turn, path, { ...asBytes, bytesMax: proofBytesMax });
  return verifyProofs(reader, turn, body, ids, own);
}

/** For a batch that the orderer of this turn has sent. The other arguments are those of `fetchProofs`. */
export async function verifyProofs(
  reader: Reader,
  turn: OrdererTurn,
  batch: Uint8Array,
  ids: readonly string[],
  own?: readonly Uint8Array[],
): Promise<BatchResult[]> {
  const chain = reader.trustedChain;
  const { sha256 } = chain.trust.crypto;
  const { checkpoint, hashes, headers, items } = requireValid(() => parseBatch(batch, ids.length));
  offeredHeadersOf(reader).onBatch(turn.source, headers);
  const entries = items.filter((item) => typeof item !== 'string');
  if (entries.length === 0) return items as BatchResult[];
  const proved = await verifyLogCheckpoint(chain, checkpoint);
  const paths = requireValid(() => openBatch(sha256, entries, hashes, proved)).values();
  const results = items.map((item, row): BatchResult => {
    if (typeof item === 'string') return item;
    const { index, entry } = item;
    const proof = { index, entry, path: paths.next().value!, checkpoint: proved.text };
    const [id, envelope] = [ids[row]!, own?.[row] ?? item.envelope];
    const parsed = parseEntry(entry);
    if (equalBytes(sha256(envelope), parsed.envelopeHash)) {
      if (!own) requireId(reader, envelope, id);
      return toProved(id, envelope, parsed, proof);
    }
    if (own) return 'unproved';
    throw rejectedResponse('forged', 'the envelope in the proof is not the one that was ordered');
  });
  await requireInChain(
    reader,
    turn,
    results.filter((result) => typeof result !== 'string'),
  );
  return results;
}

async function fetchProof(reader: Reader, turn: OrdererTurn, id: string): Promise<ProvedEntry> {
  const chain = reader.trustedChain;
  const content = { accept: 'text/plain', bytesMax: proofBytesMax };
  const served = fromUtf8((await reader.get(turn, `transactions/${id}/proof`, content)).body);
  const { envelope, ...parts } = requireValid(() => parseProof(served));
  requireId(reader, envelope, id);
  const { position } = requireValid(() =>
    openInclusion(chain.trust.crypto.sha256, served, envelope),
  );
  const { text } = await verifyLogCheckpoint(chain, parts.checkpoint);
  const proved = toProved(id, envelope, position, { ...parts, checkpoint: text });
  await requireInChain(reader, turn, [proved]);
  return proved;
}

const toProved = (
  id: string,
  envelope: Uint8Array,
  { block, index, timeMs }: Omit<Entry, 'envelopeHash'>,
  proof: EntryProof,
): ProvedEntry => ({ id, envelope, block, index, time: formatTime(timeMs), proof });

/** Block 0 and the blocks of Fabric's own orderers have no agreed time. */
export const formatTime = (timeMs: number): string | null =>
  timeMs > 0 ? new Date(timeMs).toISOString() : null;

function requireId({ trustedChain }: Reader, envelope: Uint8Array, id: string): void {
  if (toHex(computeEnvelopeId(trustedChain.trust.crypto.sha256, envelope)) !== id)
    throw rejectedResponse('unproven', 'the proof is for another transaction');
}

/** The cosignatures of a history that a chain restart has abandoned stay valid. So after one, the blocks must agree. */
async function requireInChain(
  { trustedChain: chain }: Reader,
  turn: OrdererTurn,
  entries: readonly ProvedEntry[],
): Promise<void> {
  if (await chain.mayHaveAbandonedBlocks()) {
    for (const [number, inBlock] of Map.groupBy(entries, ({ block }) => block)) {
      const { envelopes } = await chain.readBlock(turn, number);
      if (
        !inBlock.every(
          ({ envelope, index }) => envelopes[index] && equalBytes(envelope, envelopes[index]),
        )
      )
        throw rejectedResponse(
          'unproven',
          'the proof is of a history that a chain restart has abandoned',
        );
    }
  }
  chain.onBlock(Math.max(-1, ...entries.map(({ block }) => block)));
}
