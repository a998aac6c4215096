/** Fetches the proof of a transaction, and verifies it under the policy that block 0 and the configs give. */
import { configsUpTo } from '../../client/light/configs.ts';
import { portableCrypto as crypto } from '../../ledger/crypto/portable.ts';
import { equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import { Rejection } from '../../ledger/verify/rejection.ts';
import { formatPolicy, proofsOffCause } from '../../proofs/chain-policy.ts';
import { parseCheckpoint } from '../../proofs/checkpoint.ts';
import { parseProof, verifyProof } from '../../proofs/proof.ts';
import { getBytes } from '../api.ts';
import type { ShownTransaction } from './inclusion.ts';
import { describeDoubt, readNewestConfig, type Trust } from './trusted-configs.ts';

export type CheckedProof = Awaited<ReturnType<typeof checkProof>>;

/** Throws an Error with the first fault. */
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
