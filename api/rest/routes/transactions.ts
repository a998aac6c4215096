/** Routes that read a transaction: its status, its data, its envelope, its receipt. */
import { strict as assert } from 'node:assert';
import type { Crypto } from '../../../ledger/crypto/crypto.ts';
import type { Place } from '../../../ledger/types.ts';
import { makeReceipt } from '../../../ledger/verify/receipt.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../../http/errors.ts';
import { jsonType, octetStreamType } from '../../http/media-types.ts';
import type { PlaceJson, TransactionJson } from '../../json-types.ts';
import type { TransactionStage } from '../../port.ts';
import { ParsedBlock } from '../block-cache.ts';
import { readConfigBlocksBelow } from '../config-blocks.ts';
import {
  type ChannelContext,
  channelRoute,
  type HttpResponse,
  httpResponse,
  noCache,
  noStore,
} from '../route.ts';
import { binary } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';
import {
  contentAt,
  type Decoding,
  decodeData,
  decodeParameter,
  withData,
} from '../transaction-content.ts';

export const placeJson = ({ block, index }: Place): PlaceJson => ({
  number: String(block),
  index,
});

/** Position of a transaction, with the hash and time of its block once that is certified. */
export async function readPlaceJson(
  { blockCache }: ChannelContext,
  status: TransactionStage,
  place: Place | undefined,
): Promise<PlaceJson | undefined> {
  if (place === undefined) return undefined;
  const block = status === 'certified' ? await blockCache.read(place.block) : undefined;
  return block instanceof ParsedBlock ? block.place(place.index) : placeJson(place);
}

const digestPattern = /^[0-9a-f]{64}$/;

type CertifiedTransaction = {
  readonly block: ParsedBlock;
  readonly index: number;
  readonly envelope: Uint8Array;
};

/** Finds a certified transaction and its block. */
async function findCertified(
  { port, blockCache }: ChannelContext,
  id: string,
): Promise<CertifiedTransaction | Problem> {
  if (!digestPattern.test(id)) return invalidIdProblem;
  const status = await port.transaction(id);
  if (status?.status !== 'certified' || status.place === undefined) {
    const state = status === undefined ? 'unknown' : `${status.status}, not certified`;
    return problem('no-such-transaction', `Transaction ${id} is ${state}.`, { id });
  }
  const block = await blockCache.read(status.place.block);
  if (isProblem(block)) return block;
  const { index } = status.place;
  const envelope = block.envelopes[index];
  assert(envelope !== undefined, 'the index of the ledger points to an envelope of the block');
  return { block, index, envelope };
}

const invalidIdProblem = schemaProblem('id', 'must be 64 lowercase hex digits');

export const transactionRoute = channelRoute({
  method: 'GET',
  path: '/transactions/{id}',
  operationId: 'getTransaction',
  summary:
    'Status and position of a transaction, with `decode` its data; as octet-stream, its envelope',
  parameters: { decode: decodeParameter },
  produces: { [jsonType]: schemaRef('Transaction'), [octetStreamType]: binary },
  async handler({ channel, crypto, path, query: { decode }, accept }) {
    const id = path['id'] ?? '';
    if (accept === octetStreamType) {
      if (decode !== undefined) return schemaProblem('decode', `requires \`Accept: ${jsonType}\``);
      const transaction = await findCertified(channel, id);
      if (isProblem(transaction)) return transaction;
      return httpResponse(octetStreamType, transaction.envelope, noCache);
    }
    if (!digestPattern.test(id)) return invalidIdProblem;
    const status = await channel.port.transaction(id);
    if (!status) return problem('no-such-transaction', `Transaction ${id} is unknown.`, { id });
    if (decode !== undefined && status.status === 'certified') {
      const transaction = await findCertified(channel, id);
      return isProblem(transaction)
        ? transaction
        : decodedResponse(crypto, id, transaction, decode);
    }
    const block = await readPlaceJson(channel, status.status, status.place);
    const body: TransactionJson = { id, status: status.status, ...(block && { block }) };
    return httpResponse(
      jsonType,
      JSON.stringify(body),
      block?.hash === undefined ? noStore : noCache,
    );
  },
});

function decodedResponse(
  { sha256 }: Crypto,
  id: string,
  { block, index }: CertifiedTransaction,
  decode: Decoding,
): HttpResponse | Problem {
  const { content, data } = contentAt(sha256, block, index);
  const decoded = decodeData(data, decode);
  if (decoded.kind === 'undecodable') return problem('undecodable-data', decoded.why, { id });
  const body: TransactionJson = { id, status: 'certified', block: block.place(index), ...content };
  return httpResponse(jsonType, withData(body, decoded.json), noCache);
}

export const receiptRoute = channelRoute({
  method: 'GET',
  path: '/transactions/{id}/receipt',
  operationId: 'getReceipt',
  summary: 'Proof that a transaction is in the chain, verifiable offline; 404 until certified',
  parameters: {},
  produces: { [jsonType]: schemaRef('Receipt') },
  isLarge: true,
  async handler({ channel, crypto, path }) {
    const transaction = await findCertified(channel, path['id'] ?? '');
    if (isProblem(transaction)) return transaction;
    // Not from the previous block, which may be pruned unless this is a config block.
    const { number, lastConfig } = transaction.block;
    const configBlocks = await readConfigBlocksBelow(channel, Math.min(number, lastConfig + 1));
    if (isProblem(configBlocks)) return configBlocks;
    const { channel: name, genesis } = channel.port.chain();
    const source = { channel: name, genesisHash: genesis, blockBytes: transaction.block.bytes };
    const body = makeReceipt(crypto, { ...source, index: transaction.index, configBlocks });
    const { etagPrefix } = transaction.block;
    const headers = { ...noCache, etag: `"${etagPrefix}.${transaction.index}.receipt"` };
    return httpResponse(jsonType, JSON.stringify(body), headers);
  },
});
