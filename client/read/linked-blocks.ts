/**
 * Reads consecutive blocks for their transactions, without verifying each certificate.
 *
 * The signatures of a small block take ten times as long to verify as all else. But the hash links from the last block of
 * a page prove the data of all others, and only their agreed times are not under these hashes. The transparency log has
 * the times, too. So one certificate and one batch of proofs show what each certificate of the page would.
 */

import type { HeaderJson } from '../../api/formats/json-types.ts';
import { anySignal } from '../../base/signals.ts';
import { toHex } from '../../base/text.ts';
import { type Block, headerHash, parseBlock } from '../../ledger/block.ts';
import { computeEnvelopeId, parseEnvelope } from '../../ledger/envelope.ts';
import { concat, equalBytes } from '../../ledger/protobuf.ts';
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import { inParts } from '../ask/joiner.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { rejectedResponse } from '../transport/request.ts';
import { fetchStoredBlocks } from '../transport/stored-blocks.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import { describeTransactions, type VerifiedTransaction } from '../verify/chain-verifier.ts';
import { fetchProofs } from './proofs.ts';

/** A block of the current chain, without its certificate. Each `ProvedBlock` is one, too. */
export type LinkedBlock = {
  readonly header: Pick<HeaderJson, 'number' | 'hash' | 'previousHash' | 'time'>;
  readonly envelopes: readonly Uint8Array[];
  /** As an orderer has sent it. Its certificate may be unverified. */
  readonly bytes: Uint8Array;
  /** They are described when they are read. */
  readonly transactions: readonly VerifiedTransaction[];
};

/** The certificates of fewer blocks cost less than a batch of proofs. */
export const linkedBlocksMin = 4;
/** Without a quorum, an orderer waits for cosignatures in vain. After this time, and 1 ms for each block, certificates are faster. */
const proofWaitMs = 150;

/** At least one block from this number on. Throws like `CurrentChain.readBlocks`. */
export async function readLinkedBlocks(
  reader: Reader,
  turn: OrdererTurn,
  from: number,
  countMax: number,
): Promise<readonly LinkedBlock[]> {
  const chain = reader.trustedChain;
  // After a chain restart, the cosignatures of an abandoned history would give a block a false time.
  return countMax < linkedBlocksMin || !chain.mayHaveLog || (await chain.mayHaveAbandonedBlocks())
    ? chain.readBlocks(turn, from, countMax)
    : readPage(reader, turn, from, countMax);
}

async function readPage(reader: Reader, turn: OrdererTurn, from: number, countMax: number) {
  const { trustedChain: chain, fetch } = reader;
  const { crypto } = chain.trust;
  const sent = await fetchStoredBlocks(turn.source, from, { fetch, countMax, signal: turn.signal });
  const blocks = sent.map((bytes, row): Block => {
    const block = parseBlock(bytes);
    if (block?.header.number === from + row) return block;
    throw rejectedResponse('damaged', `block ${from + row} is malformed, or another block`);
  });
  const hashes = blocks.map(({ header }) => headerHash(crypto.sha256, header));
  for (const [row, { header }] of blocks.entries())
    if (row > 0 && !equalBytes(header.previousHash, hashes[row - 1]!))
      throw rejectedResponse('unproven', `block ${header.number} has a wrong previous hash`);
  const times = await readTimes(reader, turn, blocks.slice(0, -1));
  const linked: LinkedBlock[] = [];
  for (const [row, { header, data }] of blocks.entries()) {
    const [{ number }, hash, time] = [header, toHex(hashes[row]!), times.get(header.number)];
    linked.push(
      time === undefined
        ? await chain.verifyBlock(number, sent[row]!)
        : {
            header: { number: `${number}`, hash, previousHash: toHex(header.previousHash), time },
            envelopes: data,
            bytes: sent[row]!,
            get transactions() {
              return describeTransactions(crypto, { number, hash, time }, data);
            },
          },
    );
  }
  return linked;
}

/** By number, the agreed times that the log proves. Only blocks whose envelopes are those of their headers get one. */
async function readTimes(reader: Reader, turn: OrdererTurn, blocks: readonly Block[]) {
  const { sha256 } = reader.trustedChain.trust.crypto;
  const times = new Map<number, string | null>();
  // The data hash covers the envelopes without their lengths, so only canonical ones have fixed boundaries.
  const isIntact = ({ header, data }: Block): boolean =>
    data.length > 0 &&
    data.every((envelope) => parseEnvelope(envelope) !== undefined) &&
    equalBytes(sha256(concat(data)), header.dataHash);
  const late = new AbortController();
  const limited = { ...turn, signal: anySignal(turn.signal, late.signal) };
  const readPart = async (part: readonly Block[]): Promise<void> => {
    const firsts = part.map(({ data }) => data[0]!);
    const ids = firsts.map((envelope) => toHex(computeEnvelopeId(sha256, envelope)));
    for (const [row, proved] of (
      await fetchProofs(reader, limited, ids, firsts).catch(() => [])
    ).entries())
      if (typeof proved === 'object' && proved.block === part[row]!.header.number)
        times.set(proved.block, proved.time);
  };
  const proving = inParts(blocks.filter(isIntact), batchProofsMax).map(readPart).toArray();
  const cancel = systemRuntime.after(proofWaitMs + blocks.length, () => late.abort());
  await Promise.all(proving).finally(cancel);
  return times;
}
