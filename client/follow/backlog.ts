/**
 * Reads the blocks by which a follower of transactions is behind, a page at a time.
 *
 * The signatures of a small block take ten times as long to verify as all else. But the hash links from the last block of
 * a page prove the data of all others, and only their agreed times are not under these hashes. The transparency log has
 * the times, too. So one certificate and one batch of proofs show what each certificate of the page would.
 *
 * This only saves time. It ends in silence when the orderers send no valid page, and the stream then finds out why.
 */
import type { KnownBlock } from '../../api/formats/positions.ts';
import { anySignal, untilAborted } from '../../base/signals.ts';
import { toHex } from '../../base/text.ts';
import { type Block, headerHash, parseBlock } from '../../ledger/block.ts';
import { computeEnvelopeId, parseEnvelope } from '../../ledger/envelope.ts';
import { concat, equalBytes } from '../../ledger/protobuf.ts';
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import { inParts } from '../ask/joiner.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { fetchProofs } from '../read/proofs.ts';
import { rejectedResponse } from '../transport/request.ts';
import { fetchStoredBlocks } from '../transport/stored-blocks.ts';
import { describeTransactions, type VerifiedTransaction } from '../verify/chain-verifier.ts';

/** A block of the current chain, without its certificate. */
export type LinkedBlock = KnownBlock & {
  readonly previousHash: string;
  readonly time: string | null;
  readonly envelopes: readonly Uint8Array[];
  /** As an orderer has sent it. Its certificate may be unverified. */
  readonly bytes: Uint8Array;
  readonly describe: () => readonly VerifiedTransaction[];
};

/** A follower that lacks only the newest blocks begins with the stream. */
const blocksMin = 4;
const pageBlocksMax = 1_000;

type Range = {
  readonly first: number;
  readonly until: number;
  readonly known: KnownBlock | undefined;
};

/** Yields the first blocks of the range, or none. */
export async function* readBacklog(
  reader: Reader,
  { first, until, known }: Range,
  signal: AbortSignal | undefined,
): AsyncGenerator<LinkedBlock, void, void> {
  const chain = reader.trustedChain;
  const ended = new AbortController();
  const limits = { signal: anySignal(signal, reader.signal, ended.signal), isBulk: true };
  const readFrom = async (from: number): Promise<readonly LinkedBlock[]> => {
    const { survey, configs } = await chain.withConfigs(async (each) => each);
    const countMax = Math.min(pageBlocksMax, Math.min(until + 1, survey.height) - from);
    // After a chain restart, the cosignatures of an abandoned history would give a block a false time.
    if (countMax < blocksMin || configs.some(({ isRestart }) => isRestart)) return [];
    const { answers } = await reader.scheduler.ask<LinkedBlock[]>({
      ...limits,
      sources: reader.orderers,
      attempt: (turn) => readPage(reader, turn, from, countMax),
      judge: ({ answers, errors }) =>
        answers.size > 0 || errors.size >= reader.witnessCount ? 0 : Infinity,
    });
    return answers.values().next().value ?? [];
  };
  let last = known;
  try {
    for (let reading = readFrom(first).catch(() => []); ;) {
      const page = await untilAborted(reading, limits.signal);
      const [head] = page;
      if (head === undefined) return;
      // A stream that continues within a block reads that block again.
      if (last && last.hash !== (head.number === last.number ? head.hash : head.previousHash))
        return;
      last = page.at(-1)!;
      // The orderer reads the next page while the application works on this one.
      reading = readFrom(last.number + 1).catch(() => []);
      yield* page;
    }
  } finally {
    ended.abort();
  }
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
    const certified = time === undefined && (await chain.verifyBlock(number, sent[row]!));
    const describe = () =>
      certified
        ? certified.transactions
        : describeTransactions(crypto, { number, hash, time: time as string | null }, data);
    const content = {
      time: certified ? certified.header.time : time!,
      envelopes: data,
      bytes: sent[row]!,
    };
    linked.push({ number, hash, previousHash: toHex(header.previousHash), ...content, describe });
  }
  return linked;
}

/** By number, the agreed times that the log proves. Only blocks whose envelopes are those of their headers get one. */
async function readTimes(reader: Reader, turn: OrdererTurn, blocks: readonly Block[]) {
  const { trust, mayHaveLog } = reader.trustedChain;
  const { sha256 } = trust.crypto;
  const times = new Map<number, string | null>();
  // The data hash covers the envelopes without their lengths, so only canonical ones have fixed boundaries.
  const isIntact = ({ header, data }: Block): boolean =>
    data.length > 0 &&
    data.every((envelope) => parseEnvelope(envelope) !== undefined) &&
    equalBytes(sha256(concat(data)), header.dataHash);
  const readPart = async (part: readonly Block[]): Promise<void> => {
    const firsts = part.map(({ data }) => data[0]!);
    const ids = firsts.map((envelope) => toHex(computeEnvelopeId(sha256, envelope)));
    for (const [row, proved] of (
      await fetchProofs(reader, turn, ids, firsts).catch(() => [])
    ).entries())
      if (typeof proved === 'object' && proved.block === part[row]!.header.number)
        times.set(proved.block, proved.time);
  };
  if (mayHaveLog) await Promise.all(inParts(blocks.filter(isIntact), batchProofsMax).map(readPart));
  return times;
}
