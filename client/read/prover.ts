/**
 * Returns transactions together with what proves them, by their ID or by their idempotency key. The nonce in a proved
 * envelope shows its key, and the signature shows its creator.
 */

import {
  creatorsOf,
  defaultMspId,
  normalisePem,
  ordererNonceOf,
  writerNonceOf,
} from '../../api/formats/idempotency-keys.ts';
import type { TransactionJson } from '../../api/formats/json-types.ts';
import { fromBase64, toHex } from '../../base/text.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { headerViews, parseEnvelope, serializedIdentity } from '../../ledger/envelope.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import type { Receipt } from '../../ledger/verify/receipt.ts';
import { formatProof } from '../../proofs/proof.ts';
import { isDigest, requireCount, requireKey } from '../arguments.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { findAgreed } from '../ask/rejections.ts';
import {
  type DecodedEnvelope,
  decodeEnvelope,
  isSignedByCreator,
  readEnvelope,
} from '../sign/create-envelope.ts';
import {
  createProblemError,
  hasProblem,
  ProblemError,
  parseClaim,
  ResponseError,
  rejectedResponse,
  totalFailure,
} from '../transport/request.ts';
import { formatTime, type ProvedEntry, readProof } from './proofs.ts';
import { readReceipt } from './verified-reads.ts';

export type ProvenTransaction = DecodedEnvelope & {
  readonly block: number;
  readonly index: number;
  /** The agreed time of the block, in RFC 3339. Null in block 0 and in blocks of Fabric's own orderers. */
  readonly time: string | null;
  readonly envelope: Uint8Array;
  /** For `verifyProof`. Absent if the transparency log does not cover the transaction. */
  readonly proof?: string;
  /** For `verifyReceipt`, in place of `proof`. It discloses the whole block. */
  readonly receipt?: Receipt;
};

/** Without `signer` and `certificate`, the query is for data that an orderer has signed. */
export type KeyQuery = {
  readonly idempotencyKey: string;
  /** The writer that has signed. Only its public key is needed. */
  readonly signer?: { readonly publicKeyPem: string } | undefined;
  readonly certificate?: string | undefined;
  readonly msp?: string | undefined;
  /** The name of the client for which an orderer has signed, or '' for one without credentials. Default: this client. */
  readonly client?: string | undefined;
  /** The position of the item in its list, or of the file among those of `verbatim submit`. Default 0. */
  readonly index?: number | undefined;
  /** The line of `verbatim submit --lines`, from 1. */
  readonly line?: number | undefined;
};

export async function prove(reader: Reader, id: string): Promise<ProvenTransaction> {
  try {
    return describeProved(await readProof(reader, id));
  } catch (error) {
    if (!hasProblem(error, 'not-logged')) throw error;
  }
  const receipt = await reader.askOne((turn) => readReceipt(reader, turn, id));
  const { block, index, timeMs } = reader.trustedChain.verifyReceipt(receipt);
  const envelope = fromBase64(receipt.envelope)!;
  return { ...decodeEnvelope(envelope), block, index, time: formatTime(timeMs), envelope, receipt };
}

export function describeProved(proved: ProvedEntry): ProvenTransaction {
  const { envelope, block, index, time } = proved;
  const { id, type, creator, data } = readEnvelope(portableSha256, envelope);
  return {
    id,
    type,
    creator,
    data,
    block,
    index,
    time,
    envelope,
    proof: formatProof(proved.proof, envelope),
  };
}

export async function findByKey(reader: Reader, query: KeyQuery): Promise<ProvenTransaction> {
  const { sha256 } = reader.trustedChain.trust.crypto;
  const { signer, certificate = signer?.publicKeyPem, msp, client, line } = query;
  const key = requireKey(query.idempotencyKey);
  const index = requireCount('index', query.index ?? 0);
  if (signer === undefined && certificate === undefined) {
    if (msp !== undefined || line !== undefined)
      throw new TypeError('`msp` and `line` need the `signer` or its `certificate`');
    return findSignedByOrderer(reader, key, index, client);
  }
  if (client !== undefined) throw new TypeError('give either `signer` or `client`');
  const nonce = writerNonceOf(sha256, key, index, requireCount('line', line ?? 0));
  // A writer of a network that has become a consortium may have signed under both.
  const msps = new Set(
    msp === undefined ? [reader.options.msp ?? defaultMspId, defaultMspId] : [msp],
  );
  let denial: ProblemError | undefined;
  for (const creator of [...msps].flatMap((each) => readCreators(each, certificate))) {
    try {
      return await proveSigned(reader, nonce, creator);
    } catch (error) {
      if (!hasProblem(error, 'no-such-transaction')) throw error;
      denial ??= error;
    }
  }
  // The orderer was asked for an ID, which the application has never seen.
  const detail = `No transaction of this signer was found for the key ${JSON.stringify(key)}. ${denial!.message}`;
  throw new ProblemError({ ...denial!.problem, detail }, denial!.retryAfterMs);
}

/** An application looks up the keys of one writer again and again. */
let lastWriter: { readonly msp: string; readonly pem: string; creators: Uint8Array[] } | undefined;

function readCreators(msp: string, pem: unknown): Uint8Array[] {
  if (lastWriter?.msp === msp && lastWriter.pem === pem) return lastWriter.creators;
  if (typeof pem !== 'string' || normalisePem(pem) === undefined)
    throw new TypeError('`signer.publicKeyPem` or `certificate` must be a text in PEM format');
  lastWriter = { msp, pem, creators: creatorsOf(msp, pem) };
  return lastWriter.creators;
}

/** The transaction that this creator has signed with this nonce. */
export async function proveSigned(
  reader: Reader,
  nonce: Uint8Array,
  creator: Uint8Array,
): Promise<ProvenTransaction> {
  const { crypto } = reader.trustedChain.trust;
  const proven = await prove(reader, toHex(crypto.sha256(nonce, creator)));
  if (isSigned(crypto, proven, nonce, [creator])) return proven;
  const detail = `Transaction ${proven.id} has the ID of this key and signer, but not their signature. Under writers=anyone, any client can take an ID.`;
  throw createProblemError(409, 'identity-conflict', detail, { id: proven.id });
}

async function findSignedByOrderer(
  reader: Reader,
  key: string,
  index: number,
  client: string | undefined,
) {
  const chain = reader.trustedChain;
  const { crypto } = chain.trust;
  const named = await askForId(reader, key, index, client);
  const proven = await prove(reader, named.id);
  const name = (client ?? named.client) || undefined;
  const nonce = ordererNonceOf(crypto.sha256, name, key, index);
  const configs = await chain.withConfigs(async (known) => known.configs);
  const creators = configs
    .flatMap(({ consenters }) => consenters)
    .map(({ mspId, identity }) => serializedIdentity(mspId, identity));
  if (isSigned(crypto, proven, nonce, creators)) return proven;
  const why = rejectedResponse(
    'unproven',
    `no orderer has signed transaction ${proven.id} for this key`,
  );
  throw totalFailure('the transaction of the key is not proved', [why]);
}

/**
 * Each orderer can sign a transaction for the key, and only the first one in the chain counts. No proof shows which
 * that is, or which name this client has. So enough orderers to include a correct one must give the same answer.
 */
async function askForId(reader: Reader, key: string, index: number, client: string | undefined) {
  const parameters = { key, index: `${index}`, ...(client !== undefined && { client }) };
  const path = `transactions/by-key?${new URLSearchParams(parameters)}`;
  const attempt = async (turn: OrdererTurn) => {
    const { id, status, client } = parseClaim<TransactionJson>(await reader.get(turn, path));
    if (!isDigest(id)) throw new ResponseError('the response has no valid ID');
    // Another orderer may have admitted another transaction for the key.
    if (status === 'admitted')
      throw createProblemError(404, 'no-such-transaction', 'The key is in no block yet.');
    return { id, client: typeof client === 'string' ? client : undefined };
  };
  const { witnessCount } = reader;
  const isEnough = (answers: readonly object[]) => findAgreed(answers, witnessCount) !== undefined;
  return findAgreed(await reader.ask(attempt, { width: witnessCount, isEnough }), witnessCount)!;
}

function isSigned(
  crypto: Crypto,
  { envelope }: ProvenTransaction,
  nonce: Uint8Array,
  creators: readonly Uint8Array[],
) {
  const headers = headerViews(parseEnvelope(envelope)?.payload ?? empty);
  if (headers === undefined || !equalBytes(headers.nonce, nonce)) return false;
  if (!creators.some((creator) => equalBytes(creator, headers.creator))) return false;
  return isSignedByCreator(crypto, envelope);
}
