/**
 * Reads single blocks and transactions. An orderer's response only tells where to look, and brings the bytes to verify.
 * Each result is built from a verified block, or from a proof and a verified header.
 */

import type { HeaderJson, PlaceJson, TransactionJson } from '../../api/formats/json-types.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { toHex } from '../../base/text.ts';
import { parseBlockHeader } from '../../ledger/block.ts';
import { makeReceipt, type Receipt, rebuildBlock } from '../../ledger/verify/receipt.ts';
import { type BlockName, encodeBlockName } from '../arguments.ts';
import { asBytes, type OrdererTurn, type Reader } from '../ask/reader.ts';
import { findAgreed } from '../ask/rejections.ts';
import type { VerifiedConfig } from '../light/configs.ts';
import {
  type Claimed,
  createProblemError,
  parseClaim,
  ResponseError,
  rejectedResponse,
  UnsettledError,
} from '../transport/request.ts';
import type { VerifiedTransaction } from '../verify/chain-verifier.ts';
import { offeredHeadersOf } from './offered-headers.ts';
import { findProof } from './proofs.ts';
import {
  blockNumberOf,
  type Decoding,
  describePlace,
  describeTransaction,
  type Found,
  requireIndex,
} from './transaction-json.ts';

/** A verified header from this orderer. Whether it is the `latest` or the `oldest` one is not checked. */
export async function readHeader(reader: Reader, turn: OrdererTurn, name: BlockName) {
  const response = await reader.get(turn, `blocks/${encodeBlockName(name)}/header`);
  return verifyHeader(reader, turn, parseClaim<HeaderJson>(response), name);
}

async function verifyHeader(
  reader: Reader,
  turn: OrdererTurn,
  claim: Claimed<HeaderJson>,
  name: BlockName,
) {
  const chain = reader.trustedChain;
  const number = blockNumberOf(claim);
  // The header of a config block can be verified only together with its config.
  const header =
    claim.kind === 'config'
      ? (await chain.readBlock(turn, number)).header
      : await chain.verifyHeader(number, claim);
  await requireNamed(reader, turn, header, name);
  return header;
}

export async function readBlock(reader: Reader, turn: OrdererTurn, name: BlockName) {
  const { body } = await reader.get(turn, `blocks/${encodeBlockName(name)}`, asBytes);
  const block = await reader.trustedChain.verifyBlock(parseBlockHeader(body)?.number ?? 0, body);
  await requireNamed(reader, turn, block.header, name);
  return block;
}

export const isTime = (name: BlockName): boolean => `${name}`.includes(':');

/** Throws unless a verified block is the one that was asked for. */
export async function requireNamed(
  reader: Reader,
  turn: OrdererTurn,
  { number, hash, time }: HeaderJson,
  name: BlockName,
): Promise<void> {
  if (!isTime(name)) {
    if (['latest', hash, number].includes(`${name}`)) return;
    throw rejectedResponse('unproven', `block ${number} is not block ${name}`);
  }
  // A block without an agreed time counts as one of 1970, as it does at the orderers.
  if (new Date(time ?? 0) < new Date(name))
    throw new ResponseError(`block ${number} is older than the requested time`);
  if (Number(number) < 2) return;
  // Only the block before it shows that the orderer has not begun too late.
  const before = await readHeader(reader, turn, Number(number) - 1);
  if (new Date(before.time ?? 0) >= new Date(name))
    throw new ResponseError(`block ${number} is not the first one of the requested time`);
}

/** The newest of the blocks whose headers `placeOf` has verified, by number. */
const hashesOf = oncePerObject((_: VerifiedConfig) => new Map<number, Omit<PlaceJson, 'index'>>());
const hashesMax = 10_000;

/** A proof has the time of its block, but not the hash. */
export async function placeOf(
  reader: Reader,
  { block, index, time }: Pick<VerifiedTransaction, 'block' | 'index' | 'time'>,
): Promise<PlaceJson> {
  const known = hashesOf(
    await reader.trustedChain.withConfigs(async ({ configs }) => configs.at(-1)!),
  );
  const isOfProof = (header: { readonly time?: string | null }) =>
    new Date(header.time ?? 0).getTime() === new Date(time ?? 0).getTime();
  const kept = known.get(block);
  if (kept !== undefined && isOfProof(kept))
    return Object.assign({ number: kept.number, index }, kept);
  const header = await reader.askOne(async (turn) => {
    const offered = offeredHeadersOf(reader).take(turn.source, block);
    const header = await (offered
      ? verifyHeader(reader, turn, offered, block)
      : readHeader(reader, turn, block));
    if (isOfProof(header)) return header;
    throw rejectedResponse('unproven', `block ${block} is of another history than the proof`);
  });
  if (known.size >= hashesMax) known.delete(known.keys().next().value!);
  known.set(block, {
    number: header.number,
    hash: header.hash,
    ...(header.time && { time: header.time }),
  });
  return describePlace({ header }, index);
}

/** The transaction with this ID, at the place that the orderer of this turn names. */
async function readPlace(
  reader: Reader,
  turn: OrdererTurn,
  id: string,
  place: unknown,
): Promise<Found> {
  const block = await reader.trustedChain.readBlock(turn, blockNumberOf(place));
  const index = requireIndex(block, id, place);
  // A copy, because a view would keep the whole block in memory.
  return {
    id,
    envelope: new Uint8Array(block.envelopes[index]!),
    place: describePlace(block, index),
  };
}

/**
 * Finds a transaction by its proof, or else in its block. Nothing proves an earlier stage, so that counts only if enough orderers report one.
 * An orderer that is alone with such a report is asked again, because it will soon have the block, unless it lies.
 */
export async function findTransaction(
  reader: Reader,
  id: string,
): Promise<Found | TransactionJson> {
  const proved = await findProof(reader, id);
  if (proved !== undefined)
    return { id, envelope: proved.envelope, place: await placeOf(reader, proved) };
  /** By orderer, the place at which it says that the transaction is decided. */
  const uncertified = new Map<string, unknown>();
  const attempt = async (turn: OrdererTurn): Promise<Found | TransactionJson> => {
    const claim = parseClaim<TransactionJson>(await reader.get(turn, `transactions/${id}`));
    if (claim.status !== 'admitted' && claim.status !== 'decided')
      return readPlace(reader, turn, id, claim.block);
    const { index } = Object(claim.block);
    const isDecided = claim.status === 'decided' && Number.isSafeInteger(index);
    uncertified.set(
      turn.source,
      isDecided ? { number: `${blockNumberOf(claim.block)}`, index } : undefined,
    );
    if (uncertified.size < reader.neededCount)
      throw new UnsettledError('only this orderer knows the transaction, which is not certified');
    const block = findAgreed(
      [...uncertified.values()],
      reader.neededCount,
    ) as TransactionJson['block'];
    return block ? { id, status: 'decided', block } : { id, status: 'admitted' };
  };
  const answers = await reader.ask(attempt, { isComplete: (all) => all.some(isFound) });
  return answers.find(isFound) ?? answers.at(-1)!;
}

export const isFound = (answer: Found | TransactionJson): answer is Found => 'envelope' in answer;

export async function readTransaction(
  reader: Reader,
  id: string,
  form: Decoding | undefined,
): Promise<TransactionJson> {
  const found = await findTransaction(reader, id);
  return isFound(found) ? describeFound(found, form) : found;
}

function describeFound(found: Found, form: Decoding | undefined): TransactionJson {
  const { id, place: block } = found;
  const certified = { id, status: 'certified', block } as const;
  if (form === undefined) return certified;
  const { index, dataError, ...content } = describeTransaction(found, form);
  if (dataError === undefined) return { ...certified, ...content };
  throw createProblemError(422, 'undecodable-data', dataError, { id });
}

export async function readEnvelope(reader: Reader, id: string): Promise<Uint8Array> {
  const found = await findTransaction(reader, id);
  if (isFound(found)) return found.envelope;
  const detail = `Transaction ${id} is ${found.status}, not certified.`;
  throw createProblemError(404, 'no-such-transaction', detail, { id });
}

/** A receipt brings its own configs, and so would verify offline even if a restart has abandoned its block. */
export async function readReceipt(reader: Reader, turn: OrdererTurn, id: string): Promise<Receipt> {
  const claim = parseClaim<Receipt>(await reader.get(turn, `transactions/${id}/receipt`));
  const chain = reader.trustedChain;
  const { genesis, trust } = chain;
  const verdict = chain.verifyReceipt(claim);
  // This holds the block to the anchor, and can also prove one that is older.
  const block = await chain.verifyBlock(verdict.block, rebuildBlock(claim as Receipt));
  const configs = await chain.withConfigs(async (known) => known.configs);
  return makeReceipt(trust.crypto, {
    channel: genesis.channel,
    genesisHash: toHex(genesis.hash),
    blockBytes: block.bytes,
    index: requireIndex(block, id, verdict),
    configBlocks: configs
      .filter((each) => each.block > 0 && each.block < verdict.block)
      .map(({ bytes }) => bytes),
  })!;
}
