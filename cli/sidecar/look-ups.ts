/** The handlers that read one transaction, block or proof. */

import { normalisePem } from '../../api/formats/idempotency-keys.ts';
import { schemaProblem } from '../../api/http/errors.ts';
import { jsonType, octetStreamType, textType } from '../../api/http/media-types.ts';
import { httpResponse, jsonResponse, noStore } from '../../api/http/responses.ts';
import type { TransactionDetail } from '../../api/rest/block-cache.ts';
import { decodedResponse, type KeyQuery } from '../../api/rest/routes/transactions.ts';
import type { Decoding } from '../../api/rest/transaction-content.ts';
import { describePlace } from '../../client/transaction-json.ts';
import { findTransaction, isFound } from '../../client/verified-reads.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type Context, type Handler, toParsedBlock } from './handler.ts';

type Decode = { readonly decode: Decoding | undefined };

const bytesResponse = (bytes: Uint8Array) => httpResponse(octetStreamType, bytes, noStore);
const textResponse = (text: string) => httpResponse(`${textType}; charset=utf-8`, text, noStore);

async function readTransaction(
  { client, reader }: Context,
  id: string,
  { decode }: Decode,
  accept: string,
) {
  if (accept === octetStreamType)
    return decode
      ? schemaProblem('decode', `requires \`Accept: ${jsonType}\``)
      : bytesResponse(await client.envelope(id));
  const found = await findTransaction(reader, id);
  if (!isFound(found)) return jsonResponse(found, noStore);
  const { block, index } = found;
  if (decode)
    return decodedResponse(nodeCrypto, { id }, { block: toParsedBlock(block), index }, decode);
  return jsonResponse({ id, status: 'certified', block: describePlace(block, index) }, noStore);
}

/** By default, the key is one of the application's own. `identity` names another writer, and `client` a client of an orderer. */
const findTransactionByKey: Handler<KeyQuery & Decode> = async ({ query, accept }, context) => {
  const { key, index, line, client, identity, mspId } = query;
  if (!key || key.length > 256) return schemaProblem('key', 'must have 1 to 256 characters');
  if (identity !== undefined && normalisePem(identity) === undefined)
    return schemaProblem('identity', 'must be a public key or a certificate in PEM, URL-encoded');
  if (client !== undefined && (identity ?? mspId ?? (line || undefined)) !== undefined)
    return schemaProblem('client', 'does not apply with `identity`, `mspId` or `line`');
  const own = context.sign.identity;
  const writer = {
    certificate: identity ?? own.pem,
    msp: mspId ?? (identity ? undefined : own.msp),
    line,
  };
  const signer = client === undefined ? writer : { client };
  const { id } = await context.client.findByKey({ idempotencyKey: key, index, ...signer });
  return readTransaction(context, id, query, accept);
};

const getTransaction: Handler<Decode> = ({ params, query, accept }, context) =>
  readTransaction(context, params.id, query, accept);

const getReceipt: Handler = async ({ params }, { client }) =>
  jsonResponse(await client.receipt(params.id), noStore);

const getProof: Handler<{ envelope: string }> = async ({ params, query }, { client }) =>
  textResponse(await client.proof(params.id, { envelope: query.envelope === 'true' }));

const getCheckpoint: Handler = async (_, { client }) => textResponse(await client.checkpoint());

const getPolicy: Handler<{ block?: string }> = async ({ query: { block } }, { client }) =>
  textResponse(await client.policy(block === undefined ? undefined : Number(block)));

const getBlock: Handler<{ transactions: TransactionDetail }> = async (
  { params, query, accept },
  { client },
) =>
  accept === octetStreamType
    ? bytesResponse(await client.blockBytes(params.block))
    : jsonResponse(await client.block(params.block, query.transactions), noStore);

const getHeader: Handler = async ({ params }, { client }) =>
  jsonResponse(await client.header(params.block), noStore);

export const lookUpHandlers = {
  getTransaction,
  findTransactionByKey,
  getReceipt,
  getProof,
  getCheckpoint,
  getPolicy,
  getBlock,
  getHeader,
};
