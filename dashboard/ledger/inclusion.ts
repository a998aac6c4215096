/** Checks that the transactions on a page are in the chain: in a verified block, or by their proof. */

import { readContent } from '../../api/formats/envelope-content.ts';
import type { HeaderJson, ListedTransactionJson, PlaceJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo } from '../../client/light/configs.ts';
import type { Block } from '../../ledger/block.ts';
import { portableCrypto as crypto } from '../../ledger/crypto/portable.ts';
import {
  computeEnvelopeId,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
} from '../../ledger/envelope.ts';
import { equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import { type Reason, Rejection } from '../../ledger/verify/rejection.ts';
import { formatPolicy, proofsOffCause } from '../../proofs/chain-policy.ts';
import { parseCheckpoint } from '../../proofs/checkpoint.ts';
import { parseProof, verifyProof } from '../../proofs/proof.ts';
import { getBytes } from '../api.ts';
import { formatCount, plural } from '../format.ts';
import type { StepResult } from '../steps.ts';
import { describeIdentity } from './decode-transaction.ts';
import { describeDoubt, readNewestConfig, type Trust } from './trusted-configs.ts';

/** A page of the list of transactions: the index of its first row, and its length. */
export type ShownRows = {
  readonly from: number;
  readonly limit: number;
  readonly items: readonly ListedTransactionJson[];
};

/** The page derives everything else of a transaction from its envelope. */
export type ShownTransaction = {
  readonly id: string;
  readonly place: PlaceJson;
  readonly envelope: Uint8Array;
};

export const passed = (text: string): StepResult => ({ state: 'passed', text });

export function expectSame(
  name: string,
  shown: unknown,
  derived: unknown,
  reason: Reason = 'forged',
): void {
  if (shown !== derived)
    throw new Rejection(reason, `${name} on this page is ${shown}, but the block has ${derived}`);
}

/** The row that a correct orderer lists for this envelope. */
function summariseTransaction(bytes: Uint8Array, index: number) {
  const id = toHex(computeEnvelopeId(crypto.sha256, bytes));
  return { id, index, ...readContent(bytes, describeIdentity).content };
}

export function checkRows(rows: ShownRows | undefined, { data }: Block): StepResult {
  if (rows === undefined) return { state: 'unproven', text: 'The page shows no transactions.' };
  const { from, limit, items } = rows;
  const envelopes = data.slice(from, from + limit);
  expectSame('the number of listed transactions', items.length, envelopes.length);
  for (const [offset, envelope] of envelopes.entries()) {
    const index = from + offset;
    const [shown, derived] = [items[offset]!, summariseTransaction(envelope, index)];
    for (const name of ['id', 'index', 'type', 'time', 'size'] as const) {
      expectSame(`the ${name} of transaction ${index}`, shown[name], derived[name]);
    }
    expectSame(`the creator of transaction ${index}`, shown.creator?.mspId, derived.creator.mspId);
    expectSame(
      `the key of transaction ${index}`,
      shown.creator?.fingerprint,
      derived.creator.fingerprint,
    );
  }
  return passed(
    `The list on this page equals ${plural(items.length, 'transaction')} of the block.`,
  );
}

export function checkTransaction(
  { id, place, envelope }: ShownTransaction,
  header: HeaderJson,
  { data }: Block,
): StepResult {
  expectSame('the block hash', place.hash, header.hash);
  expectSame('the time', place.time ?? null, header.time);
  const stored = Number.isInteger(place.index) ? data[place.index] : undefined;
  if (stored === undefined || !equalBytes(stored, envelope)) {
    throw new Rejection(
      'forged',
      `the block does not have the bytes on this page at index ${place.index}`,
    );
  }
  expectSame('the id', id, toHex(computeEnvelopeId(crypto.sha256, stored)));
  return passed(
    `The bytes on this page are at index ${formatCount(place.index)} of the block, and have this id.`,
  );
}

/** Never fails: orderers do not check signatures where anyone may write. */
export function checkCreator(bytes: Uint8Array): StepResult {
  const envelope = parseEnvelope(bytes);
  const creator = envelope && parseHeaders(envelope.payload)?.creator;
  const identity = creator && parseSerializedIdentity(creator);
  const key = identity && crypto.publicKey(identity.idBytes);
  if (envelope === undefined || key === undefined) {
    return { state: 'unproven', text: 'The transaction names no Ed25519 or P-256 key.' };
  }
  return key.verify(envelope.payload, envelope.signature)
    ? passed('The signature is valid for the key in the transaction.')
    : { state: 'unproven', text: 'The signature is not valid: the creator may be forged.' };
}

export type CheckedProof = Awaited<ReturnType<typeof checkProof>>;

/** Fetches the proof, and verifies it under the policy that block 0 and the configs give. Throws an Error with the first fault. */
export async function checkProof(
  { id, place, envelope }: ShownTransaction,
  trust: Trust,
  signal: AbortSignal,
) {
  const proof = fromUtf8(await getBytes(`v1/transactions/${id}/proof`, signal, 'text/plain'));
  // The page offers this text for download, so the orderer must not add words to it.
  parseCheckpoint(parseProof(proof).checkpoint);
  const config = await readNewestConfig(trust, signal);
  const policy = formatPolicy(crypto.sha256, configsUpTo(config));
  if (policy === undefined) throw new Error(proofsOffCause);
  const verdict = verifyProof(crypto, proof, policy);
  if (!verdict.ok) throw new Rejection(verdict.reason, verdict.why);
  const isAtPlace = `${verdict.block}` === place.number && verdict.index === place.index;
  if (verdict.id !== id || !isAtPlace || !equalBytes(verdict.envelope, envelope))
    throw new Rejection('forged', 'the proof is not that of the transaction on this page');
  return {
    proof,
    policy,
    cosignerCount: verdict.checkpoint.cosigners.length,
    consenterCount: config.consenters.length,
    /** Why the policy may be another than that of the channel. */
    doubt: describeDoubt(config),
  };
}
