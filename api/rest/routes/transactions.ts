/** Routes that read a transaction by its ID or its key: its status, its data, its envelope, its receipt. */

import { strict as assert } from 'node:assert';
import type { Crypto } from '../../../ledger/crypto-interface.ts';
import { unknownIndex } from '../../../ledger/types.ts';
import { makeReceipt } from '../../../ledger/verify/receipt.ts';
import {
  creatorsOf,
  defaultMspId,
  headerKeyPattern,
  headerKeyRule,
  normalisePem,
  ordererNonceOf,
  writerNonceOf,
} from '../../formats/idempotency-keys.ts';
import { digest, text, type ValuesOf } from '../../formats/json-schema.ts';
import type { PlaceJson, TransactionJson } from '../../formats/json-types.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../../http/errors.ts';
import { jsonType, octetStreamType } from '../../http/media-types.ts';
import {
  type HttpResponse,
  httpResponse,
  jsonResponse,
  noCache,
  noStore,
} from '../../http/responses.ts';
import type { ChannelPort, TransactionStatus } from '../../port.ts';
import type { ParsedBlock } from '../block-cache.ts';
import { placeIn, placeJson } from '../block-head.ts';
import type { ChannelContext } from '../channel-contexts.ts';
import type { App } from '../context.ts';
import { integerParameter, named, parameter, query, returns } from '../route-schemas.ts';
import { hex } from '../text.ts';
import {
  contentOf,
  type Decoding,
  decodeData,
  decodeParameter,
  withData,
} from '../transaction-content.ts';

export const idParams = named({
  id: {
    description: 'The id of the transaction',
    title: '64 lowercase hex digits',
    ...digest,
  },
});

type CertifiedTransaction = {
  readonly block: ParsedBlock;
  readonly index: number;
  readonly envelope: Uint8Array;
};

async function findStatus(port: ChannelPort, id: string): Promise<TransactionStatus | Problem> {
  const status = await port.transaction(id);
  if (status === undefined)
    return problem('no-such-transaction', `Transaction ${id} is unknown.`, { id });
  if (status.place?.index !== unknownIndex) return status;
  const detail = `Transaction ${id} may be in block ${status.place.block}, whose copy is damaged.`;
  return problem('damaged-block', detail);
}

/** Finds a certified transaction and its block. */
export async function findCertified(
  { port, blockCache }: ChannelContext,
  id: string,
): Promise<CertifiedTransaction | Problem> {
  const status = await findStatus(port, id);
  if (isProblem(status)) return status;
  if (status.status !== 'certified' || status.place === undefined) {
    const detail = `Transaction ${id} is ${status.status}, not certified.`;
    return problem('no-such-transaction', detail, { id });
  }
  const block = await blockCache.read(status.place.block);
  if (isProblem(block)) return block;
  const { index } = status.place;
  const envelope = block.envelopes[index];
  assert(envelope !== undefined, 'the index of the ledger points to an envelope of the block');
  return { block, index, envelope };
}

export async function transactionRoutes(app: App): Promise<void> {
  app.get('/transactions/:id', {
    schema: {
      operationId: 'getTransaction',
      summary:
        'Status and position of a transaction, with `decode` its data; as octet-stream, its envelope',
      params: idParams,
      querystring: query({ decode: decodeParameter }),
      response: returns('Transaction', octetStreamType),
    },
    handler: ({ channel, params: { id }, query: { decode }, accept }) =>
      readTransaction(app.api.crypto, channel, { id }, decode, accept),
  });

  app.get('/transactions/by-key', {
    schema: {
      operationId: 'findTransactionByKey',
      summary:
        'Status, data or envelope of the transaction that was submitted with an idempotency key',
      querystring: query({ ...keyParameters, decode: decodeParameter }),
      response: returns('Transaction', octetStreamType),
    },
    async handler({ channel, client, query, accept }) {
      const { crypto } = app.api;
      const found = await findByKey(crypto, channel.port, client.name, query);
      if (found === undefined) {
        const signer = query.identity ? 'this writer' : 'an orderer for this client';
        return problem(
          'no-such-transaction',
          `A transaction with this key, signed by ${signer}, is unknown.`,
        );
      }
      if (isProblem(found)) return found;
      return readTransaction(crypto, channel, found, query.decode, accept);
    },
  });

  app.get('/transactions/:id/receipt', {
    schema: {
      operationId: 'getReceipt',
      summary: 'Proof that a transaction is in the chain, verifiable offline; 404 until certified',
      params: idParams,
      response: returns('Receipt'),
    },
    config: { isLarge: true },
    async handler({ channel, params }) {
      const transaction = await findCertified(channel, params.id);
      if (isProblem(transaction)) return transaction;
      // Not from the previous block, which may be pruned unless this is a config block.
      const { number, lastConfig, etagPrefix } = transaction.block.head;
      const configBlocks = await channel.blockCache.readConfigsBelow(
        Math.min(number, lastConfig + 1),
      );
      if (isProblem(configBlocks)) return configBlocks;
      const { channel: name, genesis } = channel.port.chain();
      const body = makeReceipt(app.api.crypto, {
        channel: name,
        genesisHash: genesis,
        blockBytes: transaction.block.bytes,
        index: transaction.index,
        configBlocks,
      });
      assert(body !== undefined, 'a block that has been parsed gives a receipt');
      const headers = { ...noCache, etag: `"${etagPrefix}.${transaction.index}.receipt"` };
      return jsonResponse(body, headers);
    },
  });
}

/**
 * The members with which the response begins. `client`: the name to which the key belongs, if an orderer has signed for
 * a client with credentials.
 */
type Names = Pick<TransactionJson, 'id' | 'client'>;

async function readTransaction(
  crypto: Crypto,
  channel: ChannelContext,
  names: Names,
  decode: Decoding | undefined,
  accept: string,
): Promise<HttpResponse | Problem> {
  const { id } = names;
  if (accept === octetStreamType) {
    if (decode !== undefined) return schemaProblem('decode', `requires \`Accept: ${jsonType}\``);
    const transaction = await findCertified(channel, id);
    if (isProblem(transaction)) return transaction;
    return httpResponse(octetStreamType, transaction.envelope, noCache);
  }
  const status = await findStatus(channel.port, id);
  if (isProblem(status)) return status;
  const isCertified = status.status === 'certified';
  if (decode !== undefined && isCertified) {
    const transaction = await findCertified(channel, id);
    if (isProblem(transaction)) return transaction;
    const { envelope, block, index } = transaction;
    return decodedResponse(crypto, names, { envelope, place: placeIn(block.head, index) }, decode);
  }
  const { place } = status;
  const block =
    place && (isCertified ? await channel.blockCache.readPlace(place) : placeJson(place));
  const body: TransactionJson = { ...names, status: status.status, ...(block && { block }) };
  return jsonResponse(body, block?.hash === undefined ? noStore : noCache);
}

export function decodedResponse(
  { sha256 }: Crypto,
  names: Names,
  { envelope, place }: { readonly envelope: Uint8Array; readonly place: PlaceJson },
  decode: Decoding,
): HttpResponse | Problem {
  const { content, data } = contentOf(sha256, envelope);
  const decoded = decodeData(data, decode);
  if (decoded.kind === 'undecodable')
    return problem('undecodable-data', decoded.why, { id: names.id });
  const body: TransactionJson = {
    ...names,
    status: 'certified',
    block: place,
    ...content,
  };
  return httpResponse(jsonType, withData(body, decoded.json), noCache);
}

const numberMax = Number.MAX_SAFE_INTEGER;

const keyParameters = {
  key: parameter('The idempotency key. Required', text),
  index: integerParameter('Position of the item in its list, or of the file', 0, numberMax, 0),
  client: parameter(
    'For data that an orderer has signed: the name of the client that sent it, which is empty without credentials. Default: the sender of this request',
    text,
  ),
  identity: parameter(
    'For data that a writer has signed: its public key or certificate, in PEM',
    text,
  ),
  mspId: parameter(`With \`identity\`: its MSP id. Default: \`${defaultMspId}\``, text),
  line: integerParameter('With `identity`: the line of `verbatim submit --lines`', 0, numberMax, 0),
};

export type KeyQuery = ValuesOf<typeof keyParameters>;

/**
 * Finds the transaction of an idempotency key, whether an orderer or a writer has signed it. Undefined if this orderer
 * has no such transaction. `sender`: the name of the client of this request.
 */
async function findByKey(
  { sha256 }: Crypto,
  port: ChannelPort,
  sender: string | undefined,
  { key, index, client, identity, mspId, line }: KeyQuery,
): Promise<Names | Problem | undefined> {
  if (!key) return schemaProblem('key', 'is required');
  if (identity === undefined) {
    if (mspId !== undefined || line > 0)
      return schemaProblem(line > 0 ? 'line' : 'mspId', 'requires `identity`');
    if (!headerKeyPattern.test(key))
      return schemaProblem('key', `must be ${headerKeyRule}; write + as %2B`);
    const name = (client ?? sender) || undefined;
    const signed = await port.findSignedForClient(ordererNonceOf(sha256, name, key, index));
    return signed && { id: signed.id, ...(name && { client: name }) };
  }
  if (client !== undefined) return schemaProblem('client', 'does not apply with `identity`');
  if (normalisePem(identity) === undefined)
    return schemaProblem('identity', 'must be a public key or a certificate in PEM, URL-encoded');
  const nonce = writerNonceOf(sha256, key, index, line);
  for (const creator of creatorsOf(mspId ?? defaultMspId, identity)) {
    const id = hex(sha256(nonce, creator));
    if ((await port.transaction(id)) !== undefined) return { id };
  }
  return undefined;
}
